package fitness

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/internal/conc"
)

// jumps keeps writes from being stamped by a time that may have passed long ago: a
// clock that is set is not believed at first, but where the machine was suspended it is
// right. What is stamped in the past would be acknowledged and hidden by older values.
type jumps struct {
	wall    *hlc.Wall
	slept   func() time.Duration
	max     time.Duration
	doubted chan struct{} // one slot: somebody waits for the judgement

	judged atomic.Int64 // a jump that is not believed, ns
	awake  atomic.Int64 // how long the machine had slept when the clock was believed, ns

	since time.Time // when the present jump was noticed; zero: there is none. Of checkJump alone
}

func newJumps(wall *hlc.Wall, slept func() time.Duration, max time.Duration) *jumps {
	if slept == nil {
		slept = func() time.Duration { return 0 }
	}
	j := &jumps{wall: wall, slept: slept, max: max, doubted: make(chan struct{}, 1)}
	j.awake.Store(int64(slept()))
	return j
}

// doubt says that the clock was set and no peer has been asked yet; nil if not.
func (j *jumps) doubt() error {
	jump := j.wall.Jump()
	if jump == 0 || (jump-time.Duration(j.judged.Load())).Abs() <= j.max || j.settled() {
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

// peersAgree judges a jump of this node's clock by the offsets of its peers' clocks
// from the time that is believed: of all clocks, this one too, most are nearer to where
// it has jumped.
func peersAgree(jump time.Duration, offsets []time.Duration) bool {
	nearer := 1
	for _, o := range offsets {
		if (o - jump).Abs() < o.Abs() {
			nearer++
		}
	}
	return len(offsets) > 0 && 2*nearer > len(offsets)+1
}

// checkJump believes a jump of this node's clock when its peers confirm it.
func (m *Monitor) checkJump(ctx context.Context) {
	j := m.jumps
	settled, jump := j.settled(), m.env.Wall.Jump()
	m.jumped.Set(jump.Seconds())
	if settled {
		j.since = time.Time{}
		return
	}
	if j.since.IsZero() {
		j.since = time.Now()
		m.env.Logger.Warn("this node's clock jumped; the new time is ignored until its peers confirm it", "by", jump)
	}
	m.measureOffsets(ctx)
	offsets := m.offsets()
	alone := m.env.Members() == 1
	waited := time.Since(j.since) > aloneFor
	switch {
	case peersAgree(jump, offsets) || alone && waited:
		m.env.Wall.Believe()
		m.env.Logger.Info("this node's clock is trusted again", "by", jump, "peers", len(offsets))
	case len(offsets) > 0 || alone || waited:
		j.judge()
	}
}
