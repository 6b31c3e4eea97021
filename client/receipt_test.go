package client

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const testReceipt = `{"catalog_version":7,"replicas":[{"node":"a","outcome":"ok","latency_ms":1.5},{"node":"b","outcome":"pending"}]}`

// receiptNode has receipts where a node has them, and refuses the requests that calls share.
type receiptNode struct {
	mu  sync.Mutex
	ids []string // of the requests that have asked for a receipt
}

func (n *receiptNode) RoundTrip(r *http.Request) (*http.Response, error) {
	time.Sleep(time.Millisecond)
	query, header := r.URL.Query(), http.Header{"Dunlin-Clock": {"1000"}, "Content-Type": {"application/json"}}
	status, body := http.StatusOK, `{"acks":1,"replicas":2,"receipt":`+testReceipt+`}`
	switch {
	case query.Get("key") == "lost":
		header.Set("Content-Type", "application/problem+json")
		status, body = http.StatusGatewayTimeout, `{"type":"urn:dunlin:problem:timeout","status":504,"receipt":`+testReceipt+`}`
	case !query.Has("receipt"):
		body = `{"acks":1,"replicas":2}`
	case r.Method == http.MethodGet && !query.Has("limit"):
		header.Set("Dunlin-Receipt", testReceipt)
		body = `{"receipt":{"catalog_version":666}}` // a user's value
	}
	if query.Has("receipt") {
		n.mu.Lock()
		n.ids = append(n.ids, r.Header.Get("X-Request-Id"))
		n.mu.Unlock()
	}
	return &http.Response{StatusCode: status, Header: header, Body: io.NopCloser(strings.NewReader(body)), Request: r}, nil
}

func newReceiptClient(t *testing.T) (*Client, *receiptNode) {
	node := new(receiptNode)
	c, err := New(Config{Nodes: []string{"http://node"}, HTTP: &http.Client{Transport: node}, Batching: BatchingOn, Attempts: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c, node
}

func TestConcurrentCallsGetTheirOwnReceipts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, node := newReceiptClient(t)
		id := c.NewID(time.Now()).String()
		failed := func(_ any, err error) error { return err }
		calls := map[string]func(context.Context) error{
			"Append":       func(ctx context.Context) error { return failed(c.Append(ctx, "s", Event{Data: []byte("1")}, "")) },
			"Put":          func(ctx context.Context) error { return c.Put(ctx, "b", "k", Value{}, 0, "") },
			"Get":          func(ctx context.Context) error { return failed(c.Get(ctx, "b", "k", "")) },
			"Delete":       func(ctx context.Context) error { return c.Delete(ctx, "b", "k", "") },
			"Event":        func(ctx context.Context) error { return failed(c.Event(ctx, "s", id, "")) },
			"Page":         func(ctx context.Context) error { return failed(c.Page(ctx, "s", ReadOptions{}, 1, "")) },
			"DeleteStream": func(ctx context.Context) error { return c.DeleteStream(ctx, "s", "") },
		}
		const each = 20
		var callers sync.WaitGroup
		for name, call := range calls {
			for range each {
				callers.Go(func() {
					var got []Receipt
					err := call(WithReceiptHandler(WithRequestID(t.Context(), "r1"), func(r Receipt) { got = append(got, r) }))
					if err != nil || len(got) != 1 || got[0].Version != 7 || got[0].Replicas[0].Latency != 1.5 {
						t.Errorf("%s: %+v, %v", name, got, err)
					}
				})
			}
		}
		callers.Wait()
		if got, want := strings.Join(node.ids, ""), strings.Repeat("r1", each*len(calls)); got != want {
			t.Errorf("the requests have the ids %q", node.ids)
		}
	})
}

func TestASerialReadAsksForNoReceipt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, node := newReceiptClient(t)
		if _, err := c.Get(WithReceiptHandler(t.Context(), func(Receipt) {}), "b", "k", "serial"); err != nil || node.ids != nil {
			t.Errorf("%d requests have asked: %v", len(node.ids), err)
		}
	})
}

func TestAProblemHasItsReceipt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newReceiptClient(t)
		_, err := c.Get(t.Context(), "b", "lost", "")
		if p, ok := errors.AsType[*Problem](err); !ok || p.Receipt == nil || p.Receipt.Replicas[1] != (ReplicaReceipt{Node: "b", Outcome: "pending"}) {
			t.Errorf("%#v", err)
		}
	})
}

// failingLater refuses its first write for lack of replicas, and then fails as told.
type failingLater struct {
	later  error
	writes int
}

func (n *failingLater) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodPut {
		return new(receiptNode).RoundTrip(r)
	}
	n.writes++
	if n.writes > 1 {
		return nil, n.later
	}
	body := `{"type":"urn:dunlin:problem:unavailable","status":503,"detail":"replicas: b dead","receipt":` + testReceipt + `}`
	header := http.Header{"Content-Type": {"application/problem+json"}}
	return &http.Response{StatusCode: http.StatusServiceUnavailable, Header: header, Body: io.NopCloser(strings.NewReader(body)), Request: r}, nil
}

func TestALaterAttemptHidesNoReceipt(t *testing.T) {
	for later, inDoubt := range map[error]bool{&net.OpError{Op: "dial", Err: errors.New("refused")}: false, io.ErrUnexpectedEOF: true} {
		synctest.Test(t, func(t *testing.T) {
			c, err := New(Config{Nodes: []string{"http://node"}, HTTP: &http.Client{Transport: &failingLater{later: later}}, Attempts: 3})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			err = c.Put(t.Context(), "b", "k", Value{}, 0, "all")
			p, ok := errors.AsType[*Problem](err)
			if !ok || p.Receipt == nil || p.MayHaveApplied != inDoubt || !errors.Is(err, later) || !strings.Contains(err.Error(), "b dead") {
				t.Errorf("after %v: %v, %+v", later, err, p)
			}
		})
	}
}
