package datadir

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// table is a table of the newest catalog, and where its ranges are read.
type table struct {
	*schema.TableView
	// complete is, for each directory, the ranges of which it is a complete replica.
	complete []token.Set

	mu sync.Mutex // guards the fields below
	// ranges is complete without what is damaged. It is replaced, never changed in place.
	ranges []token.Set
	// undecodable is the keys that a rescue passes over.
	undecodable map[storedKey]bool
}

func (s *Source) newTable(view *schema.TableView) *table {
	t := &table{TableView: view, undecodable: map[storedKey]bool{}}
	for _, d := range s.dirs {
		// The newest catalog rules out rows that a node has given away since, and its own one
		// those that it had not received yet. A node that never heard of the table is a replica
		// that has missed all its writes.
		complete := completeRanges(s.newest.view, view, d.node)
		if own := d.view.Table(view.ID); own != nil {
			complete = complete.And(completeRanges(d.view, own, d.node))
		}
		var quarantined token.Set
		for _, g := range d.gaps {
			if !g.Meets(tableSpan(view.ID)) {
				continue
			}
			for _, r := range g.Ranges {
				quarantined.Add(r)
			}
		}
		quarantined = quarantined.And(complete)
		switch {
		case quarantined.Empty():
		case s.opts.Rescue:
			s.warnOfRescue("%s was read although its node had %d ranges of %s in quarantine", d.path, quarantined.Len(), view.ClientName())
			quarantined = token.Set{}
		default:
			s.warnf("%s is not used for %d ranges of %s: its node had them in quarantine", d.path, quarantined.Len(), view.ClientName())
		}
		t.complete = append(t.complete, complete)
		t.ranges = append(t.ranges, complete.Without(quarantined))
	}
	return t
}

// completeRanges are the ranges of a table that a node has all of, by one catalog. During a
// topology change the old replicas get every write to its end, and the new ones count from the cutover.
func completeRanges(v *schema.View, t *schema.TableView, node ring.NodeID) (set token.Set) {
	member, ok := v.Ring.Index(node)
	if !ok {
		return set
	}
	for r := range token.AllRanges().All() {
		if slices.Contains(v.Ring.Current(t.Placement, r), member) || slices.Contains(v.Ring.Replicas(t.Placement, r), member) {
			set.Add(r)
		}
	}
	return set
}

// tableSpan is all keys of a table.
func tableSpan(id uint32) storage.Span {
	return storage.Span{
		Lower: record.AppendSpacePrefix(nil, id, record.SpaceHeads),
		Upper: record.AppendSpacePrefix(nil, id, record.SpaceWindows+1),
	}
}

// readable returns the ranges to read from each directory.
func (t *table) readable() []token.Set {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ranges
}

// exclude stops reading some ranges from a directory, and returns how many it was still read for.
func (t *table) exclude(dir int, ranges token.Set) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	lost := t.ranges[dir].And(ranges)
	t.ranges = slices.Clone(t.ranges)
	t.ranges[dir] = t.ranges[dir].Without(lost)
	return lost.Len()
}

// CoverageError says that the directories hold too few replicas of some ranges of a table.
type CoverageError struct {
	Table string
	Level quorum.Level
	// Absent is how many ranges no directory holds, and Short how many others are below the level.
	Absent, Short int
	// Lacking describes each replica of those ranges that cannot be used.
	Lacking []string
	// Damaged says that a rescue would use some of them.
	Damaged bool
}

// Error says what is missing, and what would help.
func (e *CoverageError) Error() string {
	if e.Damaged {
		return e.shortage() + ". Or read all that is left in the damaged directories with --rescue, although deleted or older rows may reappear"
	}
	return e.shortage()
}

func (e *CoverageError) shortage() string {
	lacking := listSome(e.Lacking)
	if e.Absent > 0 {
		return fmt.Sprintf("%d of the %d ranges of %s cannot be read from any given directory. Missing or unusable: %s. "+
			"Add intact directories of these nodes, or choose other tables with --table", e.Absent, token.Ranges, e.Table, lacking)
	}
	return fmt.Sprintf("the directories hold too few replicas of %d of the %d ranges of %s for level %s, so acknowledged writes and "+
		"deletions may be missing. Missing or unusable: %s. Add intact directories of these nodes, or accept that with --level one",
		e.Short, token.Ranges, e.Table, e.Level, lacking)
}

// checkCoverage returns a *CoverageError unless the readable ranges meet the level everywhere.
func (s *Source) checkCoverage(t *table, readable []token.Set) error {
	if s.opts.Rescue {
		readable = t.complete // a damaged replica counts, with whatever can be read of it
	}
	view := s.newest.view
	failure := &CoverageError{Table: t.ClientName(), Level: s.opts.Level}
	lacking := map[string]bool{}
	for r := range token.AllRanges().All() {
		var given, counted quorum.Replicas
		var others []*ring.Member
		for i, member := range view.Ring.Writers(t.Placement, r) {
			m := view.Ring.Member(member)
			dir := s.indexOf(m.ID)
			if dir >= 0 && readable[dir].Has(r) {
				given.Add(i)
			}
			// What precedes the damage in a log is a true earlier state, but lacks acknowledged writes.
			if given.Has(i) && (!s.dirs[dir].store.LostRows || s.opts.Rescue) {
				counted.Add(i)
			} else {
				others = append(others, m)
			}
		}
		sets, err := s.opts.Level.Reads(nil, &quorum.Place{Ring: view.Ring, Placement: t.Placement, Range: r, Self: s.dirs[0].node})
		switch {
		case err != nil:
			return fmt.Errorf("table %s: %w", t.ClientName(), err)
		case given == 0:
			failure.Absent++
		case s.opts.Level != quorum.One && !enough(sets, counted):
			failure.Short++
		default:
			continue
		}
		for _, m := range others {
			why, damaged := s.whyLacking(t, r, m)
			lacking[why] = true
			failure.Damaged = failure.Damaged || damaged
		}
	}
	if failure.Absent+failure.Short == 0 {
		return nil
	}
	failure.Lacking = slices.Sorted(maps.Keys(lacking))
	return failure
}

// enough is Sets.Reached, but asks for no more replicas than there are: a cluster may have fewer
// nodes than its replication factor.
func enough(sets quorum.Sets, given quorum.Replicas) bool {
	return !slices.ContainsFunc(sets, func(set quorum.Set) bool {
		return (set.Members & given).Len() < min(set.Need, set.Members.Len())
	})
}

func (s *Source) whyLacking(t *table, r token.RangeID, m *ring.Member) (why string, damaged bool) {
	dir := s.indexOf(m.ID)
	switch {
	case dir < 0:
		return describe(m), false
	case t.complete[dir].Has(r):
		return s.dirs[dir].path + " (damaged)", true
	}
	return s.dirs[dir].path + " (it had not received them yet)", false
}

// checkHorizons looks for a directory that may hold rows whose tombstones another has collected.
// No member's write fence is ever below a GC horizon, so such a directory is from an earlier time.
func (s *Source) checkHorizons() error {
	for i, d := range s.dirs {
		for j, newer := range s.dirs {
			horizon := s.sharedHorizon(i, j)
			if i == j || d.fence.Seconds() >= horizon {
				continue
			}
			problem := fmt.Sprintf("%s (last running at %s) is much older than %s, which has collected the tombstones up to %s",
				d.path, formatTime(d.lastRun), newer.path, formatTime(time.Unix(horizon, 0)))
			if !s.opts.AllowDeletedRows {
				return fmt.Errorf("%s: deleted rows could come back. Leave it out, or accept that with --allow-deleted-rows", problem)
			}
			s.warnf("%s: deleted rows may come back", problem)
			break
		}
	}
	return nil
}

// sharedHorizon is the highest GC horizon of directory j among the ranges that are read from both.
func (s *Source) sharedHorizon(i, j int) (horizon int64) {
	var shared token.Set
	for _, t := range s.tables {
		shared = shared.Or(t.ranges[i].And(t.ranges[j]))
	}
	for r := range shared.All() {
		horizon = max(horizon, s.dirs[j].horizons[r])
	}
	return horizon
}
