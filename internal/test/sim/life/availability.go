package life

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// A fault excuses only the requests that it must fail. With three replicas and one full disk, a read
// at all may fail, and a read at quorum must succeed, also through the full node.

// recovery is how long after a fault its machine still counts as faulty: peers must notice each other,
// and a disk must have had room for 30 s.
const recovery = time.Minute

// A node whose disk hangs cannot store its clock ceiling. It must notice that within hangNoticed,
// and from then on refuse requests within atOnce.
const (
	hangNoticed = 8 * time.Second
	atOnce      = time.Second
)

// faultTimes has the last time at which each fault of a machine was seen.
type faultTimes struct {
	away   time.Time // down, starting, joining, or waiting for its replacement
	cutOff time.Time
	full   time.Time
	hung   time.Time
}

func recent(fault time.Time) bool { return time.Since(fault) <= recovery }

// observeFaults records the time of each fault that is in force.
func (w *world) observeFaults() {
	now := time.Now()
	for _, m := range w.machines {
		if m.member && (m.down || m.id == "") || m.replaced {
			m.last.away = now
		}
		if m.cutOff {
			m.last.cutOff = now
		}
		if m.last.hung.After(w.troubled) {
			w.troubled = m.last.hung
		}
		if w.cluster.Disk(m.index).TakeLeastFree() < diskReserve {
			m.last.full = now
			w.troubled = now
			w.endangerOffline()
		}
	}
	if w.outage() || w.moving > 0 || w.damagedMachines() != 0 {
		w.troubled = now
	}
}

// healthy reports whether no fault can explain the failure of any request.
func (w *world) healthy() bool {
	w.observeFaults()
	return !recent(w.troubled)
}

// wholeCluster stands in for the replicas of a request that any fault may fail, such as DDL.
const wholeCluster = 0

// demand is what a request needs of the cluster.
type demand struct {
	through  *machine // nil: no node was in service
	replicas int
	reads    bool // and neither writes nor votes
	widened  bool // see widens
}

// widens reports whether a read may ask one replica more than its level needs. Between the cutover of
// a topology change and its end, a read above ONE also asks the old replicas (ADR 15). So with a
// replication factor of 1, a read at all merges two copies, and may have to repair one. The model
// does not follow the phases of a change, so it allows that throughout.
func (w *world) widens(l level) bool { return w.moving > 0 && !strings.HasSuffix(l.name, "one") }

// isUsable reports whether a machine must be able to serve as a replica of the request.
func (d demand) isUsable(m *machine) bool {
	apart := m != d.through && (recent(m.last.cutOff) || m.member && recent(d.through.last.cutOff))
	needsSpace := !d.reads || d.replicas > 1 || d.widened // a read of several replicas may have to repair them
	sick := m.flipped || recent(m.last.hung) || needsSpace && recent(m.last.full)
	return !apart && !sick && !recent(m.last.away)
}

// isMet reports whether each partition has enough usable replicas. The model does not know the
// ring, so it assumes that each faulty machine is a replica.
func (d demand) isMet(replicas int, machines []*machine) bool {
	for _, m := range machines {
		if !d.isUsable(m) {
			replicas--
		}
	}
	return replicas >= d.replicas
}

// mustSucceed reports whether no fault excuses the failure of a request.
func (w *world) mustSucceed(d demand) bool {
	switch {
	case w.healthy():
		return true
	case d.replicas == wholeCluster, d.through == nil, recent(d.through.last.away):
		return false
	}
	return d.isMet(w.settings.Replicas, w.machines)
}

// failure is a valid request that has not succeeded.
type failure struct {
	demand
	status   int // 0: no complete response
	took     time.Duration
	provoked bool // by the client, with a short timeout or by leaving
	text     string
}

// isRefusalOfHungNode reports whether a node that cannot coordinate has let its client fail over in time.
func (f failure) isRefusalOfHungNode() bool {
	inTime := f.took <= atOnce || time.Since(f.through.hangBegan) <= hangNoticed
	return recent(f.through.last.hung) && f.status == http.StatusServiceUnavailable && inTime
}

// hasLostItsCoordinator reports whether the request went to a node that has ended by itself, before the
// operator has noticed. Such an exit is judged on its own. A decommissioned node ends at a moment that
// the model does not know, and its peers have closed their connections by then.
func (f failure) hasLostItsCoordinator() bool {
	refused := f.status == 0 || f.status == http.StatusServiceUnavailable
	return refused && (f.through.leaving || f.through.hasExited())
}

// hasLostItsLeader reports whether an increment has timed out because the replica that was adding it
// is faulty. No other replica may add it then, or it could count twice.
func (w *world) hasLostItsLeader(f failure) bool {
	return slices.ContainsFunc(w.machines, func(m *machine) bool {
		return !f.isUsable(m) && m.id != "" && strings.Contains(f.text, "the write may have been applied (replica "+m.id+":")
	})
}

// explain checks that a fault excuses a failure.
func (w *world) explain(f failure) {
	switch f.status {
	case 0, http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
	case http.StatusInternalServerError:
		if w.damagedMachines() == 0 {
			w.violate("an internal error, although no file is damaged: %s", f.text)
			return
		}
	default:
		w.violate("an unexpected response: %s", f.text)
		return
	}
	switch {
	case f.provoked:
	case w.healthy():
		w.violate("a request has failed on a healthy cluster: %s", f.text)
	case !w.mustSucceed(f.demand):
		w.happened("excused failure")
	case f.isRefusalOfHungNode():
		w.happened("refusal by a hung node")
	case f.hasLostItsCoordinator():
		w.happened("request to a node that has ended")
	case w.hasLostItsLeader(f):
		w.happened("increment without its leader")
	default:
		w.violate("a request has failed after %s through machine %d, although %d healthy replicas were in reach (%s): %s",
			f.took.Round(time.Millisecond), f.through.index, f.replicas, w.describeFaults(), f.text)
	}
}

// describeFaults lists the recent faults, each with the time since it was last seen.
func (w *world) describeFaults() string {
	text := fmt.Sprint(w.moving, " topology changes")
	for _, m := range w.machines {
		for _, fault := range []struct {
			name string
			last time.Time
		}{{"away", m.last.away}, {"cut off", m.last.cutOff}, {"full", m.last.full}, {"hung", m.last.hung}} {
			if recent(fault.last) {
				text += fmt.Sprintf(", machine %d %s %s ago", m.index, fault.name, max(0, time.Since(fault.last)).Round(time.Second))
			}
		}
		if m.flipped {
			text += fmt.Sprintf(", machine %d damaged", m.index)
		}
	}
	return text
}
