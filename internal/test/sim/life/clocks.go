package life

import (
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// Each machine has a clock of its own, and w.now is the true time. There are two kinds of fault:
//
//   - One clock is wrong, by any amount. The cluster must ignore it, so all other steps and faults go on
//     meanwhile, and the model excuses only the moment of the step.
//   - Any number of clocks are wrong, and the cluster may follow them. The model cannot know the times of
//     its rows then, so an episode runs between two eras, with probes of its own (clock_probes.go).

const (
	year = 365 * day
	// longError is beyond every retention period of a life, and beyond the steps that a running cluster takes.
	longError = 40 * day
	// correctionPatience is how long after a correction the harm of a wrong clock must have ended.
	correctionPatience = time.Minute
	// driftStep is within clock.max_skew, so that a node takes it for no jump.
	driftStep = 4 * time.Second
	// deletionBegins is when a node that has started may first delete by its clock, and then some.
	deletionBegins = 6*time.Minute + 30*time.Second
)

// hasClockFaults is false in a life that is limited to another fault.
func (w *world) hasClockFaults() bool { return w.OnlyFault == "" }

func (m *machine) clockOffset() time.Duration { return time.Duration(m.clockOff.Load()) }

// clockOf reads a machine's wall clock. Nodes may call it.
func (w *world) clockOf(m *machine) time.Time {
	if stopped := m.clockStopped.Load(); stopped != nil {
		return *stopped
	}
	return w.now().Add(m.clockOffset())
}

func (w *world) setClock(m *machine, off time.Duration) {
	w.note("the clock of machine %d is off by %s", m.index, off)
	m.clockOff.Store(int64(off))
}

// stepOneClock sets a clock wrong for some minutes, which may include restarts of its node.
func (w *world) stepOneClock() {
	m := w.drawMember()
	off := oneOf(w.draw, 10*time.Minute, 20*time.Hour, year) * oneOf[time.Duration](w.draw, 1, -1)
	isWrong := func(m *machine) bool { return m.clockOffset() != 0 }
	if !w.hasClockFaults() || len(w.members()) < 3 || !w.healthy(time.Now()) || slices.ContainsFunc(w.machines, isWrong) {
		return
	}
	w.setClock(m, off)
	w.markAway(m) // until it has asked its peers
	w.happened("one wrong clock")
	w.later("correcting a clock", 10*time.Second+w.upTo(3*time.Minute), func() bool {
		w.setClock(m, 0)
		return true
	})
}

// clockEpisode is a time in which some clocks are wrong alike.
type clockEpisode struct {
	machines []*machine
	off      time.Duration
	how      clockOnset
	lasts    time.Duration
}

type clockOnset string

const (
	byStep     clockOnset = "a step"
	byDrift    clockOnset = "drift"
	byPowerCut clockOnset = "a power cut"
	byFounding clockOnset = "the founding"
	byPause    clockOnset = "a pause" // see pauseMajority
)

func (w *world) drawClockEpisode() (e clockEpisode) {
	members := w.members()
	w.draw.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	count := oneOf(w.draw, 1, len(members)/2, len(members)/2+1, len(members), len(members), len(members))
	e.machines = members[:max(count, 1)]
	e.how = oneOf(w.draw, byStep, byStep, byStep, byDrift, byPowerCut, byPowerCut)
	e.off = oneOf(w.draw, 10*time.Minute, day, year)
	e.lasts = oneOf(w.draw, 20*time.Second, 70*time.Second)
	switch {
	case e.how == byDrift:
		e.off = 10 * driftStep
	case e.off == year && (e.how == byPowerCut || len(members) == 1):
		e.off = oneOf(w.draw, 13*day, longError) // a cluster follows the first, and holds writes after the second
	}
	e.off *= oneOf[time.Duration](w.draw, 1, 1, -1)
	if e.how == byPowerCut && e.off > 0 && w.chance(2) {
		e.lasts = deletionBegins
	}
	return e
}

// isIgnored reports whether the cluster must keep the true time.
func (e clockEpisode) isIgnored(members int) bool {
	isMinority := 2*len(e.machines) <= members
	return members > 1 && e.how == byStep && (isMinority || e.off.Abs() > 2*day)
}

// isHeld reports whether the cluster must refuse writes until the clocks are corrected.
func (e clockEpisode) isHeld(members int) bool {
	isMajority := 2*len(e.machines) > members
	return isMajority && e.off > 14*day && (e.how == byPowerCut || members == 1)
}

// liveClockEpisode needs a cluster that has just healed.
func (w *world) liveClockEpisode(e clockEpisode) {
	if w.failed() {
		return
	}
	w.note("%d clocks go wrong by %s, through %s, for %s", len(e.machines), e.off, e.how, e.lasts)
	probes := w.beginClockProbes()
	w.setClocksWrong(e)
	w.endClockEpisode(e, probes)
}

func (w *world) setClocksWrong(e clockEpisode) {
	set := func(off time.Duration) {
		for _, m := range e.machines {
			w.setClock(m, off)
		}
	}
	switch e.how {
	case byDrift:
		for step := range time.Duration(10) {
			set(e.off * (step + 1) / 10)
			time.Sleep(1500 * time.Millisecond)
		}
	case byPowerCut:
		for _, m := range w.members() {
			w.scrape(m)
			w.kill(m)
		}
		time.Sleep(5 * time.Second)
		set(e.off)
		w.start(w.members()...)
		w.awaitStart(w.members()...)
		if !e.isHeld(len(w.members())) {
			w.await(recovery, time.Second, w.unsettledMembers)
		}
	case byStep, byFounding:
		set(e.off)
	}
}

func (w *world) endClockEpisode(e clockEpisode, probes *clockProbes) {
	time.Sleep(15 * time.Second)
	probes.writeWhileWrong(e)
	w.checkClockReport(e)
	time.Sleep(e.lasts - 15*time.Second)
	w.checkNothingIsEarly(e)

	for _, m := range e.machines {
		w.setClock(m, 0)
		time.Sleep(w.upTo(3 * time.Second))
	}
	time.Sleep(oneOf(w.draw, 15*time.Second, correctionPatience))
	w.disturbAfterCorrection()
	w.checkNothingIsEarly(e)
	probes.checkAfterCorrection()
	w.outliveLead(e)
	w.happened("wrong clocks through " + string(e.how))
}

// disturbAfterCorrection takes a node away for a while, so that it must find the cluster's lead again.
func (w *world) disturbAfterCorrection() {
	m := w.drawMember()
	switch away := 10*time.Second + w.upTo(time.Minute); {
	case w.failed() || w.chance(2):
		return
	case w.chance(2):
		w.scrape(m)
		w.kill(m)
		time.Sleep(away)
		w.start(m)
		w.awaitStart(m)
	default:
		w.setCutOff(m, true)
		time.Sleep(away)
		w.setCutOff(m, false)
	}
	w.await(recovery, time.Second, w.unsettledMembers)
	time.Sleep(5 * time.Second)
}

// checkNothingIsEarly holds all that deletes against the true time.
func (w *world) checkNothingIsEarly(e clockEpisode) {
	if w.failed() || e.how == byFounding { // the cluster has never known the true time
		return
	}
	m := w.drawMember()
	if status := w.status(m); status != nil {
		w.checkCutoffs(status)
	}
	w.listRules()
	for _, m := range w.members() {
		if fence := w.repairOf(m).Purge.Fence; fence != nil && fence.After(w.now()) {
			w.violate(WrongData, "the write fence of machine %d is at %s, in the future", m.index, fence)
		}
	}
	listed, ok := w.listOffline(m)
	for id, kept := range w.offline {
		isListed := slices.ContainsFunc(listed, func(t client.OfflineTable) bool { return t.ID == id })
		if ok && !isListed && slices.Contains(w.undoable, id) && kept.until.After(w.now().Add(time.Second)) {
			w.violate(WrongData, "table %d is gone, although its undo window lasts until %s", id, kept.until)
		}
	}
}

func (w *world) readClocks() (clocks client.Clocks, ok bool) {
	ok = w.fetch(adminRequest(w.drawMember(), http.MethodGet, "/v1/clock", nil), &clocks)
	return clocks, ok
}

func hasFinding(clocks client.Clocks, checks ...string) bool {
	return slices.ContainsFunc(clocks.Findings, func(f client.Finding) bool { return slices.Contains(checks, f.Check) })
}

// checkClockReport requires that a wrong time is named, and that no right clock is blamed for a step.
func (w *world) checkClockReport(e clockEpisode) {
	clocks, ok := w.readClocks()
	if !ok || e.how == byFounding {
		return
	}
	isSmall := e.how == byDrift && len(e.machines) == len(w.members())
	isNewSole := len(w.members()) == 1 && e.off > 0 // on its first day it deletes nothing, and so has no lag
	if !isSmall && !isNewSole && !hasFinding(clocks, "clock-skew", "clock-leap", "clock-lag", "clock-lead") {
		w.violate(BrokenPromise, "no finding names the wrong time: %s", mustJSON(clocks))
	}
	if e.isIgnored(len(w.members())) && clocks.Time.Sub(w.now()).Abs() > 5*time.Second {
		w.violate(BrokenPromise, "the cluster has not kept the true time: %s", mustJSON(clocks))
	}
	for _, n := range clocks.Nodes {
		isWrong := slices.ContainsFunc(e.machines, func(m *machine) bool { return m.id == n.ID })
		if e.how == byStep && len(e.machines) < len(w.members()) && n.Wrong != isWrong {
			w.violate(BrokenPromise, "node %s is blamed: %v, and its clock is wrong: %v: %s", n.ID, n.Wrong, isWrong, mustJSON(clocks))
		}
	}
}

// outliveLead lets the true time pass a lead, which would otherwise last ten times as long. The machines
// see that as a pause of them all, after which the operator confirms the time.
func (w *world) outliveLead(e clockEpisode) {
	clocks, ok := w.readClocks()
	if !ok {
		return
	}
	lead := time.Duration(clocks.LeadSeconds) * time.Second
	if lead > time.Minute && !hasFinding(clocks, "clock-lead") {
		w.violate(BrokenPromise, "no finding names the lead: %s", mustJSON(clocks))
	}
	followed := max(e.off, 0)
	if e.isHeld(len(w.members())) {
		followed = 0
	}
	if lead > followed+5*time.Second || (lead > 0 && e.isIgnored(len(w.members()))) {
		w.violate(BrokenPromise, "clocks that were off by %s have left a lead of %s", e.off, lead)
	}
	if lead > 0 {
		w.offset.Add(int64(lead + 10*time.Second))
		w.happened("lead of timestamps")
	}
	time.Sleep(15 * time.Second)
	w.await(time.Minute, 2*time.Second, func() string { return pendingUnless(w.confirmTime(), "the time is not confirmed") })
	time.Sleep(5 * time.Second)
}

// confirmTime is "dunlin clock confirm", through a machine whose clock is right.
func (w *world) confirmTime() (done bool) {
	m := w.drawNode(func(m *machine) bool { return m.connected() && m.clockOffset() == 0 })
	var plan client.ClockPlan
	for _, q := range []*client.ClockConfirmation{{DryRun: true}, {}} {
		q.Time = plan.Time
		r := adminRequest(m, http.MethodPost, "/v1/clock/confirm", q)
		got := w.send(r)
		// After a start a node may reach only a peer whose clock is wrong, or be told of no windows yet.
		if got.status == http.StatusConflict && !w.hasRested(r.began) {
			return false
		}
		if !w.expect(got, http.StatusOK) || !w.decode(got, got.body, &plan) {
			return false
		}
	}
	if plan.Time.Sub(w.now()).Abs() > requestPatience {
		w.violate(BrokenPromise, "the time %s is confirmed, and the machine has another", plan.Time)
	}
	return 2*plan.Accepted > plan.Members // or else the command says to repeat it
}

// foundWithWrongClocks is found for machines that run fast or slow until the operator turns on NTP.
func (w *world) foundWithWrongClocks(off time.Duration) {
	// The episode and its lead end at about the usual time of birth.
	e := clockEpisode{machines: w.machines, off: off, how: byFounding, lasts: 2 * time.Minute}
	w.offset.Add(-int64(max(off, 0) + 4*time.Minute))
	w.setClocksWrong(e)
	w.found()
	if !w.failed() {
		w.endClockEpisode(e, w.beginClockProbes())
	}
}

// undoableTables lists the offline tables that exist now.
func (w *world) undoableTables() (ids []uint32) {
	listed, _ := w.listOffline(w.drawMember())
	for _, t := range listed {
		ids = append(ids, t.ID)
	}
	return ids
}
