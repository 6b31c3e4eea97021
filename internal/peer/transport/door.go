package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
)

// Why a connection was closed before a hello was heard on it, or that accepting failed;
// labels of a metric.
const (
	refusedFull      = "full"      // others came, and it had been there longest
	refusedHandshake = "handshake" // it speaks something else, shows no key, or takes too long
	refusedHello     = "hello"
	refusedAccept    = "accept" // the listener failed for a moment
)

// accept welcomes connections until the listener is closed. Errors that pass, such as a
// lack of file descriptors, are waited out.
func (t *Transport) accept(ctx context.Context) error {
	failures := 0
	for {
		c, err := t.env.Listener.Accept()
		switch {
		case err == nil:
			failures = 0
			v := t.desk.visit(c)
			place := t.arriving.Enter(v)
			t.accepted.Go(func() { t.welcome(ctx, v, place) })
		case errors.Is(err, net.ErrClosed) || errors.Is(err, io.EOF):
			return err
		default:
			t.refusedConnection(t.env.Listener.Addr(), refusedAccept, err)
			pause := conc.Backoff(5*time.Millisecond, time.Second, failures)
			failures++
			select {
			case <-time.After(pause):
			case <-t.stopping:
				return err
			}
		}
	}
}

// refusedConnection counts and tells which connections were not let in.
func (t *Transport) refusedConnection(remote net.Addr, reason string, err error) {
	t.metrics.refusedConnections.WithLabelValues(reason).Inc()
	level := slog.LevelWarn
	if hungUp(err) || t.isStopping() {
		level = slog.LevelDebug
	}
	t.env.Logger.Log(context.Background(), level, "internode connection refused", "reason", reason, "remote", remote, "error", err)
}

// welcome finds out who has connected, and serves that node. Until then, and for as long as
// it is no member, the connection has a place that others may take.
func (t *Transport) welcome(ctx context.Context, under *visitor, place *bounds.Guest) {
	defer under.Close()
	defer place.Leave()
	if err := under.SetDeadline(time.Now().Add(greetTimeout)); err != nil {
		return // it is gone already
	}
	channel, err := t.env.Handshake.Accept(under)
	under.finish()
	if err != nil {
		t.refusedConnection(under.RemoteAddr(), refusedHandshake, err)
		return
	}
	c := t.newConn(ctx, channel)
	defer c.close()
	round := t.askers.round()
	_, member := t.env.Member(c.Key)
	if !member {
		place.Leave()
		defer t.strangers.Enter(under).Leave()
	}
	theirs, err := t.answerHello(c, member)
	if err != nil {
		return
	}
	switch theirs.Purpose {
	case wire.Greeting:
		c.linger()
	case wire.Once:
		t.serveOnce(c, theirs, member)
	default:
		place.Leave()
		t.serveLine(c, theirs, round)
	}
}

// answerHello reads who has connected, and says who this node is, and whether it lets the
// other one in.
func (t *Transport) answerHello(c *conn, member bool) (wire.Hello, error) {
	theirs, err := c.readHello()
	if err != nil && wire.RefusalKind(err) == "" { // nobody is there any more, or too slow
		t.refusedConnection(c.RemoteAddr(), refusedHello, err)
		return theirs, err
	}
	if err == nil {
		err = t.judge(theirs, member)
	}
	ours := t.ownHello(theirs.Purpose)
	known := member && t.isMember(theirs)
	if !known {
		ours = ours.ToStrangers()
		ours.Limits.RequestBytes = uint32(strangerBytes)
	}
	if err != nil {
		t.metrics.refusedHellos.WithLabelValues("listener").Inc()
		from := "unauthenticated peer" // who could take a new name each time, and so fill the log
		if known {
			from = theirs.Node.String()
		}
		t.env.Logger.Log(c.ctx, t.refusalLevel(err), "peer refused", "from", from, "node", theirs.Node, "remote", c.RemoteAddr(), "for", theirs.Purpose, "error", err)
		refused := *asControlError(err)
		refused.Text = refused.Text[:min(len(refused.Text), wire.DetailMax)]
		ours.Refused = &refused
	}
	if failed := c.writeHello(ours); failed != nil {
		return theirs, failed
	}
	if err != nil {
		c.linger()
	}
	return theirs, err
}

// judge decides whether a node is let in for what it has come for.
func (t *Transport) judge(theirs wire.Hello, member bool) error {
	if member && !t.isMember(theirs) {
		holder, _ := t.env.Member(theirs.Key)
		return fmt.Errorf("its key belongs to node %s, not to node %s", holder, theirs.Node)
	}
	if member {
		t.meet(theirs)
	}
	switch {
	case t.isStopping():
		return errStopping
	case theirs.Wanted != t.env.Self && theirs.Wanted != (ring.NodeID{}):
		return fmt.Errorf("node %s %w", theirs.Wanted, errNotHere)
	}
	switch purpose := theirs.Purpose; {
	case purpose == wire.Greeting:
		return nil
	case purpose == wire.Once:
		return t.env.Hello().SameCluster(theirs)
	case purpose == wire.Calls || carriesData(purpose):
		if t.env.Unavailable != nil {
			if err := t.env.Unavailable(); err != nil {
				return err
			}
		}
		if err := t.admit(theirs); err != nil || member {
			return err
		}
		return fmt.Errorf("node %s: %w", theirs.Node, errJustJoined)
	}
	return fmt.Errorf("unknown connection purpose %q", theirs.Purpose)
}

// serveLine answers a peer's requests until the connection ends.
func (t *Transport) serveLine(c *conn, theirs wire.Hello, round int) {
	if err := c.SetDeadline(time.Time{}); err != nil {
		return
	}
	t.askers.enter(theirs, c, round)
	defer t.askers.leave(theirs, c)
	t.heard(theirs.Node, theirs.Addresses.Internode, theirs.Boot)
	if p := t.peer(theirs.Node); p != nil {
		conc.Signal(p.back)
	}
	t.seen(theirs.Node, theirs.Version)
	t.conns.add(c)
	t.newAsker(c, theirs).serve()
}

// serveOnce answers a single control call. A stranger has to make it within the time for
// greetings, and may say little.
func (t *Transport) serveOnce(c *conn, from wire.Hello, member bool) {
	limit := strangerBytes
	if member {
		limit = t.cfg.ControlBytes + frameSlack
		_ = c.SetDeadline(time.Now().Add(callTimeout))
	}
	frame, err := c.readFrame(limit, t.onceRoom)
	if err != nil {
		t.refusedConnection(c.RemoteAddr(), refusedHello, err)
		return
	}
	if member && !t.isMember(from) { // it was when it came
		c.end(errNoPeer)
		c.linger()
		return
	}
	defer t.onceRoom.give(len(*frame)) // the handler may keep the body: the frame does not go back to the pool
	call, budget, err := onlyCall(*frame)
	if err != nil {
		t.metrics.refusedFrames.Inc()
		c.end(fmt.Errorf("frame refused: %w", err))
		c.linger()
		return
	}
	budget = min(budget, onceTimeout)
	_ = c.SetDeadline(time.Now().Add(budget + farewellTimeout))
	ctx, cancel := context.WithTimeout(c.ctx, budget)
	defer cancel()
	t.running.Go(func() { // until the connection is closed, at the latest by us
		_, _ = c.in.ReadByte()
		cancel()
	})
	handle := t.env.Handler.Stranger
	if member {
		handle = t.env.Handler.Control
	}
	var answer []byte
	err = t.env.Panics.Do(panics.Replica, func() (err error) {
		answer, err = handle(ctx, from, call.Kind, call.Body)
		return err
	})
	if member && !t.isMember(from) { // not any more
		answer, err = nil, errNoPeer
	}
	payload := t.encodeAnswer(answer, err)
	f := t.emptyFrame()
	f.Items = 1
	*f.Buf = append(wire.AppendItem(*f.Buf, wire.KindCallAnswer, 0, 0, len(payload)), payload...)
	if c.writeFrame(f) == nil {
		<-ctx.Done() // when the answer was read, or too late
	}
}

// onlyCall is the control call that is alone in a frame, and the time that is left for it.
func onlyCall(frame []byte) (call wire.Call, budget time.Duration, err error) {
	h, items, err := wire.Decode(frame, func(k wire.Kind) bool { return k == wire.KindCall }, nil)
	if err != nil {
		return call, 0, err
	}
	if len(items) != 1 {
		return call, 0, fmt.Errorf("it has %d control requests instead of one", len(items))
	}
	err = wire.DecodeCall(items[0].Payload, &call)
	return call, time.Duration(int64(items[0].Arg)-int64(h.Queued)) * time.Microsecond, err
}
