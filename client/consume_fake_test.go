package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
)

// fakeGroup stands for a cluster with one group "g". All its parts have the same events,
// and a cursor is the number of events before it. A budget counts only the dead letters in a row.
type fakeGroup struct {
	t      *testing.T
	events []Event
	// trickle is the time between two events, each with a watermark; 0: all events are there at once.
	trickle time.Duration

	mu       sync.Mutex
	old      bool // the nodes are of release 0.6
	deleted  int  // the index of an event that tails leave out, or -1
	parts    []groupsync.Grant
	warnings []string
	letters  map[string]Event // the dead-letter stream, by id
	// refuse returns the status for a dead letter; 0 stores it.
	refuse func(Event) int
	// stored is called after a dead letter was stored.
	stored func()
}

func newFakeGroup(t *testing.T, parts, events int) *fakeGroup {
	g := &fakeGroup{t: t, deleted: -1, letters: map[string]Event{}}
	for i := range parts {
		g.parts = append(g.parts, groupsync.Grant{Part: i + 1, Token: 1, After: "0"})
	}
	for i := range events {
		g.events = append(g.events, Event{Stream: "s", ID: fmt.Sprint("id", i), Data: json.RawMessage(strconv.Itoa(i))})
	}
	return g
}

func (g *fakeGroup) locked(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
}

func (g *fakeGroup) part(number int) (grant groupsync.Grant) {
	g.locked(func() { grant = g.parts[number-1] })
	return grant
}

func (g *fakeGroup) deadLetters() (count int) {
	g.locked(func() { count = len(g.letters) })
	return count
}

func (g *fakeGroup) serve(r *http.Request) (*http.Response, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	id, isEvent := strings.CutPrefix(r.URL.Path, "/v1/stream/events/")
	switch {
	case r.URL.Path == "/v1/groups/g/sync":
		return g.sync(r), nil
	case r.URL.Path == "/v1/events":
		return g.tail(r), nil
	case !isEvent:
		return g.append(r), nil
	case g.letters[id].ID == "":
		return reply(404, `{"type":"urn:dunlin:problem:not-found"}`, problemJSON), nil
	}
	return reply(200, `{}`), nil
}

func (g *fakeGroup) decode(r *http.Request, into any) {
	if err := json.NewDecoder(r.Body).Decode(into); err != nil {
		g.t.Error(err)
	}
}

func (g *fakeGroup) sync(r *http.Request) *http.Response {
	var request groupsync.Request
	g.decode(r, &request)
	for _, c := range request.Parts {
		p := &g.parts[c.Part-1]
		if c.Stall != nil || c.After != p.After {
			p.Stall = c.Stall
		}
		if c.DeadLetters != nil {
			p.DeadLetters, p.Held = c.DeadLetters, ""
			if begun := c.DeadLetters.Begun; len(begun) > 0 && c.DeadLetters.InARow >= request.Budget.Letters {
				p.DeadLetters.Begun, p.Held = nil, begun[0].Key
			}
		}
		p.After = c.After
	}
	response := groupsync.Response{Of: len(g.parts), ValidSeconds: 24, SyncSeconds: 5, Parts: g.parts, Warnings: g.warnings}
	response.CountsDeadLetters = !g.old
	text, _ := json.Marshal(response)
	return reply(200, string(text))
}

func (g *fakeGroup) tail(r *http.Request) *http.Response {
	at, _ := strconv.Atoi(r.URL.Query().Get("after"))
	step, _ := strconv.Atoi(r.URL.Query().Get("batch"))
	if g.trickle > 0 {
		step = 1
	}
	deleted := g.deleted
	out, in := io.Pipe()
	stop := context.AfterFunc(r.Context(), func() { in.CloseWithError(r.Context().Err()) })
	go func() {
		defer stop()
		for r.Context().Err() == nil {
			var text []byte
			for end := min(at+step, len(g.events)); at < end; at++ {
				if at != deleted {
					text = appendLine(text, &g.events[at])
				}
			}
			if _, err := fmt.Fprintf(in, "%s{\"after\":\"%d\"}\n", text, at); err != nil {
				return
			}
			pause := g.trickle
			if at == len(g.events) {
				pause = 5 * time.Second
			}
			_ = sleep(r.Context(), pause) // the loop's condition sees the error
		}
		in.CloseWithError(r.Context().Err())
	}()
	return &http.Response{StatusCode: 200, Header: http.Header{}, Body: out}
}

func (g *fakeGroup) append(r *http.Request) *http.Response {
	var ev Event
	if r.ContentLength > 0 {
		g.decode(r, &ev)
	}
	if g.refuse != nil && g.refuse(ev) != 0 {
		return reply(g.refuse(ev), `{"type":"urn:dunlin:problem:bad-input","detail":"refused here"}`, problemJSON)
	}
	if r.ContentLength == 0 {
		return reply(200, `{}`)
	}
	if q := r.URL.Query(); q.Get("stream") != "failed" || q.Get("w") != "quorum" {
		g.t.Errorf("a dead letter goes to %s", r.URL)
	}
	begun := g.parts[0].DeadLetters
	isOf := func(l groupsync.Letter) bool {
		return slices.Contains([]string{letterID(l, 0), letterID(l, 1), letterID(l, 2)}, ev.ID)
	}
	if begun == nil || !slices.ContainsFunc(begun.Begun, isOf) {
		g.t.Errorf("the dead letter %s is appended before its time is committed", ev.ID)
	}
	g.letters[ev.ID] = ev
	if g.stored != nil {
		g.stored()
	}
	return reply(201, `{}`)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// fakeWorker is a call of Consume.
type fakeWorker struct {
	cutOff atomic.Bool // as after a crash, no request arrives
	cancel context.CancelFunc
	done   chan error

	mu  sync.Mutex
	log []string
}

func (g *fakeGroup) start(o ConsumeOptions, handle func(context.Context, Batch) error) *fakeWorker {
	w := &fakeWorker{done: make(chan error, 1)}
	c := virtual(g.t, telling(func(r *http.Request) (*http.Response, error) {
		if w.cutOff.Load() {
			return nil, errors.New("no route")
		}
		if strings.HasSuffix(r.URL.Path, "/sync") {
			time.Sleep(10 * time.Millisecond) // so that an append which does not wait for the sync comes first
		}
		return g.serve(r)
	}))
	o.OnError = func(err error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.log = append(w.log, err.Error())
	}
	ctx, cancel := context.WithCancel(g.t.Context())
	w.cancel = cancel
	go func() { w.done <- c.Consume(ctx, "g", o, handle) }()
	return w
}

func (w *fakeWorker) stop() error {
	w.cancel()
	return <-w.done
}

func (w *fakeWorker) logged(text string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Count(strings.Join(w.log, "\n"), text)
}

// ledger is a handler that takes some time for each event, and fails on some.
type ledger struct {
	cost time.Duration
	bad  func(data string) bool

	mu      sync.Mutex
	handled map[string]int // how often, by data
	largest int
}

var errBadEvent = errors.New("cannot bill this")

func (l *ledger) handle(ctx context.Context, b Batch) error {
	for _, ev := range b.Events {
		if err := sleep(ctx, l.cost); err != nil {
			return err
		}
		if l.bad != nil && l.bad(string(ev.Data)) {
			return errBadEvent
		}
		l.note(string(ev.Data), len(b.Events))
	}
	return nil
}

func (l *ledger) note(data string, batch int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.handled == nil {
		l.handled = map[string]int{}
	}
	l.handled[data]++
	l.largest = max(l.largest, batch)
}

func (l *ledger) count() (events, repeats int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, times := range l.handled {
		repeats += times - 1
	}
	return len(l.handled), repeats
}
