// Package remote connects the backup and restore commands to the admin ports of a running cluster.
//
// A Cluster spreads requests over the nodes, and repeats a failed one on other nodes for RetryTime.
// Package client fails over differently: its user names every node, and its requests are short. Here
// an address may be unreachable and a request takes minutes, so health checks choose the nodes.
//
// Goroutines: a Cluster has one health check for each node, until Close.
package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/process/resolver"
)

// Config says how to reach a cluster.
type Config struct {
	// URLs are admin ports. Other members are found through the first that responds, and are used
	// if they turn out to be reachable.
	URLs  []string
	Login client.Login
	// Key returns the admin key of the node at a URL, or "" to use Login there. It is called for
	// each request, since a node's key changes when it restarts. It may be nil.
	Key func(url string) string
	// Transport replaces that of Login, if it is set.
	Transport http.RoundTripper
	// AllowStale accepts a catalog that no majority has confirmed.
	AllowStale bool
}

const (
	// RetryTime is how long a request may fail on all nodes before the backup fails.
	RetryTime = 30 * time.Second
	// requestTimeout is above the time after which a node ends a read by itself.
	requestTimeout = 3 * time.Minute
	// responseLimit guards against a wrong Content-Length.
	responseLimit = 2 * rowchunk.MaxBytes

	// Two requests keep a node busy while one's response travels.
	requestsPerNode = 2
	maxRequests     = 8
)

// Cluster implements create.Source and restore.Cluster.
type Cluster struct {
	cfg  Config
	http *http.Client
	id   uuid.UUID
	pool *pool
}

// Connect checks that one of the nodes accepts this client. Close must follow if it succeeds.
func Connect(ctx context.Context, cfg Config) (*Cluster, error) {
	if cfg.Transport == nil {
		trust, err := nodehttp.Login(cfg.Login).Trust()
		if err != nil {
			return nil, err
		}
		cfg.Transport = trust.Pool("")
		resolver.System.Await(ctx, cfg.URLs...) // greet has a short deadline, and no retry
	}
	c := &Cluster{cfg: cfg, http: &http.Client{Transport: cfg.Transport, Timeout: requestTimeout}}
	var failures []error
	for _, seed := range cfg.URLs {
		catalog, err := c.greet(ctx, seed)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		c.id = catalog.Cluster
		c.pool = newPool(seed, c.others(seed, catalog.Peers), c.healthy)
		return c, nil
	}
	c.http.CloseIdleConnections()
	return nil, errors.Join(failures...)
}

// greet asks a node which cluster it belongs to.
func (c *Cluster) greet(ctx context.Context, base string) (*protocol.Catalog, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*probeTimeout)
	defer cancel()
	body, err := c.post(ctx, base, jsonMessage(protocol.CatalogPath, protocol.CatalogRequest{AllowStale: true}))
	if err != nil {
		return nil, err
	}
	var catalog protocol.Catalog
	if err := json.Unmarshal(body, &catalog); err != nil || catalog.Cluster == uuid.Nil {
		return nil, fmt.Errorf("%s is not the admin port of a Dunlin node", base)
	}
	return &catalog, nil
}

// others returns the URLs besides seed at which this client has a way to log in.
func (c *Cluster) others(seed string, peers []string) []string {
	all := slices.Clone(c.cfg.URLs)
	for _, address := range peers {
		host, _, _ := net.SplitHostPort(address)
		if strings.HasPrefix(seed, "https:") || c.cfg.Login.NeedsTLS(host) {
			all = append(all, "https://"+address)
		} else {
			all = append(all, "http://"+address)
		}
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(base string) bool {
		return base == seed || c.cfg.Login.User == "" && c.key(base) == ""
	})
}

func (c *Cluster) key(base string) string {
	if c.cfg.Key == nil {
		return ""
	}
	return c.cfg.Key(base)
}

// Close ends the health checks and closes the connections.
func (c *Cluster) Close() {
	c.pool.close()
	c.http.CloseIdleConnections()
}

// Concurrency implements create.Source. It rises once nodes have said how many reads they serve.
func (c *Cluster) Concurrency() int {
	nodes, reads := c.pool.available()
	usual := min(max(nodes, 1)*requestsPerNode, maxRequests)
	return max(usual, min(reads, protocol.MaxReads))
}

// Catalog implements create.Source.
func (c *Cluster) Catalog(ctx context.Context) (catalog *protocol.Catalog, err error) {
	request := jsonMessage(protocol.CatalogPath, protocol.CatalogRequest{AllowStale: c.cfg.AllowStale})
	err = c.call(ctx, request, func(_ string, body []byte) error {
		catalog = new(protocol.Catalog)
		if err := json.Unmarshal(body, catalog); err != nil {
			return err
		}
		if catalog.Cluster != c.id {
			return errors.New("the node belongs to another cluster")
		}
		return nil
	})
	return catalog, err
}

// Segment implements create.Source.
func (c *Cluster) Segment(ctx context.Context, q *protocol.Request) (response *protocol.Response, err error) {
	request := jsonMessage(protocol.SegmentsPath, q)
	if q.CutLayers {
		request.path += "?" + protocol.CutParameter + "=true"
	}
	err = c.call(ctx, request, func(base string, body []byte) (err error) {
		response, err = protocol.DecodeResponse(body, q)
		if err == nil {
			c.pool.noteReads(base, response.Reads)
		}
		return err
	})
	if statusOf(err) == http.StatusGone {
		return nil, protocol.ErrTableGone
	}
	return response, err
}

// Report records a finished backup in the cluster, for its metric, for "dunlin doctor", and for retention rules.
func (c *Cluster) Report(ctx context.Context, report client.BackupReport) (recorded client.BackupRecorded, err error) {
	err = c.call(ctx, jsonMessage("/v1/backups", report), func(_ string, body []byte) error { return json.Unmarshal(body, &recorded) })
	return recorded, err
}

// ID is the id of the cluster.
func (c *Cluster) ID() uuid.UUID { return c.id }

// Post sends a request that is safe to repeat to one node after another, and returns the body of
// the first successful response. Only the statuses 400 and 410 end it before RetryTime.
func (c *Cluster) Post(ctx context.Context, path, contentType string, body []byte) (response []byte, err error) {
	err = c.call(ctx, message{path: path, contentType: contentType, body: body}, func(_ string, body []byte) error {
		response = body
		return nil
	})
	return response, err
}

// message is a POST request.
type message struct {
	path, contentType string
	body              []byte
}

func jsonMessage(path string, request any) message {
	body, _ := json.Marshal(request) // the types are ours
	return message{path: path, contentType: "application/json", body: body}
}

// call sends a request to one node after another, until decode accepts a response.
func (c *Cluster) call(ctx context.Context, request message, decode func(base string, body []byte) error) error {
	var reason error
	var failingSince time.Time
	for {
		err := c.pool.use(ctx, func(ctx context.Context, base string) error {
			body, err := c.post(ctx, base, request)
			if err != nil {
				return err
			}
			if err := decode(base, body); err != nil {
				return fmt.Errorf("%s: %w", base, err)
			}
			return nil
		})
		status := statusOf(err)
		switch {
		case isFinal(err):
			return err
		case ctx.Err() != nil:
			return ctx.Err()
		case status == http.StatusTooManyRequests:
			continue // the node works, for another backup
		}
		// What a node says about the replicas explains more than that another node is down.
		if status == http.StatusServiceUnavailable || statusOf(reason) != http.StatusServiceUnavailable {
			reason = err
		}
		if failingSince.IsZero() {
			failingSince = time.Now()
		}
		if time.Since(failingSince) >= RetryTime {
			return c.giveUp(reason)
		}
	}
}

func (c *Cluster) giveUp(reason error) error {
	err := fmt.Errorf("%w (retried for %s)", reason, RetryTime)
	if c.cfg.Login.User == "" && statusOf(reason) == 0 {
		return fmt.Errorf("%w; an admin.key is valid on its own node only: with DUNLIN_USER and DUNLIN_PASSWORD the command fails over to other nodes", err)
	}
	return err
}

// isFinal reports whether another node would respond the same.
func isFinal(err error) bool {
	return err == nil || statusOf(err) == http.StatusBadRequest || statusOf(err) == http.StatusGone
}

func statusOf(err error) int {
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		return problem.Status
	}
	return 0
}

// post sends one request to one node, and returns the body of a successful response.
func (c *Cluster) post(ctx context.Context, base string, request message) ([]byte, error) {
	target := strings.TrimSuffix(base, "/") + request.path
	req, err := nodehttp.Login(c.cfg.Login).NewRequest(ctx, c.key(base), http.MethodPost, target, bytes.NewReader(request.body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", request.contentType)
	return c.send(base, req)
}

// healthy reports whether a node's process responds. The check needs no login.
func (c *Cluster) healthy(ctx context.Context, base string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(base, "/")+"/healthz", nil)
	if err == nil {
		_, err = c.send(base, req)
	}
	return err
}

func (c *Cluster) send(base string, req *http.Request) ([]byte, error) {
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", base, errors.Unwrap(err)) // without the method and the path
	}
	defer resp.Body.Close()
	body, err := nodehttp.ReadBody(resp, responseLimit)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = problemOf(resp, body)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", base, err)
	}
	return body, nil
}

func problemOf(resp *http.Response, body []byte) *client.Problem {
	problem := &client.Problem{}
	if text, ok := nodehttp.DecodeProblem(resp.Header, body, problem); !ok {
		problem = &client.Problem{Detail: strconv.Quote(text)} // a foreign server must not write control characters to the terminal
	}
	problem.Status = resp.StatusCode
	if problem.Status == http.StatusNotFound {
		problem.Detail = "this port does not serve backups: check that it is the admin port of a node that runs 0.7 or later"
	}
	return problem
}
