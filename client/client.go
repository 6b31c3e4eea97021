package client

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/event"
)

// Config is how a Client behaves. Only Nodes is required: other fields that are zero take the
// values of DefaultConfig.
type Config struct {
	// Nodes are base URLs, such as http://127.0.0.1:7480. HOST and HOST:PORT work too: the port
	// defaults to 7480, and TLS is used if Login has a CA or a password that leaves this machine.
	Nodes []string
	// Login is for a protected cluster, whose URLs begin with https.
	Login Login
	// Attempts is how often a request is tried in all; Load says when it goes on for
	// longer. Unless Attempts is 1, a refusal by the user's write rate limit
	// does not count: the call goes on until its context ends.
	Attempts int
	// Timeout bounds one attempt, so that a node that hangs is left for another. It
	// should exceed the nodes' own deadlines.
	Timeout time.Duration
	// Stall bounds how long Load waits for news of lines that it has sent.
	Stall time.Duration
	// PauseMin and PauseMax bound the pauses between rounds of attempts, which
	// double; a node's Retry-After may ask for longer ones.
	PauseMin, PauseMax time.Duration
	// HTTP sends the requests; nil is a client that also fails over between the addresses of a name,
	// and follows Login.CASource.
	HTTP *http.Client
	// Rand seeds ids and spreads retries. It is used by New alone; nil is a random seed.
	Rand *rand.Rand
	// Now is the clock for events that name no time; nil is time.Now.
	Now func() time.Time
	// Batching says whether concurrent calls of Append, Put, Delete, Event and Get share requests. By
	// default they do, unless HTTP is set.
	Batching Batching
	// OnRateLimit, if set, is called whenever a call waits for the user's write rate limit, or a
	// node slows a Load down for it. Calls may be concurrent, and must not block.
	OnRateLimit func()
}

// Batching says whether appends, writes of values, or point reads that find a request of their kind and level in
// flight share the next one. That costs the nodes far less. The next request waits for the one in flight, but
// for at most 20 ms. A shared request has none of the values of its callers' contexts.
type Batching uint8

const (
	// BatchingAuto is BatchingOn if Config.HTTP is nil, and BatchingOff otherwise: a program's own
	// HTTP client may take credentials, a proxy or a trace from each request's context.
	BatchingAuto Batching = iota
	// BatchingOn shares requests. A call whose context has an httptrace.ClientTrace is sent alone.
	BatchingOn
	// BatchingOff gives every call a request of its own.
	BatchingOff
)

// DefaultConfig is a client of the local node.
func DefaultConfig() Config {
	return Config{
		Nodes: []string{"http://127.0.0.1:7480"}, Attempts: 8,
		Timeout: 15 * time.Second, Stall: 30 * time.Second,
		PauseMin: 50 * time.Millisecond, PauseMax: 2 * time.Second,
	}
}

func (c *Config) setDefaults() {
	d := DefaultConfig()
	c.Attempts = cmp.Or(c.Attempts, d.Attempts)
	c.Timeout = cmp.Or(c.Timeout, d.Timeout)
	c.Stall = cmp.Or(c.Stall, d.Stall)
	c.PauseMax = cmp.Or(c.PauseMax, max(d.PauseMax, c.PauseMin))
	c.PauseMin = cmp.Or(c.PauseMin, min(d.PauseMin, c.PauseMax))
	if c.Batching == BatchingAuto {
		c.Batching = BatchingOn
		if c.HTTP != nil {
			c.Batching = BatchingOff
		}
	}
}

// baseURL completes an address that has no scheme.
func (c *Config) baseURL(address string) string {
	if address == "" || strings.Contains(address, "/") {
		return address
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host, port = strings.Trim(address, "[]"), "7480"
	}
	if c.Login.CA != nil || c.Login.NeedsTLS(host) {
		return "https://" + net.JoinHostPort(host, port)
	}
	return "http://" + net.JoinHostPort(host, port)
}

func (c *Config) validate() error {
	switch {
	case len(c.Nodes) == 0:
		return errors.New("client: no nodes: give at least one URL such as http://127.0.0.1:7480")
	case c.Attempts < 1:
		return fmt.Errorf("client: %d attempts: give at least 1", c.Attempts)
	case c.Timeout <= 0 || c.Stall <= 0:
		return errors.New("client: Timeout and Stall must be above 0")
	case c.PauseMin <= 0 || c.PauseMax < c.PauseMin:
		return errors.New("client: PauseMin must be above 0, and PauseMax not below it")
	case c.Batching > BatchingOff:
		return fmt.Errorf("client: Batching is %d: give BatchingAuto, BatchingOn or BatchingOff", c.Batching)
	}
	return nil
}

// Client talks to a cluster.
type Client struct {
	cfg   Config
	nodes []*node
	next  atomic.Uint32
	stays stays
	clock clock
	ids   *event.IDs
	// appendOnly: the user may append, but not choose timestamps.
	appendOnly atomic.Bool

	batcher       batcher
	readBatcher   batcher
	unmergedUntil atomic.Int64 // Unix nanoseconds until which reads are sent alone

	writeBatcher    batcher
	loneWritesUntil atomic.Int64 // the same for puts and deletes

	mu     sync.Mutex // guards spread
	spread *rand.Rand
}

// New checks the configuration. It connects to nothing.
func New(cfg Config) (*Client, error) {
	cfg.setDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if cfg.HTTP == nil {
		t, err := nodehttp.Login(cfg.Login).Transport()
		if err != nil {
			return nil, err
		}
		cfg.HTTP = &http.Client{Transport: t}
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Rand == nil {
		cfg.Rand = rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	}
	c := &Client{
		cfg: cfg, ids: event.NewIDs(cfg.Rand.Uint32()),
		spread: rand.New(rand.NewPCG(cfg.Rand.Uint64(), cfg.Rand.Uint64())),
	}
	for _, address := range cfg.Nodes {
		n := cfg.baseURL(address)
		u, err := url.Parse(n)
		if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || (u.Path != "" && u.Path != "/") {
			return nil, fmt.Errorf("client: %q is not a valid node address: give a URL such as http://127.0.0.1:7480", address)
		}
		if err := nodehttp.Login(cfg.Login).Check(u); err != nil {
			return nil, fmt.Errorf("client: %w", err)
		}
		c.nodes = append(c.nodes, &node{url: strings.TrimSuffix(n, "/")})
	}
	c.batcher = batcher{send: c.sendBatch, members: batchEvents, bytes: batchBytes, lanes: map[string]*lane{}}
	c.readBatcher = batcher{send: c.sendReads, members: mergedReadsMax, bytes: mergedReadsBytes, lanes: map[string]*lane{}}
	c.writeBatcher = batcher{send: c.sendWrites, members: writesPerRequest, bytes: writesBytes, lanes: map[string]*lane{}}
	c.next.Store(cfg.Rand.Uint32())
	return c, nil
}

// Close ends the probes of silent nodes, and closes the connections that are not in use.
func (c *Client) Close() {
	for _, n := range c.nodes {
		n.stopProbe()
	}
	c.cfg.HTTP.CloseIdleConnections()
}

// NewID makes the id of a new event.
func (c *Client) NewID(t time.Time) event.ID { return c.ids.Next(t) }
