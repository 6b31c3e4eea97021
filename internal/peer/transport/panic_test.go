package transport

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

func panicIf(panics bool) {
	if panics {
		panic("planted")
	}
}

// TestAPanicInAHandlerFailsItsRequest, more often than there are readers: none of them is lost.
func TestAPanicInAHandlerFailsItsRequest(t *testing.T) {
	cluster(t, func(x *fixture) {
		method := echoMethod
		method.Writes = false
		method.DecodeRequest = func(b []byte, q *string) error {
			panicIf(string(b) == "in the decoder")
			return echoMethod.DecodeRequest(b, q)
		}
		serve := func(_ context.Context, _ ring.NodeID, q *string) (string, error) {
			panicIf(*q == "in the handler")
			return *q, nil
		}
		a, b := x.add(1), x.add(2)
		var echo func(context.Context, ring.NodeID, *string) (string, error)
		a.register = func(t *Transport) { echo = Register(t, method, serve) }
		b.register = func(t *Transport) { Register(t, method, serve) }
		b.handler.control = func(_ context.Context, _ wire.Hello, _ string, body []byte) ([]byte, error) {
			panicIf(string(body) == "in the handler")
			return body, nil
		}
		call := func(to byte) func(context.Context, string) error {
			return func(ctx context.Context, q string) error {
				_, err := echo(ctx, id(to), &q)
				return err
			}
		}
		control := func(ctx context.Context, q string) error {
			_, err := a.ControlTo(ctx, id(2), "echo", []byte(q))
			return err
		}
		knock := func(ctx context.Context, q string) error {
			_, err := a.Knock(ctx, address(2), "echo", func(wire.Hello) ([]byte, error) { return []byte(q), nil })
			return err
		}
		many := max(x.cfg.Readers, x.cfg.ControlCalls) + 1
		a.env.Panics = kit.Guard(x, panics.Replica, many)
		b.env.Panics = kit.Guard(x, panics.Replica, 3*many+1)
		x.run(a)
		x.run(b)
		a.SetPeers([]Peer{{id(2), address(2)}})
		b.SetPeers([]Peer{{id(1), address(1)}})
		synctest.Wait()

		for name, test := range map[string]struct {
			send    func(context.Context, string) error
			request string
			times   int
		}{
			"a local call":  {call(1), "in the handler", many},
			"a remote call": {call(2), "in the handler", many},
			"its decoder":   {call(2), "in the decoder", many},
			"control":       {control, "in the handler", many},
			"by address":    {knock, "in the handler", 1},
		} {
			for range test.times {
				if err := test.send(within(x.T, time.Second), test.request); err == nil || !strings.Contains(err.Error(), panics.ErrRecovered.Error()) {
					x.Fatalf("%s: %v", name, err)
				}
			}
			if err := test.send(within(x.T, time.Second), "hello"); err != nil {
				x.Errorf("after %s: %v", name, err)
			}
		}
	})
}
