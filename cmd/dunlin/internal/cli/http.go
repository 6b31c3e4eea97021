package cli

import (
	"net/http"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/portprobe"
)

// HTTPFlag is --node and --http: which nodes a command talks to.
type HTTPFlag struct {
	Node NodeFlag

	nodes  string
	chosen []string // the URLs of the last client
}

// Add registers the flags on a command.
func (h *HTTPFlag) Add(cmd *cobra.Command) {
	h.Node.Add(cmd)
	cmd.Flags().StringVar(&h.nodes, "http", "", "exact `URLS` of the HTTP API, with commas; overrides --node")
}

// Exact reports whether --http overrides --node.
func (h *HTTPFlag) Exact() bool { return h.nodes != "" || h.Node.Given("http") }

// URLs are the HTTP ports that were named, or else the default one.
func (h *HTTPFlag) URLs(login client.Login) ([]string, error) {
	if h.Exact() {
		return strings.Split(h.nodes, ","), nil
	}
	urls, err := h.Node.URLs(DefaultHTTPPort, login)
	if urls == nil {
		urls = client.DefaultConfig().Nodes
	}
	return urls, err
}

// unprobed is URLs for a client that probes each port when it first uses it.
func (h *HTTPFlag) unprobed(login client.Login) (urls []string, moves map[string]portprobe.Move, err error) {
	if h.Exact() {
		return strings.Split(h.nodes, ","), nil, nil
	}
	all, err := h.Node.parse(DefaultHTTPPort, login)
	if all == nil {
		return client.DefaultConfig().Nodes, nil, err
	}
	moves = map[string]portprobe.Move{}
	for _, a := range all {
		urls = append(urls, a.url())
		if a.move != nil {
			moves[a.HostPort] = *a.move
		}
	}
	return urls, moves, nil
}

// Client connects with the login of the environment.
func (h *HTTPFlag) Client() (c *client.Client, err error) {
	var cfg client.Config
	if cfg.Login, err = LoginFromEnvironment(); err != nil {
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
		WarnOfRetry(`waiting for this user's write rate limit, which an administrator sets with "dunlin user limit"`)
	})
	return client.New(cfg)
}

// ClientOf connects to nodes as a command with --http does.
func ClientOf(urls []string) (*client.Client, error) {
	return (&HTTPFlag{nodes: strings.Join(urls, ",")}).Client()
}

// With does a command's work with a client of the nodes, and names the command in the work's error.
func (h *HTTPFlag) With(cmd *cobra.Command, work func(*client.Client) error) error {
	c, err := h.Client()
	if err != nil {
		return Usage(err)
	}
	return Wrap(CommandName(cmd), work(c))
}
