package life

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// A fault outlasts its cause: peers must notice each other again, and damage must be repaired. Its
// excuse ends as soon as an operator could see that the machine has recovered:
//
//	fault                   evidence                                   without evidence, the excuse ends
//	away, cut off or hung   the node is ready, and it and its peers    a minute after the fault
//	                        take each other for alive
//	damaged                 the files are gone or a whole scrub has    when the era has healed
//	                        read them, no range is in quarantine, and
//	                        the node votes in conditional writes again
//	full                    the disk has had room for 30 s
//
// So a node that claims to have recovered is held to that claim, and a node that makes no claim gains
// only the time until the deadline. A merge always gets that minute.

const (
	// recovery is the deadline after a fault.
	recovery = time.Minute
	// settling follows the evidence. Gossip may call a node alive before its peers have connected again.
	settling = 2 * time.Second
	// roomNeeded is how long the reserve must be free until a node takes writes (docs/troubleshooting.md).
	roomNeeded = 30 * time.Second
	// lookEvery is the least time between two looks for evidence.
	lookEvery = time.Second
)

// trouble is one kind of fault of one machine.
type trouble struct {
	seen      time.Time // the last time at which the fault was in force
	recovered time.Time // of the evidence; it counts only if it is later
}

func recent(fault time.Time) bool { return time.Since(fault) <= recovery }

// excuses reports whether the fault may fail a request that began at a time, and has just ended.
func (t trouble) excuses(began time.Time) bool {
	settled := t.recovered.After(t.seen) && began.Sub(t.recovered) > settling
	return began.Sub(t.seen) <= recovery && !settled
}

// awaitsEvidence reports whether the fault has ended, and evidence would shorten its excuse.
func (t trouble) awaitsEvidence() bool {
	return recent(t.seen) && time.Now().After(t.seen) && !t.recovered.After(t.seen)
}

// troubles are the faults of a machine.
type troubles struct {
	away   trouble // down, starting, joining, or waiting for its replacement
	cutOff trouble
	hung   trouble   // is seen until the end of the hang, which may be in the future
	full   time.Time // the last time at which the reserve was not free

	flipped []string   // the damaged files, until the damage is repaired
	scrub   scrubWatch // since the last flip or start
}

func (t *troubles) lacksRoom(began time.Time) bool { return began.Sub(t.full) <= roomNeeded+settling }

func (t *troubles) hasDamage() bool { return len(t.flipped) > 0 }

// excuse reports whether some fault of the machine may fail a request that began at a time.
func (t *troubles) excuse(began time.Time) bool {
	return t.away.excuses(began) || t.cutOff.excuses(began) || t.hung.excuses(began) || t.lacksRoom(began) || t.hasDamage()
}

// scrubWatch tells when a scrub has read everything since some time. That takes the ends of two
// passes, since the first pass may have begun earlier. Its times are the process's, not the machine's.
type scrubWatch struct{ since, firstEnd time.Time }

func (s *scrubWatch) hasReadAll(scrub admin.Scrub) bool {
	if scrub.Passed == nil || !scrub.Passed.After(s.since) {
		return false
	}
	if s.firstEnd.IsZero() {
		s.firstEnd = *scrub.Passed
	}
	return scrub.Passed.After(s.firstEnd)
}

// observeFaults records the time of each fault that is in force.
func (w *world) observeFaults() {
	now := time.Now()
	for _, m := range w.machines {
		absent := m.down || m.id == "" || m.hasExited()
		if (m.member && absent) || m.replaced {
			m.troubles.away.seen = now
		}
		if m.cutOff {
			m.troubles.cutOff.seen = now
		}
		if w.cluster.Disk(m.index).TakeLeastFree() < diskReserve {
			m.troubles.full = now
			w.endangerOffline()
		}
	}
	w.observeUpheavals()
	if w.moving > 0 {
		w.moved = now
		w.ring = nil
	}
	if w.isTroubled(now) {
		w.troubled = now
	}
}

func (w *world) isTroubled(since time.Time) bool {
	changing := since.Sub(w.moved) <= settling
	return changing || w.outage() || slices.ContainsFunc(w.machines, func(m *machine) bool { return m.troubles.excuse(since) })
}

// healthy reports whether no fault can explain the failure of any request that began at a time.
func (w *world) healthy(since time.Time) bool {
	w.observeFaults()
	return !w.isTroubled(since)
}

// hasRested is healthy without regard to evidence of a node's return. A merge needs more
// than nodes that serve: it waits for hints whose replay is still backing off.
func (w *world) hasRested(since time.Time) bool {
	return w.healthy(since) && !slices.ContainsFunc(w.machines, func(m *machine) bool {
		t := &m.troubles
		return slices.ContainsFunc([]time.Time{t.away.seen, t.cutOff.seen, t.hung.seen, t.full}, func(seen time.Time) bool {
			return since.Sub(seen) <= recovery
		})
	})
}

// lookForRecovery ends the excuses for which there is evidence. It runs between steps, when no request is open.
func (w *world) lookForRecovery() {
	if time.Since(w.looked) < lookEvery {
		return
	}
	w.looked = time.Now()
	for _, m := range w.members() {
		if !m.isInReach() {
			continue
		}
		t := &m.troubles
		ended := slices.DeleteFunc([]*trouble{&t.away, &t.cutOff, &t.hung}, func(t *trouble) bool { return !t.awaitsEvidence() })
		if len(ended) > 0 && w.isInService(m) {
			w.note("machine %d is in service", m.index)
			for _, fault := range ended {
				fault.recovered = time.Now()
			}
		}
		if t.hasDamage() && w.isRepaired(m) {
			w.note("the damage of machine %d is repaired", m.index)
			w.happened("evidence of a repair")
			t.flipped = nil
		}
	}
	w.learnRing()
}

// isInReach reports whether the machine's node runs, has joined, and can talk to its peers.
func (m *machine) isInReach() bool { return !m.down && !m.replaced && m.id != "" && m.connected() }

// isInService reports whether a node is ready, and whether it and each peer in reach take each other for alive.
func (w *world) isInService(m *machine) bool {
	var own admin.Status
	if !w.peek(m, "/v1/status", &own) || !own.Ready {
		return false
	}
	for _, peer := range w.members() {
		if peer == m || !peer.isInReach() {
			continue
		}
		var theirs admin.Status
		if !isAlive(&own, peer) || !w.peek(peer, "/v1/status", &theirs) || !isAlive(&theirs, m) {
			return false
		}
	}
	return true
}

func isAlive(status *admin.Status, m *machine) bool {
	return slices.ContainsFunc(status.Members, func(listed admin.Member) bool { return listed.ID == m.id && listed.Alive })
}

// isRepaired reports whether no request can meet a machine's damage any more. A node quarantines
// ranges before it removes their damaged file, so the files are looked at first.
func (w *world) isRepaired(m *machine) bool {
	gone := !slices.ContainsFunc(m.troubles.flipped, w.cluster.Disk(m.index).Exists)
	var repair admin.Repair
	if m.troubles.away.excuses(time.Now()) || !w.peek(m, "/v1/repair", &repair) {
		return false
	}
	scrubbed := m.troubles.scrub.hasReadAll(repair.Scrub) && !m.hidden
	return (gone || scrubbed) && len(repair.Quarantined) == 0 && w.votesEverywhere(m)
}

// votesEverywhere reports whether a node takes part in all conditional writes. After a repair it
// abstains until each other replica has verified the ranges (ADR 68).
func (w *world) votesEverywhere(m *machine) bool {
	return bytes.Contains(w.peekText(m, "/metrics"), []byte("\ndunlin_replica_nonvoting_ranges 0\n"))
}

// peek is fetch for evidence. A failure is no violation, and the model learns nothing from the response.
func (w *world) peek(m *machine, path string, into any) bool {
	return json.Unmarshal(w.peekText(m, path), into) == nil
}

// peekText returns nil if the request fails.
func (w *world) peekText(m *machine, path string) []byte {
	r := adminRequest(m, http.MethodGet, path, nil)
	r.patience = atOnce
	w.logIn(r)
	got := w.exchange(w.http, r)
	if got.status != http.StatusOK {
		return nil
	}
	return got.body
}
