package transport

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// frameOf builds a frame of items.
func frameOf(h wire.Header, items ...wire.Item) []byte {
	b := make([]byte, wire.HeaderSize)
	for _, it := range items {
		b = append(wire.AppendItem(b, it.Kind, it.ID, it.Arg, len(it.Payload)), it.Payload...)
	}
	h.Items = len(items)
	wire.PutHeader(b, h)
	return b
}

// end is one end of a channel that says what a test likes.
type end struct {
	x *fixture
	*Channel
}

// send sends a length and some bytes.
func (e end) send(b []byte) {
	e.x.Helper()
	if _, err := e.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...)); err != nil {
		e.x.Error(err)
	}
}

// receive returns what follows the next length.
func (e end) receive() ([]byte, error) {
	var length [wire.LengthSize]byte
	if _, err := io.ReadFull(e, length[:]); err != nil {
		return nil, err
	}
	b := make([]byte, binary.BigEndian.Uint32(length[:]))
	_, err := io.ReadFull(e, b)
	return b, err
}

// frame returns the items of the next frame that has some.
func (e end) frame(accept func(wire.Kind) bool) ([]wire.Item, error) {
	for {
		b, err := e.receive()
		if err != nil {
			return nil, err
		}
		b = append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...)
		if _, items, err := wire.Decode(b, accept, nil); err != nil || len(items) > 0 {
			return items, err
		}
	}
}

// say sends a frame.
func (e end) say(frame []byte) {
	if _, err := e.Write(frame); err != nil {
		e.x.Error(err)
	}
}

// helloOf is what node n says of itself; change may make it lie.
func helloOf(n byte, purpose wire.Purpose, change ...func(*wire.Hello)) []byte {
	h := wire.Hello{Cluster: testCluster, Node: id(n), Key: publicKey(n), Protocol: wire.Protocol, Purpose: purpose, Limits: DefaultConfig().limits(purpose)}
	for _, f := range change {
		f(&h)
	}
	b, _ := h.Encode()
	return b
}

// fakePeer is a node that answers by a test's script.
type fakePeer struct {
	x        *fixture
	listener net.Listener
	asked    chan wire.Item   // what a node asks
	answer   chan []wire.Item // what it is answered
	stopped  chan struct{}
}

func (x *fixture) fakePeer(n byte) *fakePeer {
	f := &fakePeer{
		x: x, listener: x.network.listen(address(n)),
		asked: make(chan wire.Item, 1<<16), answer: make(chan []wire.Item), stopped: make(chan struct{}),
	}
	go func() {
		for {
			c, err := f.listener.Accept()
			if err != nil {
				return
			}
			go f.serve(c, n)
		}
	}()
	return f
}

func (f *fakePeer) serve(under net.Conn, n byte) {
	defer under.Close()
	c, err := tlsOf(f.x, n).Accept(under)
	if err != nil {
		return
	}
	e := end{f.x, c}
	if _, err := e.receive(); err != nil {
		return
	}
	e.send(helloOf(n, wire.Requests))
	over := make(chan struct{})
	go func() {
		defer close(over)
		for {
			items, err := e.frame(wire.Kind.IsRequest)
			if err != nil {
				return
			}
			for _, it := range items {
				f.asked <- it
			}
		}
	}()
	for {
		select {
		case items := <-f.answer:
			e.say(frameOf(wire.Header{}, items...))
		case <-over:
			return
		case <-f.stopped:
			return
		}
	}
}

func (f *fakePeer) stop() {
	f.listener.Close()
	close(f.stopped)
}

func acks(ids ...uint32) wire.Item {
	it := wire.Item{Kind: wire.KindAcks, Arg: uint32(len(ids))}
	for _, id := range ids {
		it.Payload = append(it.Payload, byte(id>>24), byte(id>>16), byte(id>>8), byte(id))
	}
	return it
}

func verdict(id uint32, code wire.Code) wire.Item {
	return wire.Item{Kind: wire.KindVerdict, ID: id, Arg: uint32(code), Payload: make([]byte, 8)}
}

// with runs a node against a fake peer 2.
func (x *fixture) with(f func(a *node, p *fakePeer)) {
	a, p := x.add(1), x.fakePeer(2)
	x.run(a)
	a.SetPeers([]Peer{{id(2), address(2)}})
	synctest.Wait()
	x.expectConnected(a, 2, true)
	f(a, p)
	a.stop(x.T)
	p.stop()
	time.Sleep(time.Minute)
}

func TestAnswersInAnyOrderAndTwice(t *testing.T) {
	cluster(t, func(x *fixture) {
		x.with(func(a *node, p *fakePeer) {
			rng := rand.New(rand.NewPCG(1, 2))
			sink := newOutcomes(x.T)
			var past []uint32
			repeated := 0
			for range 20 {
				for i := range 100 {
					a.Apply(id(2), group("row"), in(time.Minute), sink, uint32(i))
				}
				var ids []uint32
				for range 100 {
					ids = append(ids, (<-p.asked).ID)
				}
				rng.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
				again := append(append([]uint32{}, ids[:30]...), past...)
				repeated += len(again)
				p.answer <- []wire.Item{acks(ids[:60]...), acks(again...)}
				for _, id := range ids[60:] {
					p.answer <- []wire.Item{verdict(id, wire.OK+1), verdict(id, wire.Failed), acks(id)}
					repeated += 2
				}
				synctest.Wait()
				if len(sink.heard) != 100 {
					x.Fatalf("%d of 100 have heard", len(sink.heard))
				}
				count := map[wire.Code]int{}
				for _, h := range sink.heard {
					count[h.verdict.Code]++
				}
				if count[wire.OK] != 60 || count[wire.StaleCatalog] != 40 {
					x.Fatalf("verdicts %v", count)
				}
				clear(sink.heard)
				past = ids // the slots are used again next; their ids must not be
			}
			x.expectValue(a, "unknown_answers_total", float64(repeated))
		})
	})
}

func TestBrokenAnswersEndTheStream(t *testing.T) {
	broken := map[string]wire.Item{
		"an answer of the wrong kind":  {Kind: wire.KindReadAnswer, Payload: make([]byte, 9)},
		"a code that cannot travel":    verdict(0, wire.Timeout),
		"OK as a verdict":              verdict(0, wire.OK),
		"a verdict that is cut short":  {Kind: wire.KindVerdict, Arg: uint32(wire.Failed)},
		"acks that are miscounted":     {Kind: wire.KindAcks, Arg: 2, Payload: make([]byte, 4)},
		"a request instead of answers": {Kind: wire.KindApply},
	}
	for name, it := range broken {
		t.Run(name, func(t *testing.T) {
			cluster(t, func(x *fixture) {
				x.with(func(a *node, p *fakePeer) {
					sink := newOutcomes(x.T)
					a.Apply(id(2), group("row"), in(time.Minute), sink, 1)
					if it.Kind != wire.KindAcks {
						it.ID = (<-p.asked).ID
					}
					p.answer <- []wire.Item{it}
					sink.expect(1, wire.Unreachable, 0)
					x.expectValue(a, "refused_frames_total", 1)
					time.Sleep(2 * backoffMax)
					x.expectConnected(a, 2, true) // it tries again
				})
			})
		})
	}
}

func TestABrokenReadAnswerFailsTheRead(t *testing.T) {
	cluster(t, func(x *fixture) {
		x.with(func(a *node, p *fakePeer) {
			go func() {
				it := <-p.asked
				p.answer <- []wire.Item{{Kind: wire.KindReadAnswer, ID: it.ID, Payload: []byte{0xff, 1, 2}}}
			}()
			if answer, err := a.Read(within(x.T, time.Second), id(2), new(wire.ReadRequest)); err == nil || answer.Verdict.Code != wire.Failed {
				x.Errorf("%+v, %v", answer, err)
			}
		})
	})
}

// caller connects to node 2 with the key of node n, and says hello unless that is nil.
func (x *fixture) caller(n byte, hello []byte) end {
	x.Helper()
	under, err := x.network.dial(context.Background(), address(2))
	if err != nil {
		x.Fatal(err)
	}
	c, err := tlsOf(x, n).Dial(under)
	if err != nil {
		x.Fatal(err)
	}
	e := end{x, c}
	if hello != nil {
		e.send(hello)
	}
	return e
}

// peer connects to node 2 as node 1 does for requests.
func (x *fixture) peer() end {
	x.Helper()
	e := x.caller(1, helloOf(1, wire.Requests))
	if h := e.hello(); h.Refused != nil {
		x.Fatal(h.Refused)
	}
	return e
}

// hello is what the other end says of itself.
func (e end) hello() wire.Hello {
	e.x.Helper()
	b, err := e.receive()
	if err != nil {
		e.x.Fatal(err)
	}
	h, err := wire.DecodeHello(b)
	if err != nil {
		e.x.Fatal(err)
	}
	return h
}

// expectRefused checks why a hello was refused, and closes.
func (e end) expectRefused(text string) {
	e.x.Helper()
	defer e.Close()
	h := e.hello()
	if h.Refused == nil || !strings.Contains(h.Refused.Text, text) {
		e.x.Errorf("refused: %v, want %q", h.Refused, text)
	}
	if _, err := e.receive(); err == nil {
		e.x.Errorf("after %q the connection goes on", text)
	}
}

// expectEnd reads until the connection ends, for a reason.
func (e end) expectEnd(text string) {
	e.x.Helper()
	defer e.Close()
	why := ""
	for {
		items, err := e.frame(wire.Kind.IsAnswer)
		if err != nil {
			break
		}
		if items[0].Kind == wire.KindEnd {
			why = string(items[0].Payload)
		}
	}
	if !strings.Contains(why, text) || why == "" {
		e.x.Errorf("the connection ended with %q, want %q", why, text)
	}
}

func TestBadHellosAreRefused(t *testing.T) {
	cluster(t, func(x *fixture) {
		b := x.add(2)
		x.run(b)
		good := helloOf(1, wire.Requests)
		for text, hello := range map[string][]byte{
			"cannot be read":             []byte("{nonsense"),
			"names no node":              []byte(`{"protocol":4}`),
			"protocol version":           []byte(`{"protocol":99}`),
			"invalid limits":             helloOf(1, wire.Requests, func(h *wire.Hello) { h.Limits = wire.Limits{} }),
			"the limit is 4096":          bytes.Repeat([]byte(" "), 5000),
			"belongs to cluster":         bytes.Replace(good, []byte(testCluster.String()), []byte(id(77).String()), 1),
			"claims a different key":     bytes.Replace(good, []byte(publicKey(1).String()), []byte(publicKey(3).String()), 1),
			"belongs to node":            bytes.Replace(good, []byte(id(1).String()), []byte(id(3).String()), 1),
			"is not at this address":     helloOf(1, wire.Calls, func(h *wire.Hello) { h.Wanted = id(3) }),
			"unknown connection purpose": helloOf(1, "tea"),
			"hello cannot be":            {0, 1, 2, 3},
			"hello cannot be rea":        {},
		} {
			x.caller(1, hello).expectRefused(text)
		}
		x.caller(2, helloOf(2, wire.Requests)).expectRefused("has this node's id")
		x.expectValue(b, "refused_hellos_total", 13)
		silent := x.caller(1, nil)
		began := time.Now()
		if _, err := silent.receive(); err == nil {
			x.Error("silence was answered")
		}
		if d := time.Since(began); d != greetTimeout {
			x.Errorf("silence was refused after %v", d)
		}
		silent.Close()
	})
}

func TestBadFramesEndTheStream(t *testing.T) {
	apply := func(id uint32) wire.Item {
		return wire.Item{Kind: wire.KindApply, ID: id, Arg: 1e6, Payload: wire.AppendGroup(nil, group("row"))}
	}
	cases := map[string]struct {
		frame []byte
		text  string
	}{
		"noise":             {[]byte("\x00\x00\x00\x2dno frame at all, but long enough to have a header"), "unknown format"},
		"empty":             {make([]byte, 4), "truncated"},
		"trailing junk":     {longer(frameOf(wire.Header{}, apply(1))), "after its last item"},
		"more than allowed": {[]byte{0xff, 0xff, 0xff, 0xff}, "the message is too large"},
		"a control call":    {frameOf(wire.Header{}, wire.Item{Kind: wire.KindCall, Arg: 1e6}), "not valid in this direction"},
		"an answer":         {frameOf(wire.Header{}, acks(1)), "not valid in this direction"},
		"a slot too high":   {frameOf(wire.Header{}, apply(8192)), "slot 8192 is out of range: there are 8192"},
		"a slot twice":      {frameOf(wire.Header{}, apply(1), apply(1<<16+1)), "slot 1 is in use"},
		"a group cut short": {frameOf(wire.Header{}, wire.Item{Kind: wire.KindApply, Arg: 1e6}), "layout"},
		"a read with leftovers": {frameOf(wire.Header{}, wire.Item{
			Kind: wire.KindRead, Arg: 1e6, Payload: append(wire.AppendReadRequest(nil, new(wire.ReadRequest)), 0),
		}), "layout"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			cluster(t, func(x *fixture) {
				b := x.add(2)
				b.handler.apply = new(holder).apply
				x.run(b)
				s := x.peer()
				s.say(c.frame)
				s.expectEnd(c.text)
				x.expectValue(b, "refused_frames_total", 1)
			})
		})
	}
}

func TestExpiredWorkIsDropped(t *testing.T) {
	cluster(t, func(x *fixture) {
		b := x.add(2)
		hold := new(holder)
		b.handler.apply = hold.apply
		x.run(b)
		s := x.peer()
		row := wire.AppendGroup(nil, group("row"))
		// The frame waited 3 ms at the sender: one budget is used up, one is not.
		s.say(frameOf(wire.Header{Queued: 3000},
			wire.Item{Kind: wire.KindApply, ID: 1, Arg: 3000, Payload: row},
			wire.Item{Kind: wire.KindApply, ID: 2, Arg: 5000, Payload: row}))
		items, err := s.frame(wire.Kind.IsAnswer)
		if err != nil || len(items) != 1 || items[0].ID != 1 || wire.Code(items[0].Arg) != wire.Expired {
			x.Errorf("answers %+v, error %v", items, err)
		}
		synctest.Wait() // the answer may overtake the second request
		held := hold.take()
		if len(held) != 1 || !held[0].deadline.Equal(held[0].at.Add(2*time.Millisecond)) {
			x.Errorf("the handler has %+v", held)
		}
		x.expectValue(b, "expired_requests_total", 1)
		s.Close()
	})
}

// longer is a frame with a byte too many, and the length that goes with it.
func longer(frame []byte) []byte {
	frame = append(frame, 0)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-wire.LengthSize))
	return frame
}

// TestGarbageConnections: what does not speak TLS is closed and counted, while the node
// serves its peers.
func TestGarbageConnections(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.pair()
		for _, garbage := range []string{"GET / HTTP/1.1\r\nHost: x\r\n\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", strings.Repeat("\xff", 300)} {
			c, err := x.network.dial(context.Background(), address(2))
			if err != nil {
				x.Fatal(err)
			}
			c.Write([]byte(garbage))
			if _, err := io.Copy(io.Discard, c); err != nil {
				x.Error(err)
			}
			c.Close()
		}
		x.expectValue(b, "refused_connections_total", 3)
		sink := newOutcomes(x.T)
		sink.began = time.Now()
		a.Apply(id(2), group("row"), in(time.Second), sink, 1)
		sink.expect(1, wire.OK, 0)
	})
}

// TestPinnedFramesAreBounded: a peer whose small requests each hold a large
// frame is refused before that fills the memory.
func TestPinnedFramesAreBounded(t *testing.T) {
	cluster(t, func(x *fixture) {
		b := x.add(2)
		hold := new(holder)
		b.handler.apply = func(s served) {
			if len(s.group.Entries) < 10 {
				hold.apply(s) // stays; the large one is answered at once
			} else {
				s.done(wire.Verdict{})
			}
		}
		x.run(b)
		s := x.peer()
		large := wire.AppendGroup(nil, group(strings.Repeat("x", 1<<20)))
		small := wire.AppendGroup(nil, group("row"))
		for i := range uint32(20) {
			s.say(frameOf(wire.Header{}, wire.Item{Kind: wire.KindApply, ID: 2 * i, Arg: 1e9, Payload: large},
				wire.Item{Kind: wire.KindApply, ID: 2*i + 1, Arg: 1e9, Payload: small}))
		}
		synctest.Wait()
		held := hold.take()
		if len(held) != 15 {
			x.Errorf("%d frames of 1 MiB are pinned, at most 16 MiB may be", len(held))
		} else {
			x.expectValue(b, "shed_requests_total", 10)
			for _, h := range held {
				h.done(wire.Verdict{})
			}
		}
		if n := held[0].sink.(*asker).pinned.Load(); n != 0 {
			x.Errorf("%d bytes stay pinned", n)
		}
		s.Close()
	})
}

// FuzzFrames feeds whatever comes to both ends of an asker's decoding.
func FuzzFrames(f *testing.F) {
	f.Add(frameOf(wire.Header{}, wire.Item{Kind: wire.KindApply, ID: 1, Arg: 1e6, Payload: wire.AppendGroup(nil, group("row"))}))
	f.Add(frameOf(wire.Header{Queued: 9}, wire.Item{Kind: wire.KindRead, ID: 2, Arg: 1e6, Payload: wire.AppendReadRequest(nil, new(wire.ReadRequest))}))
	f.Add(frameOf(wire.Header{}, acks(1<<16, 1<<16+1), verdict(1<<16+2, wire.Failed)))
	f.Add(frameOf(wire.Header{}, wire.Item{Kind: wire.KindReadAnswer, ID: 1 << 16, Payload: make([]byte, 9)}))
	x := &fixture{network: newNetwork(), cfg: DefaultConfig()}
	m := x.add(1)
	t, err := New(x.cfg, m.env)
	if err != nil {
		f.Fatal(err)
	}
	m.handler.read = func(context.Context, ring.NodeID, *wire.ReadRequest) wire.ReadAnswer { return wire.ReadAnswer{} }
	m.handler.list = func(context.Context, ring.NodeID, *wire.ListRequest) wire.ListAnswer { return wire.ListAnswer{} }
	m.handler.control = func(context.Context, wire.Hello, string, []byte) ([]byte, error) { return nil, nil }
	f.Fuzz(func(test *testing.T, b []byte) {
		c := t.newConn(context.Background(), &Channel{})
		s := t.newAsker(c, wire.Hello{Purpose: wire.Requests, Limits: t.cfg.limits(wire.Requests)})
		if h, items, err := wire.Decode(b, wire.Kind.IsRequest, nil); err == nil {
			own := bytes.Clone(b)
			fr := wire.NewReceived(&own, t.pool, &s.pinned, func(int) {})
			_ = s.dispatch(fr, h, items)
		}
		t.running.Wait()
		s.end()
		if s.queue.Bytes() != 0 {
			test.Fatal("a queue that ended holds bytes")
		}
		p := newPeer(t, Peer{ID: id(2)}).requests
		p.admitted(s.from)
		sink := newOutcomes(test)
		for i := range 3 {
			p.enter(wire.KindApply, 3, in(time.Minute), caller{sink: sink, tag: uint32(i)}, func(b []byte) []byte { return append(b, 1, 2, 3) })
		}
		d := answerDecoder{line: p}
		_ = d.handle(b)
		p.disconnected(errAnswerKind)
		if len(sink.heard) != 3 {
			test.Fatalf("%d of 3 have heard", len(sink.heard))
		}
	})
}
