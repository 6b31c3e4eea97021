package cli

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup/remote"
	"github.com/dunlindb/dunlin/internal/process/resolver"
)

// AdminFlag is --node, --admin and --data-dir: whose admin port a command talks to, and with which key.
type AdminFlag struct {
	Dir string // --data-dir

	url    string
	node   NodeFlag
	chosen string // the URL of the last client
}

// DefaultAdmin is the admin port of a node on this machine.
var DefaultAdmin = fmt.Sprintf("http://127.0.0.1:%d", DefaultAdminPort)

// probeTimeout limits the attempt to connect to one of several nodes.
const probeTimeout = 2 * time.Second

// Add registers the flags on a command.
func (a *AdminFlag) Add(cmd *cobra.Command) {
	a.node.Add(cmd)
	cmd.Flags().StringVar(&a.url, "admin", "", "exact `URL` of a node's admin port; overrides --node")
	cmd.Flags().StringVar(&a.Dir, "data-dir", "", "data `DIRECTORY` of a node on this machine: use that node, and authenticate with its admin.key\n"+
		"(default without DUNLIN_USER: $DUNLIN_DATA_DIR, ./dunlin-data, ./dunlin-dev/n1 or /var/lib/dunlin)")
}

// URLs are the admin ports that were named, if any. Like every flag, --data-dir overrides DUNLIN_NODE.
func (a *AdminFlag) URLs(login client.Login) ([]string, error) {
	switch {
	case a.url != "":
		return []string{a.url}, nil
	case a.Dir != "" && !a.node.Given("node"):
		return nil, nil
	}
	return a.node.URLs(DefaultAdminPort, login)
}

// UsesNodeVariable reports whether DUNLIN_NODE, and no flag, chooses the node that is asked.
func (a *AdminFlag) UsesNodeVariable() bool {
	hasFlag := a.url != "" || a.Dir != "" || a.node.Given("node")
	return !hasFlag && os.Getenv(client.NodeVariable) != ""
}

// Client connects to the port that Resolve picks.
func (a *AdminFlag) Client() (*client.Admin, error) {
	url, login, key, err := a.Resolve()
	if err != nil {
		return nil, err
	}
	a.chosen = url
	return client.NewAdmin(url, login, key)
}

// With does a command's work with a client of the port, and names the command in the work's error.
func (a *AdminFlag) With(cmd *cobra.Command, work func(*client.Admin) error) error {
	c, err := a.Client()
	if err != nil {
		return Usage(err)
	}
	return Wrap(CommandName(cmd), work(c))
}

// Resolve picks a node, and how to authenticate there.
func (a *AdminFlag) Resolve() (url string, login client.Login, key string, err error) {
	login, err = LoginFromEnvironment()
	if err != nil {
		return "", login, "", err
	}
	urls, err := a.URLs(login)
	if err != nil {
		return "", login, "", err
	}
	var local client.Local
	if a.Dir != "" {
		if local, err = client.ReadLocal(a.Dir); err != nil {
			return "", login, "", err
		}
		if i := slices.IndexFunc(urls, func(u string) bool { return samePort(u, local.URL) }); i >= 0 {
			url = urls[i]
		} else if urls != nil {
			return "", login, "", fmt.Errorf("the key in %s is valid only for %s: give either --data-dir or an address (--node, --admin)", a.Dir, local.URL)
		}
	} else {
		// With an address, the variable only helps to find a key. Without one, it chooses the node.
		if _, err := pathFromEnvironment(dataDirVariable); err != nil && urls == nil {
			return "", login, "", err
		}
		url = firstReachable(urls)
		local = findLocal(url)
		if login.User != "" { // credentials take precedence over the key
			local.Key = ""
			if login.CA != nil {
				local.URL = strings.Replace(local.URL, "http:", "https:", 1)
			}
		}
	}
	url = cmp.Or(url, local.URL, DefaultAdmin)
	if len(login.CA) == 0 && !strings.HasPrefix(url, "https:") {
		login.CA = nil // "dunlin ca > ca.pem" has just emptied it
	}
	return url, login, local.Key, nil
}

// firstReachable picks the first node that accepts a connection, or else the last. Admin requests
// are not retried on another node, since they may have taken effect.
func firstReachable(urls []string) string {
	if len(urls) == 0 {
		return ""
	}
	dial := resolver.System.Dialer((&net.Dialer{Timeout: probeTimeout}).DialContext)
	last := len(urls) - 1
	for _, url := range urls[:last] {
		_, hostPort, _ := strings.Cut(url, "://")
		if conn, err := dial(context.Background(), "tcp", hostPort); err == nil {
			_ = conn.Close() // nothing was sent
			return url
		}
	}
	return urls[last]
}

// Cluster is Client for a command that uses all nodes, and may repeat its requests.
func (a *AdminFlag) Cluster() (remote.Config, error) {
	first, login, key, err := a.Resolve()
	if err != nil {
		return remote.Config{}, err
	}
	if _, err := client.NewAdmin(first, login, key); err != nil { // it checks the URL and the CA
		return remote.Config{}, err
	}
	named, _ := a.URLs(login) // Resolve has checked them
	cfg := remote.Config{URLs: []string{first}, Login: login}
	for _, url := range named {
		if !samePort(url, first) {
			cfg.URLs = append(cfg.URLs, url)
		}
	}
	cfg.Key = func(url string) string {
		if local, err := client.ReadLocal(a.Dir); a.Dir != "" && err == nil && samePort(local.URL, url) {
			return local.Key
		}
		if login.User != "" { // credentials take precedence over a key that was not asked for
			return ""
		}
		return findLocal(url).Key
	}
	return cfg, nil
}
