package transport

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// compressingPair is a pair that compresses all but the responses to the control call "secret".
func (x *fixture) compressingPair() (a, b *node) {
	a, b = x.add(1), x.add(2)
	for _, n := range []*node{a, b} {
		n.env.Compresses = func(call string) bool { return call != "secret" }
		x.run(n)
	}
	a.SetPeers([]Peer{{id(2), address(2)}})
	b.SetPeers([]Peer{{id(1), address(1)}})
	synctest.Wait()
	return a, b
}

func TestCompressedAndPlainGroupsKeepTheirOrder(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.compressingPair()
		var held holder
		b.handler.apply = held.apply
		sink := newOutcomes(x.T)
		var sent []string
		for i, rows := range []int{1, 1000, 1, 1, 50_000, 1000, 1} {
			sent = append(sent, strings.Repeat(fmt.Sprint("row ", i), rows))
			a.Apply(id(2), group(sent[i]), in(time.Second), sink, uint32(i))
		}
		synctest.Wait()
		for i, s := range held.take() {
			if string(s.group.Entries) != sent[i] || s.group.Born != 5 || !s.deadline.Equal(in(time.Second)) {
				x.Errorf("group %d has %d bytes and the deadline %s", i, len(s.group.Entries), s.deadline)
			}
			s.done(wire.Verdict{})
		}
		sink.expect(len(sent), wire.OK, 0)
		bytes := a.value(x.T, "sent_bytes_total")
		if bytes > 2000 {
			x.Errorf("%.0f bytes were sent", bytes)
		}
		x.expectValue(b, "received_bytes_total", bytes)
	})
}

func TestOnlyResponsesWithRowsAreCompressed(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.compressingPair()
		rows := strings.Repeat("row ", 25_000)
		b.handler.control = func(context.Context, wire.Hello, string, []byte) ([]byte, error) { return []byte(rows), nil }
		b.handler.read = func(context.Context, ring.NodeID, *wire.ReadRequest) wire.ReadAnswer {
			return wire.ReadAnswer{Rows: []byte(rows)}
		}
		expect := func(what string, got []byte, err error, compressed int) {
			saved := int(b.value(x.T, "compression_saved_bytes_total"))
			if err != nil || string(got) != rows || (saved+1000)/len(rows) != compressed {
				x.Errorf("%s: %d bytes, %v; %d bytes are saved", what, len(got), err, saved)
			}
		}
		got, err := a.ControlTo(x.Context(), id(2), "secret", nil)
		expect("a secret", got, err, 0)
		got, err = a.ControlTo(x.Context(), id(2), "rows", nil)
		expect("a repair", got, err, 1)
		page, err := a.Read(x.Context(), id(2), new(wire.ReadRequest))
		expect("a read", page.Rows, err, 2)
	})
}

func compressedGroup(id uint32, size int) wire.Item {
	payload := compressGroup(new(compressor), *group(strings.Repeat("x", size)))
	return wire.Item{Kind: wire.KindApply | compressedFlag, ID: id, Arg: 1e6, Payload: payload}
}

func TestCompressedFrameWaitsForRoomForItsPlainSize(t *testing.T) {
	cluster(t, func(x *fixture) {
		x.cfg.AnswerBytes, x.cfg.ControlBytes = 1<<20, 1<<20
		x.cfg.LargeBytes = 3 << 20
		b := x.add(2)
		var held holder
		b.handler.apply = held.apply
		x.run(b)
		s := x.peer()
		defer s.Close()
		for i := range uint32(4) {
			s.say(frameOf(wire.Header{}, compressedGroup(i, 1<<20)))
		}
		for range 2 {
			synctest.Wait()
			taken := held.take()
			if len(taken) != 2 {
				x.Fatalf("%d groups of 1 MiB are in 3 MiB of room", len(taken))
			}
			taken[0].done(wire.Verdict{})
			taken[1].done(wire.Verdict{})
		}
	})
}

func TestWrongCompressedFramesAreRefused(t *testing.T) {
	cut := compressedGroup(1, 100<<10)
	cut.Payload = cut.Payload[:len(cut.Payload)-1]
	for text, items := range map[string][]wire.Item{
		"without compression, but the limit is": {compressedGroup(1, 1<<20)},
		"is damaged":                            {cut},
		"not valid in this direction":           {compressedGroup(1, 100<<10), compressedGroup(2, 100<<10)},
	} {
		cluster(t, func(x *fixture) {
			x.cfg.RequestBytes = 128 << 10
			b := x.add(2)
			b.handler.apply = func(served) { x.Errorf("%s: a group was applied", text) }
			x.run(b)
			s := x.peer()
			s.say(frameOf(wire.Header{}, items...))
			s.expectEnd(text)
			x.expectValue(b, "refused_frames_total", 1)
			if !b.requestsRoom.TryAcquire(int64(x.cfg.LargeBytes)) {
				x.Errorf("%s: the frame still has room", text)
			}
		})
	}
}
