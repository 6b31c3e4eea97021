package transport

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

var echoMethod = Method[string, string]{
	Kind: kindsMax - 1, Name: "echo", Writes: true,
	AppendRequest: func(b []byte, q *string) []byte { return append(b, *q...) },
	DecodeRequest: func(b []byte, q *string) error {
		*q = string(b)
		return nil
	},
	EncodeResponse: func(a string) []byte { return []byte(a) },
	DecodeResponse: func(b []byte) (string, error) { return string(b), nil },
}

func serveEcho(_ context.Context, _ ring.NodeID, q *string) (string, error) {
	switch *q {
	case "refuse":
		return "", wire.Verdict{Code: wire.StaleCatalog, Version: 7}.Err()
	case "fail":
		return "", errors.New("broken")
	case "sync":
		time.Sleep(time.Second)
	}
	return *q + "!", nil
}

// echoPair runs two nodes with echoMethod, and returns the first one and its stub.
func (x *fixture) echoPair() (a *node, echo func(to byte, q string, timeout time.Duration) (string, error)) {
	a, b := x.add(1), x.add(2)
	var call func(context.Context, ring.NodeID, *string) (string, error)
	a.register = func(t *Transport) { call = Register(t, echoMethod, serveEcho) }
	b.register = func(t *Transport) { Register(t, echoMethod, serveEcho) }
	b.handler.read = func(context.Context, ring.NodeID, *wire.ReadRequest) wire.ReadAnswer { return wire.ReadAnswer{} }
	x.run(a)
	x.run(b)
	a.SetPeers([]Peer{{id(2), address(2)}, {id(3), address(3)}})
	b.SetPeers([]Peer{{id(1), address(1)}})
	synctest.Wait()
	return a, func(to byte, q string, timeout time.Duration) (string, error) {
		return call(within(x.T, timeout), id(to), &q)
	}
}

func TestRegisteredMethod(t *testing.T) {
	cluster(t, func(x *fixture) {
		_, echo := x.echoPair()
		for _, to := range []byte{1, 2} {
			if got, err := echo(to, "hello", time.Second); got != "hello!" || err != nil {
				x.Errorf("node %d: %q, %v", to, got, err)
			}
			for request, want := range map[string]wire.Verdict{
				"refuse": {Code: wire.StaleCatalog, Version: 7},
				"fail":   {Code: wire.Failed, Detail: "broken"},
			} {
				_, err := echo(to, request, time.Second)
				if e, ok := errors.AsType[*wire.Error](err); !ok || e.Verdict != want || errors.Is(err, wire.ErrNotSent) {
					x.Errorf("node %d, %s: %v", to, request, err)
				}
			}
		}
		for _, to := range []byte{3, 4} { // not connected, and not a peer
			if _, err := echo(to, "hello", time.Second); !errors.Is(err, wire.ErrNotSent) || verdictOf(err).Code != wire.Unreachable {
				x.Errorf("node %d: %v", to, err)
			}
		}
		if _, err := echo(2, "sync", time.Millisecond); verdictOf(err).Code != wire.Timeout || errors.Is(err, wire.ErrNotSent) {
			x.Errorf("a request that was executed too late: %v", err)
		}
	})
}

// TestWritingMethodsShareASync: they all wait at once, and reads do not wait for them.
func TestWritingMethodsShareASync(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, echo := x.echoPair()
		var calls sync.WaitGroup
		for range 4 * x.cfg.Readers {
			calls.Go(func() {
				if _, err := echo(2, "sync", 1500*time.Millisecond); err != nil {
					x.Error(err)
				}
			})
		}
		synctest.Wait()
		if _, err := a.Read(within(x.T, 100*time.Millisecond), id(2), &wire.ReadRequest{}); err != nil {
			x.Error(err)
		}
		calls.Wait()
	})
}

// More calls wait in their handler than there are permits for reads, from a peer and from the node itself.
func TestQueuedRequestsDelayNoRead(t *testing.T) {
	queued, plain := echoMethod, echoMethod
	queued.Writes, queued.Queues = false, true
	plain.Writes, plain.Kind = false, echoMethod.Kind-1
	cluster(t, func(x *fixture) {
		a, b := x.add(1), x.add(2)
		var wait, read func(context.Context, ring.NodeID, *string) (string, error)
		a.register = func(t *Transport) { wait, read = Register(t, queued, serveEcho), Register(t, plain, serveEcho) }
		b.register = func(t *Transport) { Register(t, queued, serveEcho); Register(t, plain, serveEcho) }
		x.run(a)
		x.run(b)
		a.SetPeers([]Peer{{id(2), address(2)}})
		b.SetPeers([]Peer{{id(1), address(1)}})
		synctest.Wait()
		for _, to := range []byte{1, 2} {
			var calls sync.WaitGroup
			for range 2 * DefaultConfig().Readers {
				calls.Go(func() {
					if _, err := wait(within(x.T, time.Minute), id(to), new("sync")); err != nil {
						x.Errorf("node %d: %v", to, err)
					}
				})
			}
			time.Sleep(100 * time.Millisecond)
			if _, err := read(within(x.T, 500*time.Millisecond), id(to), new("hello")); err != nil {
				x.Errorf("a read on node %d: %v", to, err)
			}
			calls.Wait()
		}
	})
}
