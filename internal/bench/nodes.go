package bench

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"sync/atomic"

	"github.com/dunlindb/dunlin/client"
)

// Nodes is a Target: nodes of Dunlin, over HTTP.
type Nodes struct {
	client *client.Client
	// The first of each: it says what helps, and stands for all.
	denied, invalid atomic.Pointer[client.Problem]
	Login           client.Login
	// The levels at which events are written and read; empty: the nodes' own default.
	WriteLevel, ReadLevel string
	// ShareRequests lets concurrent reads and writes of one event each share requests: see client.Batching.
	ShareRequests bool
}

// Connect lets so many clients ask the nodes at some URLs. attempts are the tries of a request,
// each at another node.
func (n *Nodes) Connect(urls []string, clients, attempts int, random *rand.Rand) (err error) {
	cfg := client.DefaultConfig()
	cfg.Nodes, cfg.Rand, cfg.Attempts = urls, random, attempts
	t, err := n.Login.Transport()
	if err != nil {
		return err
	}
	t.MaxIdleConnsPerHost, t.DisableCompression = clients, true
	cfg.Login, cfg.HTTP = n.Login, &http.Client{Transport: t}
	cfg.Batching = client.BatchingOff
	if n.ShareRequests {
		cfg.Batching = client.BatchingOn
	}
	n.client, err = client.New(cfg)
	return err
}

// Append writes one batch.
func (n *Nodes) Append(ctx context.Context, stream string, data [][]byte) (int, error) {
	if len(data) == 1 {
		_, err := n.client.Append(ctx, stream, client.Event{Data: data[0]}, n.WriteLevel)
		if err != nil {
			return 0, err
		}
		return 1, nil
	}
	events := make([]client.Event, len(data))
	for i, d := range data {
		events[i] = client.Event{Stream: stream, Data: d}
	}
	return n.client.AppendBatch(ctx, events, n.WriteLevel)
}

// Read reads the newest events of a stream.
func (n *Nodes) Read(ctx context.Context, stream string, limit int) (int, error) {
	page, err := n.client.Page(ctx, stream, client.ReadOptions{Desc: true, Level: n.ReadLevel}, limit, "")
	return len(page.Events), err
}

// idsOfStream is how many events of each stream are read by their ids.
const idsOfStream = 200

// IDs returns the ids of the newest events of a stream.
func (n *Nodes) IDs(ctx context.Context, stream string) ([]string, error) {
	page, err := n.client.Page(ctx, stream, client.ReadOptions{Desc: true, Level: n.ReadLevel}, idsOfStream, "")
	ids := make([]string, len(page.Events))
	for i := range page.Events {
		ids[i] = page.Events[i].ID
	}
	return ids, err
}

// Get reads one event.
func (n *Nodes) Get(ctx context.Context, stream, id string) error {
	_, err := n.client.Event(ctx, stream, id, n.ReadLevel)
	return err
}

// Kind names an error's kind.
func (n *Nodes) Kind(err error) string {
	p, ok := errors.AsType[*client.Problem](err)
	switch {
	case ok && p.Denied():
		n.denied.CompareAndSwap(nil, p)
		return n.denied.Load().Error()
	case ok && p.Status == http.StatusBadRequest:
		n.invalid.CompareAndSwap(nil, p)
		return n.invalid.Load().Error()
	}
	return client.Kind(err)
}
