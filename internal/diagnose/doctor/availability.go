package doctor

import (
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Availability says which requests still succeed while members are down, or refuse reads or writes.
// A member that does not respond to the asked node counts as down.
type Availability struct {
	Ranges int `json:"ranges"` // all token ranges
	// Changes of schema, users and topology need more than half of the voters.
	Voters   int `json:"voters"`
	VotersUp int `json:"voters_up"`
	// Placements has each keyspace that has a table.
	Placements []PlacementAvailability `json:"placements"`
}

// PlacementAvailability is for keyspaces that have the same replicas.
type PlacementAvailability struct {
	Keyspaces []string `json:"keyspaces"`
	// Levels has one, quorum and all, and those other named levels that differ from them, except any.
	Levels []LevelAvailability `json:"levels"`
}

// LevelAvailability is the outcome of requests at one consistency level.
type LevelAvailability struct {
	Level      string  `json:"level"`
	Datacenter string  `json:"datacenter,omitempty"` // of the coordinator, for a local level
	Reads      Outcome `json:"reads"`
	Writes     Outcome `json:"writes"` // without a sloppy quorum
}

// Outcome says where requests fail, and where they are about to.
type Outcome struct {
	FailingRanges int `json:"failing_ranges"`
	// Needed has the ids of the members whose failure alone would make further ranges fail.
	Needed []string `json:"needed,omitempty"`
}

// Availability applies the coordinator's rules to every range. It returns nil if all members serve everything.
func (s *Snapshot) Availability() *Availability {
	if !slices.ContainsFunc(s.Members, func(m Member) bool { return m.impaired() }) {
		return nil
	}
	a := &Availability{Ranges: token.Ranges, Placements: []PlacementAvailability{}}
	a.VotersUp, a.Voters = s.majority(func(m uint16) bool { return s.Members[m].responded() })
	groups := keyspacesByPlacement(s.View, nil)
	for _, placement := range slices.Sorted(maps.Keys(groups)) {
		p := PlacementAvailability{Keyspaces: slices.Sorted(slices.Values(groups[placement]))}
		for _, l := range s.distinctLevels(placement) {
			at := quorum.Place{Ring: s.View.Ring, Placement: placement, Self: l.coordinator}
			p.Levels = append(p.Levels, LevelAvailability{
				Level: l.level.String(), Datacenter: l.datacenter,
				Reads:  s.outcome(at, l.level.Reads, (*Member).servesReads),
				Writes: s.outcome(at, l.level.Writes, (*Member).servesWrites),
			})
		}
		a.Placements = append(a.Placements, p)
	}
	return a
}

// coordinatedLevel is a level with its coordinator, which matters only to a local level.
type coordinatedLevel struct {
	level       quorum.Level
	datacenter  string
	coordinator ring.NodeID
}

// distinctLevels lists the levels of a placement that need different replicas, about the weakest first.
func (s *Snapshot) distinctLevels(placement int) []coordinatedLevel {
	current, next := s.View.Ring.Factors(placement), s.View.Ring.NextFactors(placement)
	spread := len(current) > 1 || len(next) > 1
	levels := []coordinatedLevel{{level: quorum.One}}
	for _, l := range []quorum.Level{quorum.Two, quorum.Three} {
		if majority, _ := quorum.Quorum.Need(current.Sum()); int(l) != majority && int(l) < current.Sum() {
			levels = append(levels, coordinatedLevel{level: l})
		}
	}
	if !spread {
		return append(levels, coordinatedLevel{level: quorum.Quorum}, coordinatedLevel{level: quorum.All})
	}
	// In a datacenter without replicas, the local levels are the same as one and quorum.
	coordinators := map[string]ring.NodeID{}
	for i := range s.Members {
		if m := &s.Members[i]; current.In(m.Datacenter) > 0 || next.In(m.Datacenter) > 0 {
			coordinators[m.Datacenter] = m.ID
		}
	}
	for _, l := range []quorum.Level{quorum.LocalOne, quorum.LocalQuorum} {
		for _, datacenter := range slices.Sorted(maps.Keys(coordinators)) {
			levels = append(levels, coordinatedLevel{l, datacenter, coordinators[datacenter]})
		}
	}
	return append(levels, coordinatedLevel{level: quorum.Quorum}, coordinatedLevel{level: quorum.EachQuorum}, coordinatedLevel{level: quorum.All})
}

// outcome judges the reads or the writes of one level, whose replica sets come from setsOf.
func (s *Snapshot) outcome(at quorum.Place, setsOf func(quorum.Sets, *quorum.Place) (quorum.Sets, error), serves func(*Member, token.RangeID) bool) Outcome {
	var o Outcome
	needed := make([]bool, len(s.Members))
	var buf [4]quorum.Set
	for at.Range = range token.RangeID(token.Ranges) {
		writers := at.Ring.Writers(at.Placement, at.Range)
		var serving quorum.Replicas
		for i, m := range writers {
			if serves(&s.Members[m], at.Range) {
				serving.Add(i)
			}
		}
		sets, err := setsOf(buf[:0], &at)
		if err != nil || !sets.Reached(serving) {
			o.FailingRanges++
			continue
		}
		for i := range serving.All() {
			others := serving
			if others.Remove(i); !sets.Reached(others) {
				needed[writers[i]] = true
			}
		}
	}
	for i := range s.Members {
		if needed[i] {
			o.Needed = append(o.Needed, s.Members[i].ID.String())
		}
	}
	return o
}

// impaired reports whether a member refuses any read or write.
func (m *Member) impaired() bool {
	return !m.servesWrites(noRange) || len(m.Report.Repair.Quarantined) > 0
}

func (m *Member) servesWrites(token.RangeID) bool {
	r := m.Report
	return r != nil && !r.Disk.Full && r.Stalled == "" && !r.diskHangs()
}

// servesReads counts all of a quarantined range as unreadable, although only some of its rows may be.
func (m *Member) servesReads(rng token.RangeID) bool {
	r := m.Report
	if r == nil {
		return false
	}
	_, quarantined := slices.BinarySearch(r.Repair.Quarantined, int(rng))
	refuses := r.Stalled != "" && slices.Contains(r.Unready, r.Stalled)
	return !quarantined && !refuses
}
