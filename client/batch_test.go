package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// appendRequest is an append that a node has received, and that the test responds to.
type appendRequest struct {
	*http.Request
	events   []Event
	response chan *http.Response // nil breaks the connection
}

func (r *appendRequest) shared() bool      { return r.URL.Path == "/v1/events" }
func (r *appendRequest) timestamp() string { return r.Header.Get("Dunlin-Timestamp") }

// ok is the response line for a stored event.
func (r *appendRequest) ok(line int) string {
	return fmt.Sprintf(`{"line":%d,"id":%q,"status":"ok","timestamp":%s,"acks":2,"replicas":3}`+"\n", line, r.events[line-1].ID, r.timestamp())
}

func (r *appendRequest) acknowledge() {
	if !r.shared() {
		r.response <- reply(201, fmt.Sprintf(`{"id":%q,"acks":2,"replicas":3}`, r.events[0].ID))
		return
	}
	var lines strings.Builder
	for i := range r.events {
		lines.WriteString(r.ok(i + 1))
	}
	r.response <- reply(200, lines.String())
}

// busyClient is a client whose permit for the default level is taken.
type busyClient struct {
	*Client
	t       *testing.T
	holders []*appendRequest

	mu       sync.Mutex // guards requests
	requests []*appendRequest
}

func withBusyClient(t *testing.T, test func(*testing.T, *busyClient)) {
	synctest.Test(t, func(t *testing.T) {
		c := &busyClient{t: t}
		c.Client = virtual(t, telling(c.receive))
		c.cfg.Batching = BatchingOn
		for range lanePermits {
			c.start(t.Context(), "holder", Event{}, "")
		}
		c.holders = c.received(lanePermits)
		test(t, c)
	})
}

func (c *busyClient) receive(r *http.Request) (*http.Response, error) {
	request := &appendRequest{Request: r, response: make(chan *http.Response, 1)}
	for events := json.NewDecoder(r.Body); events.More(); {
		var ev Event
		if err := events.Decode(&ev); err != nil {
			return nil, err
		}
		request.events = append(request.events, ev)
	}
	c.mu.Lock()
	c.requests = append(c.requests, request)
	c.mu.Unlock()
	select {
	case response := <-request.response:
		if response == nil {
			return nil, io.ErrUnexpectedEOF
		}
		return response, nil
	case <-r.Context().Done():
		return nil, context.Cause(r.Context()) // as net/http does
	}
}

// received returns the requests since the last call, which must be n.
func (c *busyClient) received(n int) []*appendRequest {
	c.t.Helper()
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	requests := c.requests
	c.requests = nil
	if len(requests) != n {
		c.t.Fatalf("%d requests, want %d", len(requests), n)
	}
	return requests
}

// next frees the permit, and returns the request that takes it.
func (c *busyClient) next() *appendRequest {
	c.t.Helper()
	c.holders[0].acknowledge()
	c.holders = c.holders[1:]
	return c.received(1)[0]
}

type appendCall struct {
	Appended
	err      error
	returned bool
}

// start calls Append, and lets it run until it blocks.
func (c *busyClient) start(ctx context.Context, stream string, ev Event, level string) *appendCall {
	if ev.Data == nil {
		ev.Data = []byte("1")
	}
	call := &appendCall{}
	go func() {
		call.Appended, call.err = c.Append(ctx, stream, ev, level)
		call.returned = true
	}()
	synctest.Wait()
	return call
}

func (c *busyClient) startAll(streams ...string) (calls []*appendCall) {
	for _, stream := range streams {
		calls = append(calls, c.start(c.t.Context(), stream, Event{}, ""))
	}
	return calls
}

func (c *busyClient) wantStored(calls ...*appendCall) {
	c.t.Helper()
	synctest.Wait()
	for i, call := range calls {
		if !call.returned || call.err != nil || call.Acks != 2 {
			c.t.Errorf("call %d: %+v", i, call)
		}
	}
}

func TestAppendsShareTheNextRequest(t *testing.T) {
	withBusyClient(t, func(t *testing.T, c *busyClient) {
		if r := c.holders[0]; r.URL.RequestURI() != "/v1/stream/events?stream=holder" || r.events[0].Stream != "" {
			t.Errorf("an append with a permit sent %s %+v", r.URL, r.events)
		}
		start := time.Now()
		calls := c.startAll("a", "b", "c")
		c.received(0)
		r := c.next()
		r.acknowledge()
		c.wantStored(calls...)
		for i, call := range calls {
			ev := r.events[i]
			if ev.Stream != "abc"[i:i+1] || call.ID != ev.ID || call.Time != FormatTime(start) || strconv.FormatInt(call.Timestamp, 10) != r.timestamp() {
				t.Errorf("sent %+v, returned %+v", ev, call)
			}
		}
		if waited := time.Since(start); waited != 0 {
			t.Errorf("the appends waited for %s", waited)
		}
		if c.clock.session() < calls[0].Timestamp {
			t.Error("the session is behind an acknowledged write")
		}
		for _, holder := range c.holders {
			holder.acknowledge()
		}
		synctest.Wait()
		if len(c.batcher.lanes) != 0 {
			t.Errorf("an idle client has %+v", c.batcher.lanes[""])
		}
	})
}

func TestWhatSharesNoRequest(t *testing.T) {
	withBusyClient(t, func(t *testing.T, c *busyClient) {
		for name, test := range map[string]struct {
			stream, level string
			event         Event
		}{
			"another level":   {"s", "all", Event{}},
			"a line break":    {"s", "", Event{Data: []byte("[1,\n2]")}},
			"a lone CR":       {"s", "", Event{Data: []byte("[1,\r2]")}},
			"a large event":   {"s", "", Event{Data: bytes.Repeat([]byte("1"), memberBytes+1)}},
			"not UTF-8":       {"s\xff", "", Event{}},
			"an invalid id":   {"s", "", Event{ID: "x"}},
			"a key's no time": {"s", "", Event{Key: "k"}},
		} {
			c.start(t.Context(), test.stream, test.event, test.level)
			r := c.received(1)[0]
			if r.shared() || r.URL.Query().Get("w") != test.level || test.event.Data != nil && !bytes.Equal(r.events[0].Data, test.event.Data) {
				t.Errorf("%s: sent %s", name, r.URL)
			}
		}
		c.start(httptrace.WithClientTrace(t.Context(), new(httptrace.ClientTrace)), "s", Event{}, "")
		if r := c.received(1)[0]; httptrace.ContextClientTrace(r.Context()) == nil {
			t.Error("a request has lost its trace")
		}
		c.cfg.Batching = BatchingOff
		c.startAll("s")
		c.received(1)
	})
}

// TestAProgramsOwnTransportSeesEveryContext: it may take a user's credentials from there.
func TestAProgramsOwnTransportSeesEveryContext(t *testing.T) {
	type userKey struct{}
	synctest.Test(t, func(t *testing.T) {
		c := &busyClient{t: t}
		c.Client = virtual(t, telling(c.receive))
		const calls = 12
		for i := range calls {
			user := strconv.Itoa(i)
			c.start(context.WithValue(t.Context(), userKey{}, user), user, Event{}, "")
		}
		for _, r := range c.received(calls) {
			if user := r.Context().Value(userKey{}); user != r.URL.Query().Get("stream") {
				t.Errorf("%s was sent for the user %v", r.URL, user)
			}
		}
	})
}

func TestBatchingIsOnWithoutAnHTTPClient(t *testing.T) {
	for _, test := range []struct {
		http        *http.Client
		given, want Batching
	}{
		{nil, BatchingAuto, BatchingOn},
		{nil, BatchingOff, BatchingOff},
		{new(http.Client), BatchingAuto, BatchingOff},
		{new(http.Client), BatchingOn, BatchingOn},
	} {
		c, err := New(Config{Nodes: []string{"db1"}, HTTP: test.http, Batching: test.given})
		if err != nil || c.cfg.Batching != test.want {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

func TestVersionsOfOneEventGetTwoTimestamps(t *testing.T) {
	withBusyClient(t, func(t *testing.T, c *busyClient) {
		byKey := Event{Key: "k", Time: "2026-01-02T03:04:05Z"}
		id, err := idOf(&byKey)
		if err != nil {
			t.Fatal(err)
		}
		c.start(t.Context(), "s", byKey, "")
		c.start(t.Context(), "other", byKey, "")
		c.start(t.Context(), "s", Event{ID: strings.ToUpper(id.String())}, "")
		first := c.received(1)[0]
		if second := c.next(); len(first.events) != 2 || len(second.events) != 1 || second.timestamp() <= first.timestamp() {
			t.Errorf("%+v at %s, then %+v at %s", first.events, first.timestamp(), second.events, second.timestamp())
		}
	})
}

func TestFullBatchesDoNotWait(t *testing.T) {
	withBusyClient(t, func(t *testing.T, c *busyClient) {
		c.startAll(slices.Repeat([]string{"s"}, batchEvents+1)...)
		if r := c.received(1)[0]; len(r.events) != batchEvents {
			t.Errorf("%d events in a request", len(r.events))
		}
		for range batchBytes / memberBytes {
			c.start(t.Context(), "s", Event{Data: bytes.Repeat([]byte("1"), memberBytes)}, "")
		}
		if r := c.received(1)[0]; r.ContentLength > batchBytes {
			t.Errorf("%d bytes in a request", r.ContentLength)
		}
	})
}

func TestABusyClientSendsHundredsOfEventsOfEachStream(t *testing.T) {
	const streams, each = 30, 200
	withBusyClient(t, func(t *testing.T, c *busyClient) {
		data := []byte(`"` + strings.Repeat("x", 80) + `"`)
		for n := range streams * each {
			c.start(t.Context(), fmt.Sprint("s", n%streams), Event{Data: data}, "")
		}
		r := c.next()
		if len(r.events) != streams*each || r.ContentLength > 1<<20 {
			t.Fatalf("%d events and %d bytes in a request", len(r.events), r.ContentLength)
		}
		for n, ev := range r.events {
			if ev.Stream != fmt.Sprint("s", n%streams) {
				t.Fatalf("event %d is of the stream %s", n, ev.Stream)
			}
		}
	})
}

func TestHangingRequestsLoseTheirPermits(t *testing.T) {
	withBusyClient(t, func(t *testing.T, c *busyClient) {
		calls := c.startAll("a", "b")
		time.Sleep(permitTimeout)
		c.received(1)[0].acknowledge()
		c.wantStored(calls...)
		for _, holder := range c.holders { // a permit is not released twice
			holder.acknowledge()
		}
		synctest.Wait()
		c.startAll(slices.Repeat([]string{"s"}, lanePermits+1)...)
		c.received(lanePermits)
	})
}

func TestCancellingAnAppendLeavesTheOthers(t *testing.T) {
	withBusyClient(t, func(t *testing.T, c *busyClient) {
		early, cancelEarly := context.WithCancel(t.Context())
		late, cancelLate := context.WithCancel(t.Context())
		unsent, sent := c.start(early, "unsent", Event{}, ""), c.start(late, "sent", Event{}, "")
		stays := c.startAll("stays")
		cancelEarly()
		r := c.next()
		cancelLate()
		synctest.Wait()
		if len(r.events) != 2 || !errors.Is(unsent.err, context.Canceled) || !errors.Is(sent.err, context.Canceled) {
			t.Errorf("sent %+v; errors %v, %v", r.events, unsent.err, sent.err)
		}
		r.acknowledge()
		c.wantStored(stays...)
	})
}

func TestTheLastCallerCancelsTheRequest(t *testing.T) {
	withBusyClient(t, func(t *testing.T, c *busyClient) {
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		c.start(gone, "gone", Event{}, "") // its batch is cancelled, and must take nobody in
		ctx, cancel := context.WithCancel(t.Context())
		c.start(ctx, "s", Event{}, "")
		r := c.next()
		if r.Context().Err() != nil {
			t.Fatal("the request is cancelled while a caller waits")
		}
		cancel()
		synctest.Wait()
		if r.Context().Err() == nil {
			t.Error("the request outlives its callers")
		}
	})
}

func TestANodeThatOutlastsABatchsDeadlinesIsAvoided(t *testing.T) {
	withBusyClient(t, func(t *testing.T, c *busyClient) {
		// After a longer wait, the node would be avoided whatever has ended the request.
		ctx, cancel := context.WithTimeout(t.Context(), silentAfter/2)
		defer cancel()
		c.start(ctx, "s", Event{}, "")
		hanging := "http://" + c.next().URL.Host
		<-ctx.Done()
		synctest.Wait()
		for range c.nodes {
			if c.pick().url == hanging {
				t.Errorf("%s is asked again at once", hanging)
			}
		}
	})
}

// TestRetriesAfterABatch: what may have been written is sent again exactly, and that counts as a
// second attempt. What was refused begins anew.
func TestRetriesAfterABatch(t *testing.T) {
	lines := func(text string) func(*appendRequest) *http.Response {
		return func(r *appendRequest) *http.Response { return reply(200, r.ok(1)+text) }
	}
	status := func(code int) func(*appendRequest) *http.Response {
		return func(*appendRequest) *http.Response { return reply(code, `{}`, problemJSON) }
	}
	for name, test := range map[string]struct {
		respond   func(*appendRequest) *http.Response
		retries   int // of two events
		attempted bool
	}{
		"a broken connection": {func(*appendRequest) *http.Response { return nil }, 2, true},
		"unavailable":         {status(503), 2, true},
		"a proxy's limit":     {status(413), 2, false},
		"a line timed out":    {lines(`{"line":2,"status":"error","error":{"status":504}}`), 1, true},
		"a line is invalid":   {lines(`{"line":2,"status":"error","error":{"status":400}}`), 1, false},
		"a line is forbidden": {lines(`{"status":"error","error":{"status":403}}`), 1, false},
		"a line is missing":   {lines(``), 1, true},
		"another event's ok":  {lines(`{"line":2,"id":"a3c5b800-e787-11f0-8080-808080808080","status":"ok"}`), 1, true},
		"a summary":           {func(*appendRequest) *http.Response { return reply(200, `{"accepted":2}`) }, 2, true},
	} {
		t.Run(name, func(t *testing.T) {
			withBusyClient(t, func(t *testing.T, c *busyClient) {
				calls := c.startAll("a", "b")
				shared := c.next()
				shared.response <- test.respond(shared)
				for _, r := range c.received(test.retries) {
					sameID := slices.ContainsFunc(shared.events, func(ev Event) bool {
						return ev.ID == r.events[0].ID && ev.Stream == r.URL.Query().Get("stream")
					})
					if !sameID || (r.timestamp() == shared.timestamp()) != test.attempted {
						t.Errorf("%+v at %s after %+v at %s", r.events, r.timestamp(), shared.events, shared.timestamp())
					}
					r.acknowledge()
				}
				c.wantStored(calls...)
			})
			withBusyClient(t, func(t *testing.T, c *busyClient) {
				c.cfg.Attempts = 1
				last := c.startAll("a", "b")[1]
				shared := c.next()
				shared.response <- test.respond(shared)
				synctest.Wait()
				if failed := last.err != nil; failed != test.attempted || last.returned != failed {
					t.Errorf("with one attempt: %+v", last)
				}
			})
		})
	}
}
