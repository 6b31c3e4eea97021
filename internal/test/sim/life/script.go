package life

import (
	"math/rand/v2"
	"slices"
	"time"
)

// The runtime orders goroutines, timers and maps at random, so no two runs of a seed are the same to the
// millisecond. This file keeps such differences from growing. The seed alone fixes which action each
// step takes, when the step begins, what it draws, and before which step a chore is due.

// dice are the generators of one step, chore or check.
type dice struct {
	draw *rand.Rand
	// route chooses nodes and connections. Retries and pages draw from it, and their number varies.
	route *rand.Rand
	// extra is for a choice that is added to an action. Taken from draw, it would shift the action's other
	// draws, and the seeds of planted bugs would have other lives.
	extra *rand.Rand
}

// What a seed's generators are for.
const (
	forFounding = iota
	forScript
	forStep
	forHealing
	forReading
	forStrike
	forAside
	forRing
	forClocks
)

func newDice(seed, stream uint64) dice {
	source := rand.New(rand.NewPCG(seed, stream))
	next := func() *rand.Rand { return rand.New(rand.NewPCG(source.Uint64(), source.Uint64())) }
	return dice{draw: next(), route: next(), extra: next()}
}

// reseed makes the next draws independent of all earlier draws.
func (w *world) reseed(purpose uint64) {
	w.dice = newDice(w.Seed, purpose<<32|uint64(w.report.Steps))
}

// aside does work with dice of its own, so that the present dice draw the same with or without that work.
func (w *world) aside(work func()) {
	defer func(own dice) { w.dice = own }(w.dice)
	w.dice = newDice(w.Seed, forAside<<32|uint64(w.extra.Uint32()))
	work()
}

// drawBelow is IntN for a limit that varies between the runs of a seed: similar limits give similar
// results. IntN takes other bits of its draw if the limit is a power of two.
func (w *world) drawBelow(limit int) int { return int(w.draw.Float64() * float64(limit)) }

const (
	// thinkTime is the mean time between the beginnings of two steps.
	thinkTime = 800 * time.Millisecond
	// Steps that are late follow each other without a pause, until they are on schedule again. Whole
	// multiples of latenessMax are not made up for.
	latenessMax = 10 * time.Second
)

// liveEra takes the steps of one era. It begins on a whole minute, however long the healing has taken.
func (w *world) liveEra(people, hardware []action) {
	actions := slices.Concat(people, hardware)
	w.scheduled = time.Now().Truncate(time.Minute).Add(time.Minute)
	for left := w.Era; left > 0 && !w.failed(); {
		w.scheduled = w.scheduled.Add(max(0, time.Since(w.scheduled)).Truncate(latenessMax))
		time.Sleep(time.Until(w.scheduled))
		w.step(drawAction(w.script, actions))
		w.strikeIfExposed(hardware)
		w.aside(w.sideStep)
		w.aside(func() { w.stepAside(w.pauseOdds(), []action{{"pause a minority", 1, (*world).pauseMinority}}) })
		w.aside(func() {
			w.stepAside(12, []action{{"poll the lasting tail", 1, func(w *world) { w.pollLastingTail() }}})
		})
		pause := time.Duration(w.script.ExpFloat64() * float64(thinkTime))
		w.scheduled = w.scheduled.Add(pause)
		left -= pause
	}
	w.scheduled = time.Time{}
}

// choreTime is the time by which chores are due: that of the schedule during an era.
func (w *world) choreTime() time.Time {
	if w.scheduled.IsZero() {
		return time.Now()
	}
	return w.scheduled
}
