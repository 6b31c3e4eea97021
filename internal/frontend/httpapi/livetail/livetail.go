// Package livetail serves Loki's live tail: a WebSocket that sends the newest matches of a log
// query, and then each new match. Package tail finds the new ones.
//
// The order of the steps keeps lines from being lost or doubled:
//
//  1. The tail settles: the present becomes a watermark, and the tail will bring all later events.
//  2. The search runs, and finds all earlier events, and perhaps some later ones.
//  3. The handshake completes. So every failure until here has an HTTP status.
//  4. The history goes out, and then the tail's events that the history lacks.
//
// Goroutines: the request's goroutine writes all messages. A socket has two more, which read and
// ping, and which end before Serve returns.
package livetail

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/tail"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/seen"
)

const (
	// messageBytes is about the size of a full message.
	messageBytes = 32 << 10
	// pendingBytesMax ends the wait of delayed lines early.
	pendingBytesMax = 256 << 10
	// eventOverhead is the memory of a waiting event, apart from its entry.
	eventOverhead = 256
)

// Request is a live tail that its caller may begin.
type Request struct {
	Tail  tail.Request  // with a Query
	Delay time.Duration // for which a new line waits for earlier lines of slower senders
	// History searches the past, and calls send with the matches, the newest first.
	History func(send func([]query.Event) error) error
	// Allowed fails once the caller has lost a right.
	Allowed func() error
	// Upgraded is called when the connection has become a WebSocket.
	Upgraded func()
	Panics   *panics.Guard
}

// IsUpgrade reports whether a request asks for a WebSocket.
func IsUpgrade(r *http.Request) bool {
	return r.Method == http.MethodGet && strings.Contains(strings.ToLower(r.Header.Get("Upgrade")), "websocket")
}

// Serve runs a live tail until the client leaves or the node stops. After the upgrade, the client
// has already got any error, in the frame that closes the socket.
func Serve(tails *tail.Tailer, w tail.Answer, r *http.Request, q *Request) error {
	stopping, done, err := tails.Detach()
	if err != nil {
		return err
	}
	defer done()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	s := &session{Answer: w, Request: q, r: r, seen: seen.New()}
	s.socket = newSocket(q.Tail.Holder, q.Panics, stopping, cancel)
	q.Tail.Settled, q.Tail.Query.Sink = true, s

	err = q.Panics.Do(panics.Tail, func() error {
		if err := tails.Serve(s, r.WithContext(ctx), &q.Tail); err != nil {
			return err
		}
		return s.release(len(s.pending)) // the node stops, and the last Tick has sorted them
	})
	return s.socket.close(err)
}

// session is the tail.Sink of one client.
type session struct {
	tail.Answer
	*Request
	r      *http.Request
	socket *socket
	seen   *seen.Set

	pending      []pendingEvent
	pendingBytes int
}

type pendingEvent struct {
	query.Event
	due time.Time
}

func sizeOf(e *query.Event) int { return e.Entry.Bytes() + len(e.Stream) + eventOverhead }

// Hold counts the pending events too.
func (s *session) Hold(ctx context.Context, bytes int) error {
	return s.Answer.Hold(ctx, bytes+s.pendingBytes)
}

// Add implements tail.Sink.
func (s *session) Add(matches []query.Event) error {
	due := time.Now().Add(s.Delay)
	for _, e := range matches {
		if !s.seen.AddLive(string(e.Stream), string(e.ID[:])) {
			continue
		}
		e.Type, e.Data = nil, nil
		s.pending = append(s.pending, pendingEvent{e, due})
		s.pendingBytes += sizeOf(&e)
	}
	if s.pendingBytes < pendingBytesMax {
		return nil
	}
	s.sortPending()
	return s.release(len(s.pending))
}

// Tick implements tail.Sink. The first call says that the tail has settled.
func (s *session) Tick() error {
	if !s.socket.isOpen() {
		return s.History(s.begin)
	}
	if err := s.Allowed(); err != nil {
		return err
	}
	// A line that is due takes all earlier lines along, however short their wait was.
	s.sortPending()
	now, count := time.Now(), len(s.pending)
	for count > 0 && s.pending[count-1].due.After(now) {
		count--
	}
	return s.release(count)
}

func (s *session) begin(history []query.Event) error {
	if err := s.socket.accept(s.Answer, s.r); err != nil {
		return err
	}
	s.Upgraded()
	for i := range history {
		s.seen.AddHistory(string(history[i].Stream), string(history[i].ID[:]))
	}
	slices.Reverse(history)
	return s.send(history)
}

// sortPending orders events as a forward query does.
func (s *session) sortPending() {
	slices.SortFunc(s.pending, func(a, b pendingEvent) int { return cmp.Or(a.ID.Compare(b.ID), bytes.Compare(a.Stream, b.Stream)) })
}

// release sends the first so many pending events.
func (s *session) release(count int) error {
	events := make([]query.Event, count)
	for i := range events {
		events[i] = s.pending[i].Event
		s.pendingBytes -= sizeOf(&events[i])
	}
	s.pending = slices.Delete(s.pending, 0, count)
	return s.send(events)
}

func (s *session) send(events []query.Event) error {
	var message []byte
	for len(events) > 0 {
		count := 0
		for size := 0; count < len(events) && size < messageBytes; count++ {
			size += sizeOf(&events[count])
		}
		if err := s.Allowed(); err != nil {
			return err
		}
		message = s.Tail.Query.Search.AppendTail(message[:0], events[:count])
		if err := s.socket.write(message); err != nil {
			return err
		}
		events = events[count:]
	}
	return nil
}
