package fitness

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// jumps keeps writes from being stamped by a time that may have passed long ago: a
// clock that is set is not believed at first, but after a pause of the machine it is
// right. Replicas refuse a TTL that starts in the past only if they were not paused too.
type jumps struct {
	wall    *hlc.Wall
	slept   func() time.Duration
	max     time.Duration
	doubted chan struct{} // one slot: somebody waits for the judgement

	judged atomic.Int64 // a jump that is not believed, ns
	awake  atomic.Int64 // how long the machine had slept when the clock was believed, ns

	since time.Time // when the present jump was noticed; zero: there is none. It belongs to the vote
}

func newJumps(wall *hlc.Wall, slept func() time.Duration, max time.Duration) *jumps {
	if slept == nil {
		slept = func() time.Duration { return 0 }
	}
	j := &jumps{wall: wall, slept: slept, max: max, doubted: make(chan struct{}, 1)}
	j.awake.Store(int64(slept()))
	return j
}

// doubt says that the clock was set forward and no peer has been asked yet; nil if not.
func (j *jumps) doubt() error {
	jump := j.wall.Jump()
	if jump == 0 || jump-time.Duration(j.judged.Load()) <= j.max || j.settled() {
		return nil
	}
	conc.Signal(j.doubted)
	return fmt.Errorf("this node's clock jumped by %s; writes through it are refused until it has checked the time with its peers", jump)
}

// judge notes that the present jump is not believed: the node goes on as if there were none.
func (j *jumps) judge() { j.judged.Store(int64(j.wall.Jump())) }

// settled reports whether the clock is believed. One that has jumped by as much as the
// machine has slept needs no peer to confirm it.
func (j *jumps) settled() bool {
	slept := j.slept() // before the clock is read: the machine may be suspended in between
	jump := j.wall.Jump()
	switch {
	case jump == 0:
		j.awake.Store(int64(slept))
		j.judged.Store(0)
		return true
	case (jump - slept + time.Duration(j.awake.Load())).Abs() > j.max:
		return false
	}
	j.wall.Believe()
	return true
}

// aloneFor is after how long a node that can ask no peer about a jump of its clock goes on:
// by the time before it, or by the new time if it is the only member.
const aloneFor = 10 * time.Second

// hasWaited reports whether the present jump is older than aloneFor.
func (j *jumps) hasWaited() bool { return !j.since.IsZero() && time.Since(j.since) > aloneFor }

// noteJump logs a new jump, and notes its time.
func (m *Monitor) noteJump() {
	j := m.jumps
	switch {
	case j.settled():
		j.since = time.Time{}
	case j.since.IsZero():
		j.since = time.Now()
		m.env.Logger.Warn("this node's clock jumped; the new time is ignored until its peers confirm it", "by", m.env.Wall.Jump())
	}
}
