package main

import (
	"cmp"
	crand "crypto/rand"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dunlindb/dunlin/client"
)

// httpFlag is --http: which nodes a command talks to.
type httpFlag struct{ nodes string }

func (h *httpFlag) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&h.nodes, "http", fmt.Sprintf("http://127.0.0.1:%d", defaultHTTPPort), "nodes to talk to: URLs, comma separated; the next one is tried when one fails")
}

func (h *httpFlag) client() (*client.Client, error) {
	random, err := newRandom()
	if err != nil {
		return nil, err
	}
	cfg := client.DefaultConfig()
	cfg.Nodes, cfg.Rand = strings.Split(h.nodes, ","), random
	if cfg.Login, err = loginFromEnvironment(); err != nil {
		return nil, err
	}
	return client.New(cfg)
}

// newRandom is a source of randomness of its own for each run.
func newRandom() (*rand.Rand, error) {
	var seed [16]byte
	if _, err := crand.Read(seed[:]); err != nil {
		return nil, fmt.Errorf("draw a seed: %w", err)
	}
	return rand.New(rand.NewPCG(binary.LittleEndian.Uint64(seed[:8]), binary.LittleEndian.Uint64(seed[8:]))), nil
}

// adminFlag is --admin and --data-dir: whose admin port a command talks to, and with which key.
type adminFlag struct{ url, dir string }

var defaultAdmin = fmt.Sprintf("http://127.0.0.1:%d", defaultAdminPort)

func (a *adminFlag) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&a.url, "admin", "", "`URL` of the admin port of any node (default: that of --data-dir, or "+defaultAdmin+")")
	cmd.Flags().StringVar(&a.dir, "data-dir", "",
		"data directory of a node on this machine: who can read it needs no login (default without DUNLIN_USER: DUNLIN_DATA_DIR, ./dunlin-data, ./dunlin-dev/n1, /var/lib/dunlin)")
}

func (a *adminFlag) client() (*client.Admin, error) {
	login, err := loginFromEnvironment()
	if err != nil {
		return nil, err
	}
	var local client.Local
	if a.dir != "" {
		if local, err = client.ReadLocal(a.dir); err != nil {
			return nil, err
		}
		if a.url != "" && !samePort(a.url, local.URL) {
			return nil, fmt.Errorf("the key in %s is for %s alone: leave out --admin, or --data-dir", a.dir, local.URL)
		}
	} else if local = findLocal(a.url); login.User != "" { // who logs in acts as that user
		local.Key = ""
		if login.CA != nil {
			local.URL = strings.Replace(local.URL, "http:", "https:", 1)
		}
	}
	url := cmp.Or(a.url, local.URL, defaultAdmin)
	if len(login.CA) == 0 && !strings.HasPrefix(url, "https:") {
		login.CA = nil // "dunlin ca > ca.pem" has just emptied it
	}
	return client.NewAdmin(url, login, local.Key)
}

// findLocal looks where data directories usually are, for the node at a URL or else for the
// first one: a key goes to no other than its own node. Of two at one address the later one runs.
func findLocal(url string) (found client.Local) {
	here, _ := filepath.Glob("dunlin-dev/n*") // the pattern is valid
	// Anybody may have put one into a directory such as /tmp, to be sent passwords.
	here = slices.DeleteFunc(append([]string{"dunlin-data"}, here...), foreign)
	if dir := os.Getenv("DUNLIN_DATA_DIR"); dir != "" {
		here = []string{dir}
	}
	for _, dir := range append(here, "/var/lib/dunlin") {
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

// asking makes a command of one question to an admin port, and of how people are shown the answer.
func asking[T any](cmd *cobra.Command, ask func(c *client.Admin, args []string) (T, error), show func(T) error) *cobra.Command {
	var port adminFlag
	var form outputFlag
	port.add(cmd)
	form.add(cmd, "text", "json")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := port.client()
		if err != nil {
			return &usageError{err}
		}
		answer, err := ask(c, args)
		switch {
		case err != nil:
			return fmt.Errorf("%s: %w", strings.TrimPrefix(cmd.CommandPath(), "dunlin "), err)
		case form.json():
			return printJSON(cmd.OutOrStdout(), answer)
		}
		return show(answer)
	}
	return cmd
}

// levelFlag adds --w or --r.
func levelFlag(cmd *cobra.Command, name string, into *string) {
	what := map[string]string{"w": "replicas that must acknowledge the write", "r": "replicas that must answer the read"}[name]
	levels := []string{"one", "two", "three", "quorum", "all", "local_one", "local_quorum", "each_quorum"}
	if name == "w" {
		levels = append([]string{"any"}, levels...)
	}
	cmd.Flags().StringVar(into, name, "quorum", what+": "+strings.Join(levels, ", ")+" or a number")
	// The only error is a flag that does not exist, and it was just added.
	_ = cmd.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(levels, cobra.ShellCompDirectiveNoFileComp))
}

// interactive reports whether standard error is a terminal, where progress may
// be drawn.
func interactive() bool { return term.IsTerminal(int(os.Stderr.Fd())) }
