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
	"time"

	"github.com/dunlindb/dunlin/internal/bench"
	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// startDunlin starts a cluster on 127.0.network.x, with the default settings except for flags.
func startDunlin(binary string, network int, connect func(context.Context, *system, *servers.Dunlin) error, flags ...string) func(context.Context, *system, *options, string) error {
	return func(ctx context.Context, s *system, o *options, dir string) error {
		hosts := servers.Hosts(network, 1, o.nodes)
		replicas := fmt.Sprint("--replication-factor=", o.nodes)
		cluster, err := servers.Cluster{Binary: binary, Dir: dir, Hosts: hosts, Flags: append(flags, replicas)}.Start(ctx)
		if err != nil {
			return err
		}
		s.nodes, s.dunlin, s.healthy = cluster.Group, cluster, cluster.Formed
		s.files = dunlinFiles
		return connect(ctx, s, cluster)
	}
}

// connectClient uses the Go client, which gathers concurrent appends and reads into batches.
func connectClient(_ context.Context, s *system, cluster *servers.Dunlin) error {
	one := &bench.Nodes{ReadLevel: "one", ShareRequests: true}
	quorum := &bench.Nodes{ReadLevel: "quorum", ShareRequests: true}
	s.one, s.quorum = one, quorum
	return errors.Join(
		one.Connect(cluster.URLs(), clientsMax, 1, rand.New(rand.NewPCG(rand.Uint64(), 1))),
		quorum.Connect(cluster.URLs(), clientsMax, 1, rand.New(rand.NewPCG(rand.Uint64(), 2))),
	)
}

func connectDunlinCQL(ctx context.Context, s *system, cluster *servers.Dunlin) error {
	return connectCQL(ctx, s, cluster.Hosts, dunlinWindows)
}

// connectHTTP uses net/http alone, with one request for each call, as programs in other languages do.
func connectHTTP(_ context.Context, s *system, cluster *servers.Dunlin) error {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clientsMax, DisableCompression: true}}
	one := &httpTarget{client: client, urls: cluster.URLs(), level: "one"}
	s.one, s.scattered = one, &fairTarget{Target: &scatteredTarget{httpTarget: one}}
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
	contentType := "application/x-ndjson"
	if len(data) == 1 {
		contentType = "application/json"
	}
	_, err := t.do(ctx, http.MethodPost, "/v1/stream/events?stream="+url.QueryEscape(stream), contentType, body)
	return acknowledged(len(data), err)
}

func (t *httpTarget) page(ctx context.Context, stream string, limit int) ([]byte, error) {
	path := fmt.Sprintf("/v1/stream/events?stream=%s&order=desc&limit=%d&r=%s", url.QueryEscape(stream), limit, t.level)
	return t.do(ctx, http.MethodGet, path, "", nil)
}

// Read does not decode the events, as the clients of the other systems do not decode their values.
func (t *httpTarget) Read(ctx context.Context, stream string, limit int) (int, error) {
	body, err := t.page(ctx, stream, limit)
	return bytes.Count(body, []byte(`"data":`)), err
}

func (t *httpTarget) IDs(ctx context.Context, stream string) (ids []string, err error) {
	body, err := t.page(ctx, stream, idsOfStream)
	if err != nil {
		return nil, err
	}
	var page struct{ Events []struct{ ID string } }
	err = json.Unmarshal(body, &page)
	for _, ev := range page.Events {
		ids = append(ids, ev.ID)
	}
	return ids, err
}

func (t *httpTarget) Get(ctx context.Context, stream, id string) error {
	_, err := t.do(ctx, http.MethodGet, "/v1/stream/events/"+id+"?stream="+url.QueryEscape(stream)+"&r="+t.level, "", nil)
	return err
}

func (*httpTarget) Kind(err error) string {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err.Error() // without the URL, which differs each time
	}
	return err.Error()
}

// scatteredTarget writes as many log events as it is given, in their place. Each belongs to any of 100,000 streams.
type scatteredTarget struct {
	*httpTarget
	events atomic.Int64
}

func (t *scatteredTarget) Append(ctx context.Context, _ string, data [][]byte) (int, error) {
	const lineBytes = 320 // above the mean
	count, now := int64(len(data)), time.Now()
	first := t.events.Add(count) - count
	lines := make([]byte, 0, count*lineBytes)
	for i := range count {
		lines = eventgen.Scattered(1).AppendLine(lines, first+i, now)
	}
	_, err := t.do(ctx, http.MethodPost, "/v1/events", "application/x-ndjson", lines)
	return acknowledged(len(data), err)
}
