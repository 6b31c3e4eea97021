package life

import (
	"slices"
	"sync"
	"time"
)

// outage reports whether a member is down, cut off or hung. Faults leave a majority, so that the
// operator can work.
func (w *world) outage() bool {
	return len(w.members()) < w.settings.Nodes || slices.ContainsFunc(w.members(), func(m *machine) bool { return m.down || !m.connected() })
}

func (w *world) fragileMachine() *machine {
	if i := slices.IndexFunc(w.machines, (*machine).fragile); i >= 0 {
		return w.machines[i]
	}
	return nil
}

// victim draws a member to take down; nil: the cluster cannot spare one now. A fragile node may exit at
// any time, so no other is taken.
func (w *world) victim() *machine {
	drawn := w.drawMember() // in any case, so that later draws stay the same
	if w.outage() || slices.ContainsFunc(w.members(), func(m *machine) bool { return m.id == "" }) {
		return nil
	}
	if m := w.fragileMachine(); m != nil {
		return m
	}
	return drawn
}

func (w *world) drawMember() *machine {
	members := w.members()
	return members[w.drawBelow(len(members))]
}

// bringBack starts a node after a while. The only node comes back at once, since nothing can be done
// without it.
func (w *world) bringBack(m *machine, delay time.Duration) {
	if w.settings.Nodes == 1 || delay == 0 {
		w.start(m)
		w.awaitStart(m)
		return
	}
	w.later("starting a node", delay, func() bool {
		if m.member && m.down {
			w.start(m)
		}
		return true
	})
}

// awaitStart waits until some nodes respond, or have exited.
func (w *world) awaitStart(machines ...*machine) {
	for _, m := range machines {
		w.await(2*time.Minute, time.Second, func() string {
			w.markAway(m)
			w.handleExits()
			return pendingUnless(!m.member || w.status(m) != nil, "a node does not respond after its start")
		})
	}
}

func (w *world) restart() {
	if m := w.victim(); m != nil {
		w.stop(m)
		w.bringBack(m, oneOf(w.draw, 0, 0, 20*time.Second))
	}
}

// crash kills a node in the middle of a user's write.
func (w *world) crash() {
	m := w.victim()
	if m == nil {
		return
	}
	w.scrape(m)
	w.crashDuringWrite([]*machine{m})
	w.bringBack(m, w.upTo(90*time.Second))
}

func (w *world) crashDuringWrite(machines []*machine) {
	var indexes []int
	for _, m := range machines {
		indexes = append(indexes, m.index)
		m.disown()
		w.markAway(m)
	}
	writes, power, keep := 1+w.draw.IntN(4), w.chance(2), oneOf(w.draw, 0, 50, 100)
	var crashing sync.WaitGroup
	crashing.Go(func() { w.cluster.KillWriting(indexes, writes, time.Second, power, keep) })
	oneOf(w.draw, w.appendLines, w.appendIf, w.putValue, w.writeRows, w.writeRowIf, w.increment, w.deleteStream)()
	crashing.Wait()
	for _, m := range machines {
		w.kill(m)
	}
}

// cutPower crashes all nodes. Sometimes the power stays off for days, so that windows, TTLs and undo
// windows pass that a life is too short for.
func (w *world) cutPower() {
	if w.victim() == nil || w.moving > 0 {
		return
	}
	w.crashDuringWrite(w.members())
	time.Sleep(5 * time.Second)
	if w.chance(2) {
		w.offset.Add(int64(oneOf(w.draw, 2*time.Hour, 2*day, 8*day)))
		w.happened("days without power")
		w.aside(func() { w.later("confirming the time", 20*time.Second, w.confirmTime) })
	}
	w.start(w.members()...)
	w.awaitStart(w.members()...)
}

func (w *world) partition() {
	m := w.victim()
	if m == nil || w.settings.Nodes == 1 {
		return
	}
	if m.clockOffset() != 0 && m.troubles.away.excuses(time.Now()) {
		return // a node that starts alone with a wrong clock is beyond the rules (docs/reference/wrong-clocks.md)
	}
	w.setCutOff(m, true)
	w.later("mending the network", w.upTo(time.Minute), func() bool {
		w.setCutOff(m, false)
		return true
	})
}

// setCutOff blocks or unblocks the links between a machine and all other machines.
func (w *world) setCutOff(m *machine, cutOff bool) {
	if m.cutOff == cutOff {
		return
	}
	m.cutOff = cutOff
	m.troubles.cutOff.seen = time.Now()
	change := w.cluster.Network().Unblock
	if cutOff {
		w.upheavals.outages++
		change = w.cluster.Network().Block
	}
	for _, other := range w.machines {
		if other != m {
			change(w.cluster.Address(m.index), w.cluster.Address(other.index))
			change(w.cluster.Address(other.index), w.cluster.Address(m.index))
		}
	}
	w.note("machine %d is cut off: %v", m.index, cutOff)
}

// loseDisk destroys a node, unless another fault may already have taken a copy of its rows.
func (w *world) loseDisk() {
	if m := w.victimOfDamage(); m != nil {
		w.replace(m)
	}
}
