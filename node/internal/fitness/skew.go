package fitness

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/internal/conc"
	"github.com/dunlindb/dunlin/transport"
)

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

// Check compares this node's clock with its peers' clocks, and updates Fault; it is a job.
func (m *Monitor) Check(ctx context.Context) (idle bool, err error) {
	m.checkJump(ctx)
	skew := skewedFrom(m.offsets(), m.env.MaxSkew)
	if skew != nil {
		// An offset includes the delay of its frame, so one slow frame would stop this node's writes.
		m.measureOffsets(ctx)
		skew = skewedFrom(m.offsets(), m.env.MaxSkew)
	}
	// If the clock went back in an earlier check, it has merged its peers' clocks by now.
	err = m.env.ReopenTails(ctx)
	m.checkAhead()
	before := m.skew.Swap(skew)
	switch {
	case skew != nil && before == nil:
		m.skewed.Set(1)
		m.env.Logger.Error("clock skew: this node coordinates no writes until the clocks agree; check NTP", "off", skew.off, "peers", skew.peers, "max", skew.max)
	case skew == nil && before != nil:
		m.skewed.Set(0)
		m.env.Logger.Info("clock skew is over: this node coordinates writes again")
	}
	return true, err
}

// ahead is how far the clock that stamps writes is ahead of physical time.
func (m *Monitor) ahead() time.Duration {
	return time.Duration(m.env.Clock.Last()-hlc.FromTime(m.env.Wall.Now())) * time.Microsecond
}

// AwaitReserve waits until the time that the clock had reserved before a restart has passed. It
// must return before any peer hears the time. Otherwise all nodes' clocks would follow this one
// ahead and stand still there, and a write could hide later ones. A lead above MaxSkew is not
// waited for: the machine's clock was set back, and peers do not follow that far.
func (m *Monitor) AwaitReserve(ctx context.Context) {
	if ahead := m.ahead(); ahead <= m.env.MaxSkew {
		_ = conc.Sleep(ctx, ahead) // the start notices that ctx has ended
	}
}

// bootWait bounds how long a node that starts waits for peers to compare its clock with,
// bootAlone if there is none at all, or a single one that shows another time.
const (
	bootWait  = time.Second
	bootAlone = 10 * time.Second
)

// Boot compares the clock with the peers' clocks before anything is served, because a clock that
// was wrong from the start shows no jump. If the clock differs from most, the node uses their time
// until its own is corrected.
func (m *Monitor) Boot(ctx context.Context) {
	wanted := min(m.env.Members()-1, 2)
	if wanted == 0 {
		return
	}
	began := time.Now()
	m.measureOffsets(ctx)
	for {
		offsets := m.offsets()
		waited := time.Since(began)
		enough := len(offsets) >= wanted || len(offsets) == 1 && offsets[0].Abs() <= m.env.MaxSkew && waited > bootWait
		if enough || waited > bootAlone || conc.Sleep(ctx, 20*time.Millisecond) != nil {
			break
		}
		m.measureOffsets(ctx)
	}
	if off := startsOff(m.offsets(), m.env.MaxSkew); off != 0 {
		m.env.Wall.Follow(off)
		m.jumps.judge()
		m.env.Logger.Error("this node's clock differs from its peers' clocks; it uses their time until its own is corrected", "by", -off)
	}
	m.checkAhead()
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

// aheadError says that this node stamps far ahead of the time.
type aheadError struct{ by time.Duration }

func (e *aheadError) Error() string {
	return fmt.Sprintf("this node's clock was %s ahead; writes through it are refused until a majority of its peers confirm the corrected time", e.by.Round(time.Second))
}

// leadOutcome is what becomes of a clock that stamps far ahead of physical time.
type leadOutcome int

const (
	leadUndecided leadOutcome = iota // the node stamps nothing until more peers are known
	leadWrong                        // the clock has followed a wrong time, and goes back
	leadShared                       // the machines' clocks were set back: the clock goes on from its stamps
)

// judgeLead decides by a majority of machines, this one included. A peer whose physical time differs
// from this node's votes for neither side. agreeing is how many peers stamp by the physical time.
func judgeLead(peers []transport.PeerStatus, limit time.Duration) (_ leadOutcome, agreeing int) {
	alike := 0
	for _, p := range peers {
		switch {
		case p.Offset.Abs() > limit:
		case p.Ahead <= limit:
			agreeing++
		default:
			alike++
		}
	}
	isMajority := func(others int) bool { return others > 0 && 2*(others+1) > len(peers)+1 }
	switch {
	case isMajority(agreeing):
		return leadWrong, agreeing
	case isMajority(alike):
		return leadShared, agreeing
	}
	return leadUndecided, agreeing
}

// checkAhead acts on a clock that stamps far ahead of physical time. Its stamps would hide all
// later writes of other nodes until that time has come.
func (m *Monitor) checkAhead() {
	by := m.ahead()
	var doubt *aheadError
	if by > m.env.MaxSkew && m.env.Members() > 1 {
		switch outcome, agreeing := judgeLead(m.timedPeers(), m.env.MaxSkew); outcome {
		case leadWrong:
			m.env.Clock.GoBack()
			m.env.Logger.Warn("this node's clock was ahead and has been corrected: write timestamps use the correct time again", "was ahead by", by, "peers", agreeing)
		case leadUndecided:
			doubt = &aheadError{by}
		case leadShared:
		}
	}
	if before := m.lead.Swap(doubt); before == nil && doubt != nil {
		m.env.Logger.Error("this node coordinates no writes", "error", doubt)
	}
}
