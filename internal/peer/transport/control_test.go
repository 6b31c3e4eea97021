package transport

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/peer/wire"
)

func TestControl(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.pair()
		b.handler.control = func(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
			if d, ok := ctx.Deadline(); !ok || time.Until(d) > time.Second {
				x.Errorf("deadline %v", d)
			}
			switch kind {
			case "echo":
				return fmt.Appendf(nil, "%s %d %s", from.Node, from.Boot, body), nil
			case "typed":
				return nil, fmt.Errorf("wrapped: %w", &wire.ControlError{Kind: "closed", Text: "the layout is closed"})
			case "plain":
				return nil, errors.New("no idea")
			case "huge":
				return make([]byte, x.cfg.ControlBytes+1), nil
			}
			<-ctx.Done()
			return nil, ctx.Err()
		}
		call := func(kind string, body []byte) ([]byte, error) {
			return a.Control(within(x.T, time.Second), address(2), kind, body)
		}
		want := id(1).String() + " 1 body"
		if got, err := call("echo", []byte("body")); err != nil || string(got) != want {
			x.Errorf("%q, error %v", got, err)
		}
		if got, err := a.ControlTo(within(x.T, time.Second), id(2), "echo", []byte("body")); err != nil || string(got) != want {
			x.Errorf("%q, error %v", got, err)
		}
		large := strings.Repeat("x", 3<<20)
		if got, err := call("echo", []byte(large)); err != nil || len(got) < len(large) {
			x.Errorf("%d bytes, error %v", len(got), err)
		}
		for kind, want := range map[string]wire.ControlError{
			"typed": {Kind: "closed", Text: "the layout is closed"},
			"plain": {Kind: "failed", Text: "no idea"},
			"huge":  {Kind: "failed", Text: fmt.Sprintf("the response has %d bytes, but the limit is %d", x.cfg.ControlBytes+1, x.cfg.ControlBytes)},
		} {
			var got *wire.ControlError
			if _, err := call(kind, nil); !errors.As(err, &got) || *got != want {
				x.Errorf("%s: error %v", kind, err)
			}
		}
		began := time.Now()
		if _, err := call("hang", nil); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != time.Second {
			x.Errorf("error %v after %v", err, time.Since(began))
		}
		if _, err := call("", nil); err == nil {
			x.Error("a call without a kind was made")
		}
		if _, err := call("echo", make([]byte, x.cfg.ControlBytes+1)); err == nil {
			x.Error("a call over the bound was made")
		}
	})
}

func TestControlWithoutAnAnswer(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, _ := x.pair()
		code := func(err error) wire.Code {
			var e *wire.Error
			if !errors.As(err, &e) {
				x.Fatalf("error %v has no verdict", err)
			}
			return e.Verdict.Code
		}
		began := time.Now()
		_, err := a.Control(within(x.T, time.Minute), "10.0.0.8:7481", "echo", nil)
		if code(err) != wire.Unreachable || time.Since(began) > time.Second {
			x.Errorf("nobody there: %v after %v", err, time.Since(began))
		}
		_, err = a.ControlTo(within(x.T, time.Minute), id(8), "echo", nil)
		if code(err) != wire.Unreachable {
			x.Errorf("no peer: %v", err)
		}
		x.network.block()
		began = time.Now()
		_, err = a.Control(within(x.T, 3*time.Second), address(2), "echo", nil)
		if code(err) != wire.Timeout || time.Since(began) != 3*time.Second {
			x.Errorf("cut off: %v after %v", err, time.Since(began))
		}
	})
}

func TestControlChecksIdentity(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.add(1), x.add(2)
		calls := 0
		b.handler.control = func(context.Context, wire.Hello, string, []byte) ([]byte, error) {
			calls++
			return nil, nil
		}
		x.run(a)
		x.run(b)
		a.SetPeers([]Peer{{id(3), address(2)}}) // 3 is said to live where 2 does
		if _, err := a.ControlTo(within(x.T, time.Second), id(3), "prepare", nil); err == nil || !strings.Contains(err.Error(), "responds at "+address(2)) {
			x.Errorf("another node answered: %v", err)
		}
		a.says.Store(&wire.Hello{Key: publicKey(1), Cluster: uuid.UUID{8}})
		if _, err := a.Control(within(x.T, time.Second), address(2), "prepare", nil); err == nil || calls != 0 {
			x.Errorf("another cluster's call: error %v, handled %d times", err, calls)
		}
		h, err := a.Probe(within(x.T, time.Second), address(2))
		if err != nil || h.Node != id(2) || h.Key != publicKey(2) || h.Cluster != testCluster || h.Limits != x.cfg.limits(wire.Greeting) {
			x.Errorf("probe: %+v, error %v", h, err)
		}
	})
}

// TestOneCallMayTakeLong: that somebody works at a call of a node that is no peer is no
// silence.
func TestOneCallMayTakeLong(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.add(1), x.add(2)
		b.handler.control = func(ctx context.Context, _ wire.Hello, _ string, _ []byte) ([]byte, error) {
			select {
			case <-time.After(onceTimeout - time.Second):
				return []byte("done"), nil
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
		}
		x.run(a)
		x.run(b)
		if answer, err := a.Control(within(x.T, time.Minute), address(2), "join", nil); err != nil || string(answer) != "done" {
			x.Errorf("%q, error %v", answer, err)
		}
	})
}

// TestSlowFramesAreNoSilence: a large frame that comes in pieces keeps its connection.
func TestSlowFramesAreNoSilence(t *testing.T) {
	cluster(t, func(x *fixture) {
		b := x.add(2)
		b.handler.apply = new(holder).apply
		x.run(b)
		p := x.peer()
		frame := frameOf(wire.Header{}, wire.Item{Kind: wire.KindApply, ID: 1, Arg: 1e9, Payload: wire.AppendGroup(nil, group(strings.Repeat("x", 1<<20)))})
		for len(frame) > 0 { // for a minute
			part := frame[:min(len(frame), 1<<16)]
			frame = frame[len(part):]
			p.say(part)
			time.Sleep(4 * time.Second)
		}
		x.expectValue(b, "received_bytes_total", float64(1<<20+wire.HeaderSize+wire.ItemSize+21))
		p.Close()
	})
}

// TestCallsAreGivenUp: who works at a call hears that nobody waits for it any more, and the
// line goes on.
func TestCallsAreGivenUp(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.pair()
		var ended []time.Duration
		b.handler.control = func(ctx context.Context, _ wire.Hello, kind string, _ []byte) ([]byte, error) {
			if kind == "quick" {
				return []byte("done"), nil
			}
			began := time.Now()
			<-ctx.Done()
			ended = append(ended, time.Since(began))
			return nil, ctx.Err()
		}
		for range 3 {
			ctx, cancel := context.WithCancel(within(x.T, time.Hour))
			time.AfterFunc(time.Second, cancel)
			if _, err := a.ControlTo(ctx, id(2), "slow", nil); !errors.Is(err, context.Canceled) {
				x.Errorf("error %v", err)
			}
			synctest.Wait()
		}
		if len(ended) != 3 || ended[2] != time.Second {
			x.Errorf("work ended after %v", ended)
		}
		if answer, err := a.ControlTo(within(x.T, time.Second), id(2), "quick", nil); err != nil || string(answer) != "done" {
			x.Errorf("%q, error %v", answer, err)
		}
		if used, _ := a.peer(id(2)).calls.load(); used != 0 {
			x.Errorf("%d slots are in use for ever", used)
		}
	})
}

func TestControlCallsAreBounded(t *testing.T) {
	cluster(t, func(x *fixture) {
		x.cfg.ControlCalls = 2
		a, b := x.pair()
		b.handler.control = func(ctx context.Context, _ wire.Hello, _ string, _ []byte) ([]byte, error) {
			time.Sleep(time.Second)
			return nil, nil
		}
		failures := make(chan error, 3)
		for range 3 {
			go func() {
				_, err := a.ControlTo(within(x.T, time.Minute), id(2), "slow", nil)
				failures <- err
			}()
		}
		synctest.Wait()
		var e *wire.Error
		if err := <-failures; !errors.As(err, &e) || e.Verdict.Code != wire.Overloaded {
			x.Errorf("the third call: %v", err)
		}
		for range 2 {
			if err := <-failures; err != nil {
				x.Error(err)
			}
		}
	})
}
