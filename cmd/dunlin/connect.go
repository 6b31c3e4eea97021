package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/portprobe"
)

// httpFlag is --node and --http: which nodes a command talks to.
type httpFlag struct {
	nodes  string
	node   nodeFlag
	chosen []string // the URLs of the last client
}

func (h *httpFlag) add(cmd *cobra.Command) {
	h.node.add(cmd)
	cmd.Flags().StringVar(&h.nodes, "http", "", "exact `URLS` of the HTTP API, with commas; overrides --node")
}

// exact reports whether --http overrides --node.
func (h *httpFlag) exact() bool { return h.nodes != "" || h.node.given("http") }

func (h *httpFlag) urls(login client.Login) ([]string, error) {
	if h.exact() {
		return strings.Split(h.nodes, ","), nil
	}
	urls, err := h.node.urls(defaultHTTPPort, login)
	if urls == nil {
		urls = client.DefaultConfig().Nodes
	}
	return urls, err
}

// unprobed is urls for a client that probes each port when it first uses it.
func (h *httpFlag) unprobed(login client.Login) (urls []string, moves map[string]portprobe.Move, err error) {
	if h.exact() {
		return strings.Split(h.nodes, ","), nil, nil
	}
	all, err := h.node.parse(defaultHTTPPort, login)
	if all == nil {
		return client.DefaultConfig().Nodes, nil, err
	}
	moves = map[string]portprobe.Move{}
	for _, a := range all {
		urls = append(urls, a.url())
		if a.move != nil {
			moves[a.hostPort] = *a.move
		}
	}
	return urls, moves, nil
}

func (h *httpFlag) client() (c *client.Client, err error) {
	var cfg client.Config
	if cfg.Login, err = loginFromEnvironment(); err != nil {
		return nil, err
	}
	ports := &portprobe.Transport{}
	if cfg.Nodes, ports.Moves, err = h.unprobed(cfg.Login); err != nil {
		return nil, err
	}
	h.chosen = cfg.Nodes
	if len(ports.Moves) > 0 {
		if ports.Next, err = nodehttp.Login(cfg.Login).Transport(); err != nil {
			return nil, err
		}
		cfg.HTTP = &http.Client{Transport: ports}
		cfg.Batching = client.BatchingOn
	}
	cfg.OnRateLimit = sync.OnceFunc(func() {
		warnOfRetry(`waiting for this user's write rate limit, which an administrator sets with "dunlin user limit"`)
	})
	return client.New(cfg)
}

// with does a command's work with a client of the nodes, and names the command in the work's error.
func (h *httpFlag) with(cmd *cobra.Command, work func(*client.Client) error) error {
	c, err := h.client()
	if err != nil {
		return &usageError{err}
	}
	return wrap(commandName(cmd), work(c))
}

// commandName is a command's path without "dunlin", such as "kv put".
func commandName(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
}

// newRandom is a source of randomness of its own for each run.
func newRandom() *rand.Rand { return rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())) }

// adminFlag is --node, --admin and --data-dir: whose admin port a command talks to, and with which key.
type adminFlag struct {
	url, dir string
	node     nodeFlag
	chosen   string // the URL of the last client
}

var defaultAdmin = fmt.Sprintf("http://127.0.0.1:%d", defaultAdminPort)

// probeTimeout limits the attempt to connect to one of several nodes.
const probeTimeout = 2 * time.Second

func (a *adminFlag) add(cmd *cobra.Command) {
	a.node.add(cmd)
	cmd.Flags().StringVar(&a.url, "admin", "", "exact `URL` of a node's admin port; overrides --node")
	cmd.Flags().StringVar(&a.dir, "data-dir", "", "data `DIRECTORY` of a node on this machine: use that node, and authenticate with its admin.key\n"+
		"(default without DUNLIN_USER: $DUNLIN_DATA_DIR, ./dunlin-data, ./dunlin-dev/n1 or /var/lib/dunlin)")
}

// urls are the admin ports that were named, if any. Like every flag, --data-dir overrides DUNLIN_NODE.
func (a *adminFlag) urls(login client.Login) ([]string, error) {
	switch {
	case a.url != "":
		return []string{a.url}, nil
	case a.dir != "" && !a.node.given("node"):
		return nil, nil
	}
	return a.node.urls(defaultAdminPort, login)
}

func (a *adminFlag) client() (*client.Admin, error) {
	url, login, key, err := a.resolve()
	if err != nil {
		return nil, err
	}
	a.chosen = url
	return client.NewAdmin(url, login, key)
}

// with does a command's work with a client of the port, and names the command in the work's error.
func (a *adminFlag) with(cmd *cobra.Command, work func(*client.Admin) error) error {
	c, err := a.client()
	if err != nil {
		return &usageError{err}
	}
	return wrap(commandName(cmd), work(c))
}

// resolve picks a node, and how to authenticate there.
func (a *adminFlag) resolve() (url string, login client.Login, key string, err error) {
	login, err = loginFromEnvironment()
	if err != nil {
		return "", login, "", err
	}
	urls, err := a.urls(login)
	if err != nil {
		return "", login, "", err
	}
	var local client.Local
	if a.dir != "" {
		if local, err = client.ReadLocal(a.dir); err != nil {
			return "", login, "", err
		}
		if i := slices.IndexFunc(urls, func(u string) bool { return samePort(u, local.URL) }); i >= 0 {
			url = urls[i]
		} else if urls != nil {
			return "", login, "", fmt.Errorf("the key in %s is valid only for %s: give either --data-dir or an address (--node, --admin)", a.dir, local.URL)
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
	url = cmp.Or(url, local.URL, defaultAdmin)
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
	last := len(urls) - 1
	for _, url := range urls[:last] {
		_, hostPort, _ := strings.Cut(url, "://")
		if conn, err := net.DialTimeout("tcp", hostPort, probeTimeout); err == nil {
			_ = conn.Close() // nothing was sent
			return url
		}
	}
	return urls[last]
}

const dataDirVariable = "DUNLIN_DATA_DIR"

// packagedDataDir is the data directory of a node that a package has installed.
const packagedDataDir = "/var/lib/dunlin"

// localAdvice says how to reach a node on this machine, which may have its data in dir.
func localAdvice(dir string) string {
	if _, err := client.ReadLocal(dir); errors.Is(err, os.ErrPermission) {
		return fmt.Sprintf("This account cannot read %s. For the node on this machine, run the command as its account: sudo -u dunlin dunlin …", dir)
	}
	return "For a node on this machine, you can also give its --data-dir."
}

// findLocal looks where data directories usually are, for the node at a URL or else for the
// first one: a key goes to no other than its own node. Of two at one address the later one runs.
func findLocal(url string) (found client.Local) {
	here, _ := filepath.Glob("dunlin-dev/n*") // the pattern is valid
	// Anybody may have put one into a directory such as /tmp, to be sent passwords.
	here = slices.DeleteFunc(append([]string{"dunlin-data"}, here...), foreign)
	if dir := os.Getenv(dataDirVariable); dir != "" {
		here = []string{dir}
	}
	for _, dir := range append(here, packagedDataDir) {
		l, err := client.ReadLocal(dir)
		if url = cmp.Or(url, l.URL); err == nil && samePort(l.URL, url) && l.Started.After(found.Started) {
			found = l
		}
	}
	return found
}

func samePort(a, b string) bool {
	port := strings.NewReplacer("https://", "", "http://", "", "localhost:", "127.0.0.1:").Replace
	return port(strings.TrimSuffix(a, "/")) == port(strings.TrimSuffix(b, "/"))
}

// asking makes a command of one question to an admin port. With -o json it prints the answer as
// JSON, and else by show. form is what -o calls the output of show: "text" or "table".
func asking[T any](cmd *cobra.Command, form string, ask func(c *client.Admin, args []string) (T, error), show func(io.Writer, T) error) *cobra.Command {
	return askingWith(cmd, &adminCommand{}, form, ask, show)
}

// adminCommand has the flags of a command that askingWith has made.
type adminCommand struct {
	port   adminFlag
	output outputFlag
}

// askingWith is asking for a command that needs its flags.
func askingWith[T any](cmd *cobra.Command, flags *adminCommand, form string, ask func(*client.Admin, []string) (T, error), show func(io.Writer, T) error) *cobra.Command {
	flags.port.add(cmd)
	flags.output.add(cmd, form, "json")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return flags.port.with(cmd, func(c *client.Admin) error {
			answer, err := ask(c, args)
			if err != nil {
				return err
			}
			return flags.output.print(cmd, answer, func(out io.Writer) error { return show(out, answer) })
		})
	}
	return cmd
}

// levelFlag adds --w or --r. extra are levels that only this command takes.
func levelFlag(cmd *cobra.Command, name string, into *string, extra ...string) {
	what := map[string]string{"w": "write consistency `LEVEL`", "r": "read consistency `LEVEL`"}[name]
	levels := []string{"one", "two", "three", "quorum", "all", "local_one", "local_quorum", "each_quorum"}
	if name == "w" {
		levels = append([]string{"any"}, levels...)
	}
	levels = append(levels, extra...)
	cmd.Flags().StringVar(into, name, "quorum", what+": "+strings.Join(levels, ", ")+" or a number")
	// The only error is a flag that does not exist, and it was just added.
	_ = cmd.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(levels, cobra.ShellCompDirectiveNoFileComp))
}

// interactive reports whether standard error is a terminal, where progress may
// be drawn.
func interactive() bool { return term.IsTerminal(int(os.Stderr.Fd())) }
