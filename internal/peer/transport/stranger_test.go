package transport

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// call is a frame with one control call.
func callFrame(kind string, body []byte) []byte {
	c := wire.Call{Kind: kind, Body: body}
	return frameOf(wire.Header{}, wire.Item{Kind: wire.KindCall, Arg: 1e6, Payload: wire.AppendCall(nil, &c)})
}

// TestAttacksFromTheNetwork: what anybody who reached the port could once do to a node.
// Whoever has no member's key is no member, whatever he says; neither is a member with
// another one's name, nor one that was removed.
func TestAttacksFromTheNetwork(t *testing.T) {
	cluster(t, func(x *fixture) {
		victim := x.add(2)
		victim.hello.Boot, victim.hello.Store, victim.hello.Addresses.Internode = 7, uuid.UUID{7}, address(2)
		var removed atomic.Bool
		victim.env.Member = func(key ring.Key) (ring.NodeID, bool) {
			node, ok := memberOf(key)
			return node, ok && !(removed.Load() && node == id(4))
		}
		var vouched []wire.Hello // whose start numbers the node would remember
		victim.env.Admit = func(h wire.Hello) error {
			if node, ok := victim.env.Member(h.Key); !ok || node != h.Node {
				return wire.Refuse("gone", "node %s was removed by version 12", h.Node)
			}
			vouched = append(vouched, h)
			return nil
		}
		heard := 0
		victim.handler.control = func(_ context.Context, from wire.Hello, kind string, _ []byte) ([]byte, error) {
			heard++
			x.Errorf("%s of %s is served", kind, from.Node)
			return nil, nil
		}
		x.run(victim)
		victim.SetPeers([]Peer{{id(1), "10.0.0.8:7481"}, {id(4), "10.0.0.9:7481"}})
		removed.Store(true)

		const stranger = 100
		for name, attacker := range map[string]struct {
			key, as byte
			refused string // as a peer
		}{
			"a stranger":                      {stranger, stranger, "was removed"},
			"a stranger with a member's name": {stranger, 1, "was removed"},
			"a member with another's name":    {3, 1, "belongs to node"},
			"a removed member":                {4, 4, "was removed by version 12"},
		} {
			hello := func(purpose wire.Purpose) []byte {
				return helloOf(attacker.key, purpose, func(h *wire.Hello) {
					h.Node, h.Boot, h.Version = id(attacker.as), 1001, 99 // outcast
					h.Addresses.Internode = "10.0.0.66:1"                 // lure
				})
			}
			for _, purpose := range []wire.Purpose{wire.Requests, wire.Calls} {
				x.caller(attacker.key, hello(purpose)).expectRefused(attacker.refused)
			}
			for _, kind := range []string{"catalog.pull", "catalog.learn"} { // steal, end
				e := x.caller(attacker.key, hello(wire.Once))
				h := e.hello()
				if h.Boot != 0 || h.Store != (uuid.UUID{}) || h.Addresses != (ring.Addresses{}) {
					x.Errorf("%s learns what this node is known by: %+v", name, h)
				}
				if h.Refused == nil {
					e.say(callFrame(kind, []byte("{}")))
					items, err := e.frame(wire.Kind.IsAnswer)
					if err != nil || len(items) != 1 {
						x.Fatalf("%s: %v, error %v", name, items, err)
					}
					if body, failure, err := wire.DecodeCallAnswer(items[0].Payload); failure == nil || failure.Kind != "stranger" {
						x.Errorf("%s, %s: answer %q, %v, %v", name, kind, body, failure, err)
					}
				}
				e.Close()
			}
		}
		synctest.Wait()
		if len(vouched) > 0 || heard > 0 {
			x.Errorf("believed: %+v", vouched)
		}
		for n, at := range map[byte]string{1: "10.0.0.8:7481", 4: "10.0.0.9:7481"} {
			if got := victim.Where(Peer{ID: id(n)}); got != at {
				x.Errorf("node %d is looked for at %s", n, got)
			}
		}
	})
}

// TestStrangersSayLittle: one call of 16 KiB, in seconds, and what it proves is bound to the
// channel.
func TestStrangersSayLittle(t *testing.T) {
	cluster(t, func(x *fixture) {
		b := x.add(2)
		b.handler.stranger = func(_ context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
			if from.Key != publicKey(100) || kind != "join" || !bytes.Equal(from.Binding[:], body[:32]) {
				x.Errorf("%s of %+v: %x", kind, from, body)
			}
			return bytes.Repeat([]byte("x"), 1<<20), nil // what a stranger is told may be long
		}
		x.run(b)
		a := x.add(1)
		a.env.Handshake, a.hello.Key, a.hello.Cluster = tlsOf(x, 100), publicKey(100), uuid.UUID{}
		x.run(a)
		join := func(size int) error {
			answer, err := a.Knock(within(x.T, time.Minute), address(2), "join", func(theirs wire.Hello) ([]byte, error) {
				if theirs.Key != publicKey(2) {
					x.Errorf("%+v answers", theirs)
				}
				return append(theirs.Binding[:], make([]byte, size)...), nil
			})
			if err == nil && len(answer) != 1<<20 {
				x.Errorf("%d bytes", len(answer))
			}
			return err
		}
		if err := join(15 << 10); err != nil {
			x.Error(err)
		}
		if err := join(16 << 10); err == nil {
			x.Error("a stranger says more than 16 KiB")
		}
		if _, err := a.Knock(within(x.T, time.Minute), address(2), "join", func(wire.Hello) ([]byte, error) { return nil, io.ErrShortBuffer }); !errors.Is(err, io.ErrShortBuffer) {
			x.Errorf("error %v", err)
		}
		slow := x.caller(100, helloOf(100, wire.Once))
		slow.hello()
		began := time.Now()
		if _, err := io.Copy(io.Discard, slow); err != nil || time.Since(began) > greetTimeout {
			x.Errorf("ended after %v: %v", time.Since(began), err)
		}
	})
}

// TestFloodsKeepNobodyOut: connections that never say who they are lose their places to
// those of others.
func TestFloodsKeepNobodyOut(t *testing.T) {
	cluster(t, func(x *fixture) {
		x.cfg.Arriving, x.cfg.Strangers = 8, 4
		b := x.add(2)
		x.run(b)
		flood := func(n int) {
			for range n {
				c, err := x.network.dial(context.Background(), address(2))
				if err != nil {
					x.Fatal(err)
				}
				x.Cleanup(func() { c.Close() })
			}
		}
		flood(100)
		for range 20 {
			x.caller(100, nil) // strangers that show a key, and then nothing
		}
		synctest.Wait()
		if n := b.arriving.Len() + b.strangers.Len(); n > 12 {
			x.Errorf("%d connections wait", n)
		}
		a := x.add(1)
		x.run(a)
		a.SetPeers([]Peer{{id(2), address(2)}})
		flood(5)
		time.Sleep(backoffMin)
		x.expectConnected(a, 2, true)
		flood(100)
		time.Sleep(time.Minute)
		synctest.Wait()
		x.expectConnected(a, 2, true)
		if n := b.arriving.Len() + b.strangers.Len(); n != 0 {
			x.Errorf("%d places are taken for ever", n)
		}
	})
}

// TestMemoryOfStrangers: connections that promise 8 MiB each and send all but a byte once
// made a node hold 837 MB. Now the promise ends them.
func TestMemoryOfStrangers(t *testing.T) {
	cluster(t, func(x *fixture) {
		b := x.add(2)
		b.env.Logger = slog.New(slog.DiscardHandler)
		x.run(b)
		heap := func() uint64 {
			runtime.GC()
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			return m.HeapAlloc
		}
		before := heap()
		promise := binary.BigEndian.AppendUint32(nil, 8<<20)
		for i := range 96 {
			purpose, key := wire.Purpose(""), byte(100)
			if i%3 == 1 {
				purpose = wire.Once
			}
			e := x.caller(key, nil)
			if purpose != "" {
				e.send(helloOf(key, purpose))
				e.hello()
			}
			if _, err := e.Write(promise); err != nil {
				continue
			}
			_, _ = e.Write(make([]byte, 1<<20)) // the rest would only fill the test's own network
			e.Close()
		}
		synctest.Wait()
		if after := heap(); after > before+32<<20 {
			x.Errorf("the node holds %d MiB", (after-before)>>20)
		}
	})
}
