package transport

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
)

// Method describes one kind of request, Q, whose response, A, has a payload.
type Method[Q, A any] struct {
	// Kind is 6 to 14. A node closes the connection on a kind that it does not know, so a
	// new one is sent only at a feature level that has it.
	Kind wire.Kind
	// Name is the label in metrics. Methods may share one.
	Name string
	// Writes marks a method whose handler waits for a sync. Such requests do not queue with
	// reads, and their response is sent even if it is late: wire.Expired means that nothing was done.
	Writes bool
	// Queues marks a method whose handler has a limiter of its own, and may wait there. Such
	// requests take no permit for reads, so their queue delays no read.
	Queues bool

	// RequestSize is the length of an encoded request. Nil: it is encoded to find out, and copied.
	RequestSize   func(*Q) int
	AppendRequest func([]byte, *Q) []byte
	// DecodeRequest may alias the payload, which is valid until the handler returns.
	DecodeRequest  func([]byte, *Q) error
	EncodeResponse func(A) []byte
	// DecodeResponse may alias the payload, which belongs to the caller.
	DecodeResponse func([]byte) (A, error)
}

const (
	// responseOffset is the distance from the kind of a request to that of its response.
	responseOffset = wire.KindReadAnswer - wire.KindRead
	// kindsMax bounds the kinds of requests, so that no response has the kind wire.KindEnd.
	kindsMax = wire.KindEnd - responseOffset
)

// endpoint is the serving side of a method, with its types erased.
type endpoint struct {
	decode  func(payload []byte) (request any, err error)
	serve   func(ctx context.Context, from wire.Hello, request any) (payload []byte, err error)
	pool    *readers
	writes  bool
	latency prometheus.Observer // of the requests that this node sends
}

// endpoint returns what is registered for a kind of request, or nil.
func (t *Transport) endpoint(kind wire.Kind) *endpoint {
	if kind >= kindsMax {
		return nil
	}
	return t.endpoints[kind]
}

// stub is the calling side of a method. handle serves it.
type stub[Q, A any] struct {
	Method[Q, A]
	t      *Transport
	handle func(ctx context.Context, from ring.NodeID, request *Q) (A, error)
}

// Register serves a method with handle, and returns the function that calls it on any node, this
// one included. It must be called before Run.
//
// The context of handle ends at the caller's deadline, or when the caller is gone. A *wire.Error
// from it reaches the caller as it is, and any other error as wire.Failed. An error has no payload,
// so a refusal that carries data is a response.
//
// A call uses callTimeout if its context has no deadline. Its error is a *wire.Error, unless
// the context was canceled. It also matches wire.ErrNotSent if the request never left this node.
func Register[Q, A any](
	t *Transport, m Method[Q, A], handle func(ctx context.Context, from ring.NodeID, request *Q) (A, error),
) func(ctx context.Context, to ring.NodeID, request *Q) (A, error) {
	return register(t, m, handle).call
}

func register[Q, A any](t *Transport, m Method[Q, A], handle func(context.Context, ring.NodeID, *Q) (A, error)) *stub[Q, A] {
	if m.Kind <= wire.KindApply || m.Kind >= kindsMax || t.endpoints[m.Kind] != nil {
		panic(fmt.Sprintf("transport: kind %d of method %s is taken or out of range", m.Kind, m.Name))
	}
	e := &endpoint{
		decode: decoder(m.DecodeRequest),
		serve: func(ctx context.Context, from wire.Hello, request any) ([]byte, error) {
			response, err := handle(ctx, from.Node, request.(*Q))
			if err != nil {
				return nil, err
			}
			return m.EncodeResponse(response), nil
		},
		pool:    t.readers,
		writes:  m.Writes,
		latency: t.metrics.answerSeconds.WithLabelValues(m.Name),
	}
	switch {
	case m.Writes:
		e.pool = t.writers
	case m.Queues:
		e.pool = t.queuers
	}
	t.endpoints[m.Kind] = e
	return &stub[Q, A]{Method: m, t: t, handle: handle}
}

func decoder[Q any](decode func([]byte, *Q) error) func([]byte) (any, error) {
	return func(payload []byte) (any, error) {
		request := new(Q)
		return request, decode(payload, request)
	}
}

func (s *stub[Q, A]) call(ctx context.Context, to ring.NodeID, request *Q) (response A, err error) {
	p := s.t.peer(to)
	if p == nil {
		return response, notSent(notPeer(to))
	}
	ctx, cancel := s.t.withDeadline(ctx)
	defer cancel()
	if p.local {
		return s.callLocal(ctx, request)
	}
	return s.callRemote(ctx, p, request)
}

var verdictNoReader = wire.Verdict{Code: wire.Expired, Detail: "the deadline passed while the read was queued"}

func (s *stub[Q, A]) callLocal(ctx context.Context, request *Q) (response A, err error) {
	if !s.Writes && !s.Queues {
		permit, ok := s.t.own.acquire(ctx)
		if !ok {
			return response, verdictNoReader.Err()
		}
		defer permit.release()
	}
	err = s.t.env.Panics.Do(panics.Replica, func() (err error) {
		response, err = s.handle(ctx, s.t.env.Self, request)
		return err
	})
	return response, verdictOf(err).Err()
}

func (s *stub[Q, A]) callRemote(ctx context.Context, p *peer, request *Q) (response A, err error) {
	deadline, _ := ctx.Deadline()
	c := &call{done: make(chan struct{})}
	l, id, refused := s.enqueue(p, request, deadline, c)
	if refused.Code != wire.OK {
		return response, notSent(refused)
	}
	payload, err := l.await(ctx, id, c)
	if err != nil {
		return response, err
	}
	response, err = s.DecodeResponse(payload)
	return response, verdictOf(err).Err()
}

// start is call for another node, with a callback in place of the wait.
func (s *stub[Q, A]) start(to ring.NodeID, request *Q, deadline time.Time, done func(A, error)) (abandon func()) {
	var none A
	p := s.t.peer(to)
	if p == nil || p.local {
		done(none, notSent(notPeer(to)))
		return func() {}
	}
	c := new(call)
	c.then = func() { done(s.outcomeOf(c)) }
	l, id, refused := s.enqueue(p, request, deadline, c)
	if refused.Code != wire.OK {
		done(none, notSent(refused))
		return func() {}
	}
	return func() { l.forget(id, caller{call: c}) }
}

// outcomeOf decodes the response of a call that has ended. It runs on a connection's receiver, which a
// panic must not end.
func (s *stub[Q, A]) outcomeOf(c *call) (response A, err error) {
	if c.verdict.Code != wire.OK {
		return response, c.verdict.Err()
	}
	err = s.t.env.Panics.Do(panics.Coordinator, func() (err error) {
		response, err = s.DecodeResponse(c.payload)
		return err
	})
	return response, verdictOf(err).Err()
}

// enqueue puts a request into the next frame to a peer.
func (s *stub[Q, A]) enqueue(p *peer, request *Q, deadline time.Time, c *call) (on *line, id uint32, refused wire.Verdict) {
	var size int
	encode := func(b []byte) []byte { return s.AppendRequest(b, request) }
	if s.RequestSize != nil {
		size = s.RequestSize(request)
	} else {
		encoded := s.AppendRequest(make([]byte, 0, 512), request)
		size = len(encoded)
		encode = func(b []byte) []byte { return append(b, encoded...) }
	}
	return p.enter(p.readLane(), s.Kind, requestPayload{size: size}, deadline, caller{call: c}, encode)
}

// notSentError is a verdict on a request that never left this node.
type notSentError struct{ error }

func notSent(v wire.Verdict) error { return notSentError{v.Err()} }

func (e notSentError) Unwrap() []error { return []error{e.error, wire.ErrNotSent} }

// verdictOf returns the verdict that stands for an error, which may be nil.
func verdictOf(err error) wire.Verdict {
	if err == nil {
		return wire.Verdict{}
	}
	if e, ok := errors.AsType[*wire.Error](err); ok {
		return e.Verdict
	}
	return wire.VerdictFor(wire.Failed, err)
}
