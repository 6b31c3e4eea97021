// Package fanout decides which replicas a coordinator asks, and when it has heard enough.
//
// A Machine does no I/O and reads no clock. Its driver sends the requests that Plan returns, and
// reports each event: a response (Ack), a failure (Fail), the end of the hedge delay (Hedge).
// A point read has one replica set. A scan or a listing has many, and sends a node one request for
// all the sets that need it. The scripts in testdata show the machine at work.
//
// Invariants:
//   - Until Done or Err, each set that lacks its quorum has a request in flight after Plan.
//   - No replica is asked twice about a range, unless Reopen asks for it.
//   - The replicas that were asked for digests are never a quorum by themselves, unless the data
//     has arrived. So each quorum that is reached has data.
package fanout

import (
	"cmp"
	"slices"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// Config says how replicas are asked. The zero value asks as few as the quorum needs for data.
type Config struct {
	Digests    bool // ask for data only as far as needed, and else for digests
	Broadcast  bool // ask all replicas at once
	Exhaustive bool // after one set has failed, go on until all are decided
}

// Replica is a reachable member of a replica set.
type Replica struct {
	Node  uint16 // its index in the ring
	Local bool   // it is the coordinator
	Far   bool   // it is in another datacenter, or has refused lately

	request int // the ID of the last request to it
}

// Set is the ranges that have the same replicas. All its bit sets are positions in Replicas.
type Set struct {
	Ranges   token.Set
	Replicas []Replica // nearest first
	Quorum   quorum.Sets

	tracker  quorum.Tracker
	outcome  quorum.Outcome  // of tracker, which each step would else compute several times
	asked    quorum.Replicas // have a request that counts: in flight, acknowledged or failed
	digest   quorum.Replicas // of asked, those that were asked for a digest
	slow     quorum.Replicas // of asked, those that have let the hedge delay pass
	reopened quorum.Replicas // have responded, and are to be asked again
	detail   string          // of the last failure, or of the first full disk
	diskFull bool
}

// Request is one message to one node. Machine.Ranges says what it is about.
type Request struct {
	ID       int // requests are numbered from 0
	Node     uint16
	Position int  // of the node in the first set that the request is about
	Digest   bool // no range needs data
	Reason   Reason
}

// Reason says why a request is sent.
type Reason string

// The reasons. All but Needed are labels in metrics.
const (
	Needed Reason = "needed" // for the quorum, even if all goes well
	Slow   Reason = "slow"   // beside a replica that is slow
	Failed Reason = "failed" // in place of a replica that has failed
)

// Machine follows the requests to some replica sets. It must not be copied after Init.
type Machine struct {
	cfg      Config
	sets     []Set
	requests []Request
	last     int        // the set that was the last to reach its quorum
	reason   Reason     // of what is planned next
	inline   [2]Request // spares a quorum read of three replicas an allocation
}

// Init takes over sets, each of which has enough replicas for its quorum.
func (m *Machine) Init(cfg Config, sets []Set) {
	*m = Machine{cfg: cfg, sets: sets, requests: m.inline[:0], reason: Needed}
	for i := range sets {
		s := &sets[i]
		s.tracker = quorum.NewTracker(s.Quorum, quorum.First(len(s.Replicas)))
		s.outcome = s.tracker.Outcome()
	}
}

// Plan returns the requests to send now.
func (m *Machine) Plan() []Request {
	sent := len(m.requests)
	for i := range m.sets {
		s := &m.sets[i]
		if s.outcome != quorum.Open {
			continue
		}
		chosen := m.choose(s, m.requests[sent:])
		s.asked |= chosen
		s.reopened = 0
		if m.cfg.Digests {
			s.digest |= s.enoughWithDigest(chosen)
		}
		for position := range chosen.All() {
			m.assign(s, position, sent)
		}
	}
	return m.requests[sent:]
}

// choose returns the replicas that a set needs besides those that it can count on.
func (m *Machine) choose(s *Set, planned []Request) quorum.Replicas {
	usable := quorum.First(len(s.Replicas)) &^ s.tracker.Failed &^ s.slow
	if m.cfg.Broadcast {
		return usable &^ s.asked
	}
	counted := (s.asked | s.reopened) & usable
	lacking := s.Quorum.Lacking(counted)
	if lacking == 0 {
		return s.reopened
	}
	// Replicas that cost no further message come first. Of the others, the nearest do.
	var free quorum.Replicas
	for i, r := range s.Replicas {
		if !r.Far && (r.Local || indexOf(planned, r.Node) >= 0) {
			free.Add(i)
		}
	}
	enough := s.Quorum.Fewest(usable, counted|free)
	return s.reopened | s.Quorum.Fewest(enough, counted)&lacking
}

// enoughWithDigest returns those of the chosen replicas that need not send data.
func (s *Set) enoughWithDigest(chosen quorum.Replicas) quorum.Replicas {
	if s.tracker.Acks&^s.digest != 0 {
		return chosen
	}
	for nearest := range chosen.All() {
		if s.Quorum.Reached((s.digest | chosen) &^ s.tracker.Failed) {
			chosen.Remove(nearest)
		}
	}
	return chosen
}

// assign adds a set to the request for one of its replicas, among those from the ID unsent on.
func (m *Machine) assign(s *Set, position, unsent int) {
	r := &s.Replicas[position]
	if i := indexOf(m.requests[unsent:], r.Node); i >= 0 {
		r.request = unsent + i
	} else {
		r.request = len(m.requests)
		m.requests = append(m.requests, Request{ID: r.request, Node: r.Node, Position: position, Digest: true, Reason: m.reason})
	}
	if !s.digest.Has(position) {
		m.requests[r.request].Digest = false
	}
}

func indexOf(requests []Request, node uint16) int {
	return slices.IndexFunc(requests, func(r Request) bool { return r.Node == node })
}

// find returns the position of the replica that a request asks about this set.
func (s *Set) find(id int) (position int, ok bool) {
	for i := range s.Replicas {
		if s.Replicas[i].request == id && s.asked.Has(i) {
			return i, true
		}
	}
	return 0, false
}

// Ack notes the response to a request. It reports false if Reopen has made that useless.
func (m *Machine) Ack(id int) (counts bool) {
	for i := range m.sets {
		s := &m.sets[i]
		if position, ok := s.find(id); ok {
			s.slow.Remove(position)
			wasOpen := s.outcome == quorum.Open
			s.outcome = s.tracker.Add(position, wire.OK)
			if wasOpen && s.Reached() {
				m.last = i
			}
			counts = true
		}
	}
	return counts
}

// Fail notes that a request has failed for some of its ranges, and takes back its Ack for them. A set
// that has other ranges too is split.
func (m *Machine) Fail(id int, ranges token.Set, v wire.Verdict) {
	m.reason = Failed
	for i := range len(m.sets) {
		s := &m.sets[i]
		position, ok := s.find(id)
		if !ok || s.Ranges.And(ranges).Empty() {
			continue
		}
		rest := *s
		rest.Ranges = s.Ranges.Without(ranges)
		s.Ranges = s.Ranges.And(ranges)
		s.fail(position, v)
		if !rest.Ranges.Empty() {
			rest.Replicas = slices.Clone(rest.Replicas)
			m.sets = append(m.sets, rest)
		}
	}
}

// fail counts a replica's failure. A full disk stays the reported reason, since it lasts.
func (s *Set) fail(position int, v wire.Verdict) {
	s.tracker.Acks.Remove(position)
	if !s.diskFull {
		s.detail, s.diskFull = v.Detail, v.DiskFull()
	}
	s.outcome = s.tracker.AddVerdict(position, v)
}

// Hedge stops counting on the requests in flight. Their responses still count if they come.
func (m *Machine) Hedge() {
	m.reason = Slow
	for i := range m.sets {
		s := &m.sets[i]
		s.slow = s.asked &^ s.tracker.Acks
	}
}

// Reopen begins another round of a machine that has one set: only the responses of keep count on.
// The others that have responded are asked again, and from now on all are asked for data.
func (m *Machine) Reopen(keep quorum.Replicas) {
	m.reason = Needed
	m.cfg.Digests = false
	s := &m.sets[0]
	s.reopened |= s.tracker.Acks &^ keep
	s.tracker.Acks &= keep
	s.outcome = s.tracker.Outcome()
	s.asked &^= s.reopened | s.digest
	s.slow &= s.asked
	s.digest = 0
}

// Done reports whether every set has its quorum.
func (m *Machine) Done() bool {
	failed, open := m.unreached()
	return failed == nil && open == nil
}

// Err says why a set cannot reach its quorum, or is nil. With timedOut, no further response is
// awaited. write and table are for the error.
func (m *Machine) Err(timedOut, write bool, table uint32) error {
	s, hasFailed := m.blame()
	switch {
	case hasFailed:
		return s.tracker.Err(write, table, s.detail)
	case !timedOut:
		return nil
	}
	return s.Quorum.Timeout(s.tracker.Acks, write)
}

// Slowest returns the set that Err is about. If all have their quorum, it is the last one that reached it.
func (m *Machine) Slowest() *Set {
	s, _ := m.blame()
	return s
}

func (m *Machine) blame() (_ *Set, hasFailed bool) {
	failed, open := m.unreached()
	if failed != nil && (open == nil || !m.cfg.Exhaustive) {
		return failed, true
	}
	return cmp.Or(open, &m.sets[m.last]), false
}

// unreached returns the first set that cannot reach its quorum, and the first that still may.
func (m *Machine) unreached() (failed, open *Set) {
	for i := len(m.sets) - 1; i >= 0; i-- {
		if s := &m.sets[i]; s.outcome == quorum.Open {
			open = s
		} else if s.outcome != quorum.Reached {
			failed = s
		}
	}
	return failed, open
}

// Sets returns the replica sets, which are valid until the next Fail. The caller must not change them.
func (m *Machine) Sets() []Set { return m.sets }

// Ranges returns the ranges that a request is about, and those of them that need data.
func (m *Machine) Ranges(id int) (all, data token.Set) {
	var digests token.Set
	for i := range m.sets {
		s := &m.sets[i]
		position, ok := s.find(id)
		if !ok {
			continue
		}
		into := &data
		if s.digest.Has(position) {
			into = &digests
		}
		for word := range into { // Set.Or would copy each set three times
			into[word] |= s.Ranges[word]
		}
	}
	return data.Or(digests), data
}

// Reached reports whether the set has its quorum.
func (s *Set) Reached() bool { return s.outcome == quorum.Reached }

// Responders returns a quorum of the replicas that have responded, and one of them that has sent data.
// If all have sent data, the quorum needs each of its members. The set must have reached its quorum.
func (s *Set) Responders() (all quorum.Replicas, withData int) {
	all = s.Quorum.Fewest(s.tracker.Acks, 0)
	if all&^s.digest == 0 {
		all = s.tracker.Acks
	}
	withData, _ = (all &^ s.digest).Next()
	return all, withData
}

// Asked returns the replicas that have a request.
func (s *Set) Asked() quorum.Replicas { return s.asked }

// Failed returns the replicas that have failed for the set's ranges.
func (s *Set) Failed() quorum.Replicas { return s.tracker.Failed & quorum.First(len(s.Replicas)) }

// Request returns the ID of the last request to a replica that was asked.
func (s *Set) Request(position int) int { return s.Replicas[position].request }
