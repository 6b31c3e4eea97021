package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// A control call is a rare request, such as of the catalog or of anti-entropy. Peers are
// called on a line of their own, so that nothing large holds up writes. Who is no peer yet
// is called by address, on a connection for that call alone.

// kindFailed is the kind of an error that is no *ControlError.
const kindFailed = "failed"

// ControlTo makes a control call to a peer. ctx should have a deadline; without one
// callTimeout is used. An error of the peer's handler, and why the peer does not let
// this node in, is a *ControlError; that no answer came is an *Error.
func (t *Transport) ControlTo(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error) {
	p := t.peer(to)
	if p == nil || p.local {
		return nil, notPeer(to).Err()
	}
	call := &wire.Call{Kind: kind, Body: body}
	if err := t.checkCall(call); err != nil {
		return nil, err
	}
	ctx, cancel := t.withDeadline(ctx)
	defer cancel()
	answer, err := p.calls.control(ctx, call)
	if err != nil {
		return nil, fmt.Errorf("transport: control %s at node %s: %w", kind, to, err)
	}
	return answer, nil
}

func (l *line) control(ctx context.Context, request *wire.Call) ([]byte, error) {
	if err := l.connect(ctx); err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	c := &call{done: make(chan struct{})}
	encode := func(b []byte) []byte { return wire.AppendCall(b, request) }
	id, refused := l.enter(wire.KindCall, wire.CallSize(request), deadline, caller{call: c}, encode)
	if refused.Code != wire.OK {
		return nil, refused.Err()
	}
	payload, err := l.await(ctx, id, c)
	if err != nil {
		return nil, err
	}
	return callAnswer(payload)
}

// registerControl serves control calls. An error of the handler travels in the payload.
func (t *Transport) registerControl() {
	t.endpoints[wire.KindCall] = &endpoint{
		decode: decoder(wire.DecodeCall),
		serve: func(ctx context.Context, from wire.Hello, request any) ([]byte, error) {
			c := request.(*wire.Call)
			return t.encodeAnswer(t.env.Handler.Control(ctx, from, c.Kind, bytes.Clone(c.Body))), nil
		},
		pool:    t.newReaders(t.cfg.ControlCalls, 0, "control", verdictCalls),
		latency: t.metrics.answerSeconds.WithLabelValues("control"),
	}
}

// encodeAnswer is the payload of the answer to a control call.
func (t *Transport) encodeAnswer(body []byte, err error) []byte {
	if err == nil && len(body) > t.cfg.ControlBytes {
		err = fmt.Errorf("the response has %d bytes, but the limit is %d", len(body), t.cfg.ControlBytes)
	}
	return wire.AppendCallAnswer(make([]byte, 0, 1+len(body)), body, asControlError(err))
}

// callAnswer returns the body of an answer, or the handler's error.
func callAnswer(payload []byte) ([]byte, error) {
	body, failure, err := wire.DecodeCallAnswer(payload)
	if err == nil && failure != nil {
		err = failure
	}
	return body, err
}

func (t *Transport) checkCall(c *wire.Call) error {
	if c.Kind == "" || len(c.Kind) > wire.ControlKindMax || len(c.Body) > t.cfg.ControlBytes {
		return fmt.Errorf("transport: control request of kind %q with %d bytes: the kind must have 1 to %d bytes, and the body at most %d",
			c.Kind, len(c.Body), wire.ControlKindMax, t.cfg.ControlBytes)
	}
	return nil
}

// Control makes a control call to whoever listens at an address, under the rules of
// ControlTo. If a peer is connected there, it is ControlTo.
func (t *Transport) Control(ctx context.Context, address, kind string, body []byte) ([]byte, error) {
	for _, p := range t.peers.Load().list {
		if !p.local && p.requests.connected.Load() && p.address() == address {
			return t.ControlTo(ctx, p.ID, kind, body)
		}
	}
	return t.Knock(ctx, address, kind, func(theirs wire.Hello) ([]byte, error) {
		if t.env.Screen == nil {
			return body, nil
		}
		return body, t.env.Screen(theirs)
	})
}

// Knock is Control with a body that is made for the one who answers, whose hello has its
// proven key and the channel's binding. If this node is no member there, the other one hears
// the call by Handler.Stranger.
func (t *Transport) Knock(ctx context.Context, address, kind string, body func(theirs wire.Hello) ([]byte, error)) ([]byte, error) {
	ctx, cancel := t.withDeadline(ctx)
	defer cancel()
	answer, err := t.knock(ctx, address, kind, body)
	if err != nil {
		return nil, fmt.Errorf("transport: control %s at %s: %w", kind, address, err)
	}
	return answer, nil
}

func (t *Transport) knock(ctx context.Context, address, kind string, body func(theirs wire.Hello) ([]byte, error)) ([]byte, error) {
	c, theirs, err := t.dial(ctx, address, wire.Once, ring.NodeID{})
	if errors.Is(err, errWrongPort) || isInvalidPort(err) {
		return nil, wire.Refuse(wire.KindWrongPort, "%v", err)
	}
	if err != nil {
		return nil, failure(ctx, err)
	}
	defer c.close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	t.meet(theirs)
	if theirs.Refused != nil {
		return nil, &RefusedError{theirs.Refused}
	}
	if err := t.env.Hello().SameCluster(theirs); err != nil {
		return nil, err
	}
	call := &wire.Call{Kind: kind}
	if call.Body, err = body(theirs); err != nil {
		return nil, err
	}
	if err := t.checkCall(call); err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	f := t.emptyFrame()
	f.Items = 1
	size := wire.CallSize(call)
	*f.Buf = wire.AppendCall(wire.AppendItem(*f.Buf, wire.KindCall, 0, budget(t.at(deadline)-f.Opened), size), call)
	if err := c.writeFrame(f); err != nil {
		return nil, failure(ctx, err)
	}
	answer, err := c.readCallAnswer()
	if err != nil {
		return nil, failure(ctx, err)
	}
	return answer, nil
}

// isInvalidPort reports whether a dial has failed because its port is out of range.
func isInvalidPort(err error) bool {
	invalid, ok := errors.AsType[*net.AddrError](err)
	return ok && invalid.Err == "invalid port" // net has no type for it
}

// readCallAnswer reads the only answer on a connection.
func (c *conn) readCallAnswer() ([]byte, error) {
	frame, err := c.readFrame(c.t.cfg.ControlBytes+frameSlack, c.t.answersRoom)
	if err != nil {
		return nil, err
	}
	defer c.t.answersRoom.give(len(*frame)) // the caller owns the answer: the frame does not go back to the pool
	_, items, err := wire.Decode(*frame, wire.Kind.IsAnswer, nil)
	switch {
	case err != nil:
		return nil, err
	case len(items) == 1 && items[0].Kind == wire.KindEnd:
		return nil, endedBy(items[0])
	case len(items) != 1 || items[0].Kind != wire.KindCallAnswer:
		return nil, errAnswerKind
	}
	return callAnswer(items[0].Payload)
}

// Probe asks whoever listens at an address for its hello, whose key is proven.
func (t *Transport) Probe(ctx context.Context, address string) (wire.Hello, error) {
	ctx, cancel := t.withDeadline(ctx)
	defer cancel()
	c, theirs, err := t.dial(ctx, address, wire.Greeting, ring.NodeID{})
	if err != nil {
		return theirs, fmt.Errorf("transport: handshake with %s: %w", address, failure(ctx, err))
	}
	c.close()
	t.meet(theirs)
	if theirs.Refused != nil {
		return theirs, fmt.Errorf("transport: handshake with %s: %w", address, &RefusedError{theirs.Refused})
	}
	return theirs, nil
}

// failure is the error of a request that got no answer because of err.
func failure(ctx context.Context, err error) error {
	if wire.RefusalKind(err) != "" {
		return err
	}
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return context.Canceled
	case ctx.Err() != nil:
		return wire.Verdict{Code: wire.Timeout, Detail: err.Error()}.Err()
	}
	return wire.Verdict{Code: wire.Unreachable, Detail: err.Error()}.Err()
}

// asControlError keeps a handler's *ControlError, and wraps any other error.
func asControlError(err error) *wire.ControlError {
	if err == nil {
		return nil
	}
	if typed, ok := errors.AsType[*wire.ControlError](err); ok {
		return typed
	}
	return &wire.ControlError{Kind: kindFailed, Text: err.Error()}
}

// withDeadline bounds a context that has no deadline.
func (t *Transport) withDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, callTimeout)
}
