package transport

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// TestOneMemberLeavesRoomForOthers: it begins large calls and never ends them. The large
// writes of others go on.
func TestOneMemberLeavesRoomForOthers(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, _ := x.pair()
		promise := binary.BigEndian.AppendUint32(nil, uint32(x.cfg.ControlBytes))
		for range 8 {
			e := x.caller(3, helloOf(3, wire.Once))
			e.hello()
			e.say(promise)
			defer e.Close()
		}
		synctest.Wait()
		sink := newOutcomes(x.T)
		a.Apply(id(2), group(strings.Repeat("x", 1<<20)), in(time.Second), sink, 1)
		sink.expect(1, wire.OK, 0)
	})
}

// TestWhoDoesNotReadIsNotServed: a member asks on and on, and reads no answer.
func TestWhoDoesNotReadIsNotServed(t *testing.T) {
	cluster(t, func(x *fixture) {
		b := x.add(2)
		x.run(b)
		s := x.peer()
		defer s.Close()
		late := make([]wire.Item, x.cfg.Slots)
		for i := range late {
			late[i] = wire.Item{Kind: wire.KindApply, ID: uint32(i), Arg: 1, Payload: wire.AppendGroup(nil, group(""))}
		}
		frame := frameOf(wire.Header{Queued: 9}, late...) // the time for all of it is over
		go func() {
			for range 50 {
				if _, err := s.Write(frame); err != nil {
					return
				}
			}
		}()
		time.Sleep(time.Second)
		x.expectValue(b, "refused_frames_total", 1)
	})
}

// TestAnswersWaitForWhoReads: a member asks for much and fetches none of it. What is
// answered is bounded by what is fetched, not by what was asked.
func TestAnswersWaitForWhoReads(t *testing.T) {
	cluster(t, func(x *fixture) {
		x.cfg.AnswerBytes, x.cfg.Readers = 1<<20, 4
		b := x.add(2)
		var answered atomic.Int64
		b.handler.read = func(context.Context, ring.NodeID, *wire.ReadRequest) wire.ReadAnswer {
			time.Sleep(time.Millisecond) // the requests come at once
			answered.Add(1)
			return wire.ReadAnswer{Rows: make([]byte, 1<<19)}
		}
		x.run(b)
		s := x.peer()
		defer s.Close()
		var reads []wire.Item
		for i := range uint32(200) {
			reads = append(reads, wire.Item{Kind: wire.KindRead, ID: i, Arg: 1e9, Payload: wire.AppendReadRequest(nil, new(wire.ReadRequest))})
		}
		s.say(frameOf(wire.Header{}, reads...))
		time.Sleep(time.Second)
		if n := answered.Load(); n > 20 {
			x.Errorf("%d answers of 512 KiB wait to be fetched", n)
		}
	})
}

// TestHandshakesAreSmall: nobody's certificate is read that is larger than a node's could be.
func TestHandshakesAreSmall(t *testing.T) {
	config := tlsOf(t, 100).config.Clone()
	one := config.Certificates[0]
	for range 800 { // 200 KiB
		one.Certificate = append(one.Certificate, one.Certificate[0])
	}
	config.Certificates = []tls.Certificate{one}
	stranger, under := net.Pipe()
	defer under.Close()
	go func() {
		defer stranger.Close()
		_ = tls.Client(stranger, config).Handshake()
	}()
	if _, err := tlsOf(t, 2).Accept(under); err == nil || !strings.Contains(err.Error(), "handshake") {
		t.Errorf("a stranger's 800 certificates are read: %v", err)
	}
}

// TestNoAnswerAfterRemoval: a member is removed while its one-time call is worked at.
func TestNoAnswerAfterRemoval(t *testing.T) {
	cluster(t, func(x *fixture) {
		b := x.add(2)
		var removed atomic.Bool
		b.env.Member = func(key ring.Key) (ring.NodeID, bool) {
			node, ok := memberOf(key)
			return node, ok && !removed.Load()
		}
		b.handler.control = func(context.Context, wire.Hello, string, []byte) ([]byte, error) {
			removed.Store(true)
			return []byte("secret"), nil
		}
		x.run(b)
		e := x.caller(3, helloOf(3, wire.Once))
		defer e.Close()
		e.hello()
		e.say(callFrame("pull", nil))
		items, err := e.frame(wire.Kind.IsAnswer)
		if err != nil || len(items) != 1 {
			x.Fatalf("%v, error %v", items, err)
		}
		if body, failure, _ := wire.DecodeCallAnswer(items[0].Payload); len(body) > 0 || failure == nil {
			x.Errorf("it is told %q", body)
		}
	})
}
