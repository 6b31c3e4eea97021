package systems

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/bench"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// startDunlin starts a cluster on 127.0.network.x, with the default settings except for its budget.
func startDunlin(binary string, network int, connect func(context.Context, *system, *servers.Dunlin) error) func(context.Context, *system, *options, string) error {
	return func(ctx context.Context, s *system, o *options, dir string) error {
		hosts := servers.Hosts(network, 1, o.nodes)
		flags := []string{fmt.Sprint("--replication-factor=", o.nodes), "--memory-budget=" + s.budget}
		cluster, err := servers.Cluster{Binary: binary, Dir: dir, Hosts: hosts, Flags: flags}.Start(ctx)
		if err != nil {
			return err
		}
		s.nodes, s.dunlin, s.files = cluster.Group, cluster, dunlinFiles
		return connect(ctx, s, cluster)
	}
}

// connectClient uses the Go client, which gathers concurrent appends and reads into batches.
func connectClient(_ context.Context, s *system, cluster *servers.Dunlin) error {
	one := &bench.Nodes{ReadLevel: "one", ShareRequests: true}
	quorum := &bench.Nodes{ReadLevel: "quorum", ShareRequests: true}
	s.one, s.quorum = one, quorum
	s.count = (&httpTarget{client: new(http.Client), urls: cluster.URLs()}).count
	return errors.Join(
		one.Connect(cluster.URLs(), callers, 1, rand.New(rand.NewPCG(rand.Uint64(), 1))),
		quorum.Connect(cluster.URLs(), callers, 1, rand.New(rand.NewPCG(rand.Uint64(), 2))),
	)
}

func connectDunlinCQL(ctx context.Context, s *system, cluster *servers.Dunlin) error {
	return connectCQL(ctx, s, cluster.Hosts, dunlinWindows)
}

// connectHTTP uses net/http alone, with one request for each call, as programs in other languages do.
func connectHTTP(_ context.Context, s *system, cluster *servers.Dunlin) error {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: callers, DisableCompression: true}}
	one := &httpTarget{client: client, urls: cluster.URLs(), level: "one"}
	s.one, s.scattered = one, one
	s.count = one.count
	s.quorum = &httpTarget{client: client, urls: cluster.URLs(), level: "quorum"}
	return nil
}

type httpTarget struct {
	client *http.Client
	urls   []string
	level  string // of reads
	turn   atomic.Uint64
}

// do sends a request to the next node, and returns the body of a successful response.
func (t *httpTarget) do(ctx context.Context, method, path, contentType string, body []byte) ([]byte, error) {
	node := t.urls[t.turn.Add(1)%uint64(len(t.urls))]
	req, err := http.NewRequestWithContext(ctx, method, node+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	response, err := t.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err = io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK && response.StatusCode != http.StatusCreated {
		err = errors.New(response.Status)
	}
	return body, err
}

func (t *httpTarget) Append(ctx context.Context, stream string, data [][]byte) (int, error) {
	body := make([]byte, 0, len(data)*(len(data[0])+16))
	for _, d := range data {
		body = append(append(append(body, `{"data":`...), d...), "}\n"...)
	}
	_, err := t.do(ctx, http.MethodPost, "/v1/stream/events?stream="+url.QueryEscape(stream), "application/x-ndjson", body)
	return acknowledged(len(data), err)
}

func (t *httpTarget) appendEvents(ctx context.Context, events []event) (int, error) {
	const lineBytes = 320 // above the mean
	body := make([]byte, 0, len(events)*lineBytes)
	for _, e := range events {
		body = append(append(body, `{"stream":"`...), e.stream...)
		body = append(append(append(body, `","data":`...), e.data...), "}\n"...)
	}
	_, err := t.do(ctx, http.MethodPost, "/v1/events", "application/x-ndjson", body)
	return acknowledged(len(events), err)
}

// Read does not decode the events, as the clients of the other systems do not decode their values.
func (t *httpTarget) Read(ctx context.Context, stream string, limit int) (int, error) {
	path := fmt.Sprintf("/v1/stream/events?stream=%s&order=desc&limit=%d&r=%s", url.QueryEscape(stream), limit, t.level)
	body, err := t.do(ctx, http.MethodGet, path, "", nil)
	return bytes.Count(body, []byte(`"data":`)), err
}

// count asks a quorum for the number of events in all streams.
func (t *httpTarget) count(ctx context.Context) (int64, error) {
	query := url.Values{"query": {`sum(count_over_time({stream=~"` + streamPrefix + `.*"}[24h]))`}, "r": {"quorum"}, "timeout": {"5m"}}
	body, err := t.do(ctx, http.MethodGet, "/loki/api/v1/query?"+query.Encode(), "", nil)
	if err != nil {
		return 0, fmt.Errorf("%w: %.500s", err, body)
	}
	var response struct {
		Data struct {
			Result []struct{ Value [2]json.Number } // the time and the count
		}
	}
	if err := json.Unmarshal(body, &response); err != nil || len(response.Data.Result) == 0 {
		return 0, err
	}
	return response.Data.Result[0].Value[1].Int64()
}
