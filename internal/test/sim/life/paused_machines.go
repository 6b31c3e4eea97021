package life

import (
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A hypervisor pauses a machine with both its clocks. Its node then resumes with a time that is behind,
// and has seen no jump.
//
// All nodes share one virtual monotonic clock, so a pause here cuts the links, stops the wall clock, and
// stops the node's uptime by reporting the pause as a slew of the monotonic clock.
// A node compares its two clocks about once a second, and so never finds them clock.max_skew apart: it
// takes the stopped clock for a slow one. Unlike a real paused node, it can notice that its peers are silent.

const (
	// onlyPauses is the value of Options.OnlyFault for lives with paused machines and no other fault.
	onlyPauses = "pause machines"
	// briefPause is within clock.max_skew, so that no node ever takes the resumed clock for wrong.
	briefPause = 3 * time.Second
	// outvotedPause is so far beyond clock.max_skew that all nodes do.
	outvotedPause = 12 * time.Second
	// longPause also outlasts the slack of a TTL, and the time for which a node's timestamps count as shared.
	longPause = 45 * time.Second
	// votePatience is how long nodes may take to agree on the time, once they reach each other.
	votePatience = 5 * time.Second
)

func (w *world) hasPauses() bool {
	return (w.hasClockFaults() || w.OnlyFault == onlyPauses) && len(w.members()) >= 3
}

// pauseOdds is after one in how many steps a minority is paused. Each pause excuses some thirty requests.
func (w *world) pauseOdds() int {
	if w.OnlyFault == onlyPauses {
		return 100
	}
	return 150
}

// timePaused is for how long a machine has been paused in all. Nodes may call it.
func (w *world) timePaused(m *machine) time.Duration {
	total := time.Duration(m.endedPauses.Load())
	if stopped := m.clockStopped.Load(); stopped != nil {
		total += w.now().Sub(*stopped)
	}
	return total
}

// pause is one pause of some machines, with the writes around it (contests.go).
type pause struct {
	w               *world
	paused, running []*machine
	began           time.Time
	length          time.Duration // 0 until the machines have resumed
	contests        []*contest
}

// pauseMachines returns when the machines have resumed. Users have written through the others meanwhile.
func (w *world) pauseMachines(count int, atLeast time.Duration) *pause {
	members := w.members()
	w.draw.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	p := &pause{w: w, paused: members[:count], running: members[count:], began: w.now()}
	w.happened("pause")
	for _, m := range p.paused {
		w.note("machine %d is paused", m.index)
		m.clockStopped.Store(&p.began)
		w.setCutOff(m, true)
	}
	time.Sleep(atLeast)
	if len(p.running) > count {
		w.pollLastingTail() // so that a watermark is ahead of the paused clocks
	}
	p.openContests()
	p.length = w.now().Sub(p.began)
	for _, m := range p.paused {
		w.setClock(m, -p.length)
		m.endedPauses.Add(int64(p.length))
		m.clockStopped.Store(nil)
		w.setCutOff(m, false)
		w.markAway(m) // until it has asked its peers
	}
	return p
}

// pauseMinority is a step of an era. If one node has resumed, and has taken its peers' time, other steps
// and faults go on until NTP steps its clock.
func (w *world) pauseMinority() {
	isWrong := func(m *machine) bool { return m.clockOffset() != 0 }
	if !w.hasPauses() || !w.healthy(time.Now()) || slices.ContainsFunc(w.machines, isWrong) {
		return
	}
	count := oneOf(w.draw, 1, (len(w.members())-1)/2)
	p := w.pauseMachines(count, oneOf(w.draw, briefPause, outvotedPause, outvotedPause, longPause))
	if p.length >= outvotedPause { // connections take a moment to come back
		p.appendAlone(p.paused[0])
	}
	p.decideContests(p.contests, p.paused)
	p.awaitVote(p.paused)
	correct := func() bool {
		for _, m := range p.paused {
			w.setClock(m, 0)
		}
		return true
	}
	p.judgeContests()
	if count == 1 && w.hasTrueTime(p.paused[0]) {
		w.later("correcting the clock of a resumed machine", w.upTo(2*time.Minute), correct)
		w.happened("resumed node that follows its peers")
		return
	}
	correct()
	p.awaitVote(p.paused)
}

// hasTrueTime reports whether a node's time is as exact as the model's ordinary writes need it. A node
// keeps any time that is within clock.max_skew of its peers' time.
func (w *world) hasTrueTime(m *machine) bool {
	_, sample, _ := strings.Cut(string(w.peekText(m, "/metrics")), "\ndunlin_node_clock_jump_seconds ")
	sample, _, _ = strings.Cut(sample, "\n")
	ignored, err := strconv.ParseFloat(sample, 64)
	return err == nil && math.Abs(m.clockOffset().Seconds()-ignored) <= clockError.Seconds()
}

// pauseMajority needs a cluster that has just healed. All nodes take the time of the paused machines,
// so this is a clock episode.
func (w *world) pauseMajority() {
	if w.failed() || !w.hasPauses() {
		return
	}
	probes := w.beginClockProbes()
	p := w.pauseMachines(len(w.members())/2+1, oneOf(w.draw, outvotedPause, longPause))
	half := len(p.contests) / 2
	p.decideContests(p.contests[:half], p.paused)
	p.awaitVote(w.members())
	p.decideContests(p.contests[half:], w.members())
	w.endClockEpisode(clockEpisode{machines: p.paused, off: -p.length, how: byPause, lasts: 15 * time.Second}, probes)
	p.judgeContests()
	w.drainConsumers()
}

// awaitVote waits until some nodes, which may change their time, have had the chance to.
func (p *pause) awaitVote(changing []*machine) {
	p.w.await(recovery, time.Second, p.w.unsettledMembers)
	time.Sleep(votePatience)
	for _, m := range changing {
		p.w.markAway(m)
	}
}

// awaitPeers returns as soon as a resumed node can read at a quorum. It may not yet have compared its
// clock with theirs, which it does once a second.
func (p *pause) awaitPeers(m *machine) {
	for began := time.Now(); time.Since(began) < recovery && !p.w.failed(); time.Sleep(20 * time.Millisecond) {
		r := newRequest(http.MethodGet, "/v1/kv/"+contestBucket+"/none")
		r.query.Set("r", "quorum")
		r.to = m
		p.w.logIn(r)
		if p.w.exchange(p.w.http, r).status == http.StatusNotFound {
			return
		}
	}
}
