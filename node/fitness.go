package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/internal/copyguard"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/transport"
	"github.com/dunlindb/dunlin/wire"
)

// skewEvery is how often this node compares its clock with its peers'.
const skewEvery = time.Second

// skewError says that this node's clock is off from most of its peers'.
type skewError struct {
	off, peers int
	max        time.Duration
}

func (e *skewError) Error() string {
	return fmt.Sprintf("this node's clock differs from those of %d of %d peers by more than %s; writes through it are refused until the clocks agree", e.off, e.peers, e.max)
}

// skewedFrom judges by the offsets of the peers' clocks: off from most, at least
// two, by more than the maximum; nil if not.
func skewedFrom(offsets []time.Duration, max time.Duration) *skewError {
	off := 0
	for _, o := range offsets {
		if o.Abs() > max {
			off++
		}
	}
	if off < 2 || 2*off <= len(offsets) {
		return nil
	}
	return &skewError{off: off, peers: len(offsets), max: max}
}

// checkSkew is a job. Offsets include the delay of the frame that they were
// measured by, so a suspicion counts only when fresh answers confirm it.
func (n *Node) checkSkew(ctx context.Context) (idle bool, err error) {
	n.checkJump(ctx)
	verdict := skewedFrom(n.offsets(), n.cfg.Clock.MaxSkew)
	if verdict != nil {
		n.measureOffsets(ctx)
		verdict = skewedFrom(n.offsets(), n.cfg.Clock.MaxSkew)
	}
	// Of a clock that went back a while ago: by now it has heard those of its peers.
	err = n.replica.Reopen(ctx)
	n.checkAhead()
	before := n.skew.Swap(verdict)
	switch {
	case verdict != nil && before == nil:
		n.log.Error("clock skew: this node coordinates no writes until the clocks agree; check NTP", "off", verdict.off, "peers", verdict.peers, "max", verdict.max)
	case verdict == nil && before != nil:
		n.log.Info("clock skew is over: this node coordinates writes again")
	}
	n.metrics.setSkewed(verdict != nil)
	return true, err
}

// ahead is how far the clock that stamps writes is ahead of physical time.
func (n *Node) ahead() time.Duration {
	return time.Duration(n.clock.Last()-hlc.FromTime(n.wall.Now())) * time.Microsecond
}

// awaitReserve waits, before any peer hears the time, until what the clock had reserved
// before a restart has passed. Else all nodes' clocks would go ahead with this one and stand
// still there, while clients' go on from what they were told: what one writes would hide
// what others write after it. What is too far ahead was set back, and peers do not follow.
func (n *Node) awaitReserve(ctx context.Context) {
	if ahead := n.ahead(); ahead <= n.cfg.Clock.MaxSkew {
		wait(ctx, ahead, nil)
	}
}

// bootWait bounds how long a node that starts waits for peers to compare its clock with,
// bootAlone if there is none at all, or a single one that shows another time.
const (
	bootWait  = time.Second
	bootAlone = 10 * time.Second
)

// bootClock compares the clock with the peers' before anything is served: one that was
// wrong when the node started has not jumped since. If it is off from most of them the
// node goes on by their time until its own is set right.
func (n *Node) bootClock(ctx context.Context) {
	wanted := min(n.View().Ring.Members()-1, 2)
	if wanted == 0 {
		return
	}
	began := time.Now()
	n.measureOffsets(ctx)
	for {
		offsets, waited := n.offsets(), time.Since(began)
		enough := len(offsets) >= wanted || len(offsets) == 1 && offsets[0].Abs() <= n.cfg.Clock.MaxSkew && waited > bootWait
		if enough || waited > bootAlone || !wait(ctx, 20*time.Millisecond, nil) {
			break
		}
		n.measureOffsets(ctx)
	}
	if off := startsOff(n.offsets(), n.cfg.Clock.MaxSkew); off != 0 {
		n.wall.Follow(off)
		n.jumps.judge()
		n.log.Error("this node's clock differs from its peers' clocks; it uses their time until its own is corrected", "by", -off)
	}
	n.checkAhead()
}

// startsOff is how far the time is from this node's clock, by those of its peers; 0: it is
// right. Of two clocks alone the earlier one counts: what is stamped too early is hidden by
// what was written before, what is stamped too late hides what is written after.
func startsOff(offsets []time.Duration, max time.Duration) time.Duration {
	slices.Sort(offsets)
	if len(offsets) == 1 && offsets[0] < -max || skewedFrom(offsets, max) != nil {
		return offsets[len(offsets)/2]
	}
	return 0
}

// offsets are those of the connected peers' clocks from this node's.
func (n *Node) offsets() []time.Duration {
	var all []time.Duration
	for _, p := range n.transport.Status() {
		if p.Connected && p.Timed {
			all = append(all, p.Offset)
		}
	}
	return all
}

// aheadError says that this node stamps far ahead of the time.
type aheadError struct{ by time.Duration }

func (e *aheadError) Error() string {
	return fmt.Sprintf("this node's clock was %s ahead; writes through it are refused until a majority of its peers confirm the corrected time", e.by.Round(time.Second))
}

// checkAhead judges a clock that stamps far ahead of physical time: what it stamps would
// hide everybody's later writes until the time that it has told has passed. If it has
// followed a wrong time, and most machines say so, it goes back. If most are as far ahead, or
// it is the only member, the machines' clocks were set back, and it goes on from what was
// stamped. As long as neither is known it stamps nothing.
func (n *Node) checkAhead() {
	limit := n.cfg.Clock.MaxSkew
	by := n.ahead()
	asked, right, alike := 1, 1, 1 // this machine
	for _, p := range n.transport.Status() {
		if !p.Connected || !p.Timed {
			continue
		}
		asked++
		switch {
		case p.Offset.Abs() > limit:
		case p.Ahead <= limit:
			right++
		default:
			alike++
		}
	}
	var doubt *aheadError
	switch {
	case by <= limit || n.View().Ring.Members() == 1:
	case asked > 1 && 2*right > asked:
		n.clock.GoBack()
		n.log.Warn("this node's clock was ahead and has been corrected: write timestamps use the correct time again", "was ahead by", by, "peers", right-1)
	case asked == 1 || 2*alike <= asked:
		doubt = &aheadError{by}
	}
	if before := n.lead.Swap(doubt); before == nil && doubt != nil {
		n.log.Error("this node coordinates no writes", "error", doubt)
	}
}

// measureOffsets exchanges a frame with each connected peer: a read of no table,
// which costs nothing.
func (n *Node) measureOffsets(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, skewEvery)
	defer cancel()
	answered := make(chan struct{})
	asked := 0
	for _, p := range n.transport.Status() {
		if !p.Connected {
			continue
		}
		asked++
		go func(id ring.NodeID) {
			_, _ = n.transport.Read(ctx, id, &wire.ReadRequest{}) // refused; its frame has told the time
			answered <- struct{}{}
		}(p.ID)
	}
	for range asked {
		<-answered
	}
}

// refusedByMost says why most peers do not let this node in, such as that its directory
// is an older copy of itself; nil if they do.
func refusedByMost(peers []transport.PeerStatus) error {
	count := 0
	var reason *transport.RefusedError
	for _, p := range peers {
		if !p.Connected && wire.RefusalKind(p.Err) != copyguard.KindStarting && errors.As(p.Err, &reason) {
			count++
		}
	}
	if 2*count <= len(peers) {
		return nil
	}
	return fmt.Errorf("%d of %d peers refuse this node: %w", count, len(peers), reason)
}

// unfit says why this node coordinates no writes; nil if it does.
func (n *Node) unfit() error {
	if err := n.clockFault(); err != nil {
		return err
	}
	if p := n.outcast.Load(); p != nil {
		return *p
	}
	return nil
}

// clockFault is the part of unfit that is about the clock.
func (n *Node) clockFault() error {
	if err := n.skewed(); err != nil {
		return err
	}
	if err := n.jumps.doubt(); err != nil {
		return err
	}
	if e := n.lead.Load(); e != nil {
		return e
	}
	return nil
}

// checkRefused is a job that keeps what unfit says, since asking costs a lock a
// peer. It also acts on refusals that tell of a recovery.
func (n *Node) checkRefused(context.Context) (idle bool, err error) {
	peers := n.transport.Status()
	n.learnOfRecovery(peers)
	refused := refusedByMost(peers)
	before := n.outcast.Load()
	switch {
	case refused == nil:
		n.outcast.Store(nil)
	default:
		n.outcast.Store(&refused)
		if before == nil {
			n.log.Error("this node serves no requests", "error", refused)
		}
	}
	return true, nil
}

// skewed says that this node's clock is off; nil if it is not.
func (n *Node) skewed() error {
	if e := n.skew.Load(); e != nil {
		return e
	}
	return nil
}
