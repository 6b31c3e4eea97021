package transport

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// registerReads registers the methods that Env.Handler serves.
func (t *Transport) registerReads() {
	t.read = register(t, Method[wire.ReadRequest, wire.ReadAnswer]{
		Kind: wire.KindRead, Name: "read",
		RequestSize: wire.ReadRequestSize, AppendRequest: wire.AppendReadRequest, DecodeRequest: wire.DecodeReadRequest,
		EncodeResponse: func(a wire.ReadAnswer) []byte {
			return wire.AppendReadAnswer(make([]byte, 0, 64+len(a.Head)+len(a.Rows)), &a)
		},
		DecodeResponse: func(b []byte) (a wire.ReadAnswer, err error) {
			err = wire.DecodeReadAnswer(b, &a)
			return a, err
		},
	}, func(ctx context.Context, from ring.NodeID, r *wire.ReadRequest) (wire.ReadAnswer, error) {
		a := t.env.Handler.Read(ctx, from, r)
		return a, a.Verdict.Err()
	})
	t.list = Register(t, Method[wire.ListRequest, wire.ListAnswer]{
		Kind: wire.KindList, Name: "list",
		RequestSize: wire.ListRequestSize, AppendRequest: wire.AppendListRequest, DecodeRequest: wire.DecodeListRequest,
		EncodeResponse: func(a wire.ListAnswer) []byte {
			return wire.AppendListAnswer(make([]byte, 0, 256+len(a.Names)+len(a.Through)), &a)
		},
		DecodeResponse: func(b []byte) (a wire.ListAnswer, err error) {
			err = wire.DecodeListAnswer(b, &a)
			return a, err
		},
	}, func(ctx context.Context, from ring.NodeID, r *wire.ListRequest) (wire.ListAnswer, error) {
		a := t.env.Handler.List(ctx, from, r)
		return a, a.Verdict.Err()
	})
	t.scan = Register(t, Method[wire.ScanRequest, wire.ScanAnswer]{
		Kind: wire.KindScan, Name: "scan",
		AppendRequest: wire.AppendScanRequest, DecodeRequest: wire.DecodeScanRequest,
		EncodeResponse: func(a wire.ScanAnswer) []byte {
			return wire.AppendScanAnswer(make([]byte, 0, wire.ScanAnswerRoom(&a)), &a)
		},
		DecodeResponse: func(b []byte) (a wire.ScanAnswer, err error) {
			err = wire.DecodeScanAnswer(b, &a)
			return a, err
		},
	}, func(ctx context.Context, from ring.NodeID, r *wire.ScanRequest) (wire.ScanAnswer, error) {
		a := t.env.Handler.Scan(ctx, from, r)
		return a, a.Verdict.Err()
	})
}

// Read asks a node for a slice of one partition, under the rules of Register. The error is nil
// exactly if the response's verdict is OK. The response's slices belong to the caller.
func (t *Transport) Read(ctx context.Context, to ring.NodeID, r *wire.ReadRequest) (wire.ReadAnswer, error) {
	a, err := t.read.call(ctx, to, r)
	a.Verdict = verdictOf(err)
	return a, err
}

// StartRead is Read for another node, and does not block. It calls done once, unless abandon comes first.
// done may run before StartRead returns, or on a connection's receiver, and must not block.
func (t *Transport) StartRead(to ring.NodeID, r *wire.ReadRequest, deadline time.Time, done func(wire.ReadAnswer, error)) (abandon func()) {
	return t.read.start(to, r, deadline, done)
}

// List asks a node for names of partitions, under the rules of Read.
func (t *Transport) List(ctx context.Context, to ring.NodeID, r *wire.ListRequest) (wire.ListAnswer, error) {
	a, err := t.list(ctx, to, r)
	a.Verdict = verdictOf(err)
	return a, err
}

// Scan asks a node for rows of many partitions, under the rules of Read.
func (t *Transport) Scan(ctx context.Context, to ring.NodeID, r *wire.ScanRequest) (wire.ScanAnswer, error) {
	a, err := t.scan(ctx, to, r)
	a.Verdict = verdictOf(err)
	return a, err
}

// Changes asks a node for what was written in a slice of time, under the rules of Read. It is a
// control call, also to this node itself: answers may be large, and must not hold up writes.
func (t *Transport) Changes(ctx context.Context, to ring.NodeID, q *wire.ChangesRequest) (a wire.ChangesAnswer, err error) {
	body := wire.AppendChangesRequest(nil, q)
	if to == t.env.Self {
		body, err = t.env.Handler.Control(ctx, t.env.Hello(), wire.ChangesKind, body)
	} else {
		body, err = t.ControlTo(ctx, to, wire.ChangesKind, body)
	}
	if err == nil {
		err = wire.DecodeChangesAnswer(body, &a)
	}
	if err != nil {
		return wire.ChangesAnswer{}, err
	}
	return a, a.Verdict.Err()
}
