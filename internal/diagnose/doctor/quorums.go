package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// outage is a state of the cluster in which some replicas do not serve.
type outage struct {
	// serves reports whether a member serves a range.
	serves func(member uint16, rng token.RangeID) bool
	// blamed are the members in question. A lost quorum counts only if one of them belongs to it.
	blamed func(member uint16) bool
}

// lostQuorum is a quorum that the keyspaces of one placement lack in some ranges.
type lostQuorum struct {
	keyspaces  []string
	datacenter string // empty: the quorum of all replicas
	ranges     int
	missing    map[uint16]bool // the replicas of those ranges that do not serve
}

func (l *lostQuorum) String() string {
	subject := "keyspace "
	if len(l.keyspaces) > 1 {
		subject = "keyspaces "
	}
	subject += units.List(l.keyspaces, namesMax)
	where := ""
	if l.datacenter != "" {
		where = " in datacenter " + l.datacenter
	}
	return fmt.Sprintf("no quorum%s for %d of %d ranges of %s", where, l.ranges, token.Ranges, subject)
}

// keyspacesByPlacement groups the keyspaces with online tables. Those of a placement have the same
// replicas, so the cost of a check does not grow with the number of keyspaces.
func keyspacesByPlacement(v *schema.View, ignored []string) map[int][]string {
	groups := map[int][]string{}
	seen := map[string]bool{}
	for _, t := range v.OnlineTables() {
		if !seen[t.Keyspace] && !slices.Contains(ignored, t.Keyspace) {
			groups[t.Placement] = append(groups[t.Placement], t.Keyspace)
		}
		seen[t.Keyspace] = true
	}
	return groups
}

// lostQuorums lists the quorums that an outage takes away: of all replicas, and in each datacenter.
func (s *Snapshot) lostQuorums(o outage, ignored []string) []*lostQuorum {
	var all []*lostQuorum
	groups := keyspacesByPlacement(s.View, ignored)
	for _, placement := range slices.Sorted(maps.Keys(groups)) {
		byDatacenter := map[string]*lostQuorum{}
		at := quorum.Place{Ring: s.View.Ring, Placement: placement, Self: s.Self}
		for at.Range = range token.RangeID(token.Ranges) {
			for datacenter, missing := range o.shortSets(&at) {
				lost := byDatacenter[datacenter]
				if lost == nil {
					lost = &lostQuorum{keyspaces: groups[placement], datacenter: datacenter, missing: map[uint16]bool{}}
					byDatacenter[datacenter] = lost
				}
				lost.ranges++
				for _, m := range missing {
					lost.missing[m] = true
				}
			}
		}
		all = append(all, slices.SortedFunc(maps.Values(byDatacenter), func(a, b *lostQuorum) int {
			return cmp.Compare(a.datacenter, b.datacenter)
		})...)
	}
	return all
}

// shortSets returns, by datacenter, the replicas that are missing from the quorums that one range
// cannot reach. It uses the coordinator's rules for writes, which during a topology change need a
// quorum of the current replicas and one of the next.
func (o outage) shortSets(at *quorum.Place) map[string][]uint16 {
	levels := []quorum.Level{quorum.Quorum}
	if len(at.Ring.Factors(at.Placement)) > 1 {
		levels = append(levels, quorum.EachQuorum)
	}
	writers := at.Ring.Writers(at.Placement, at.Range)
	var short map[string][]uint16
	var buf [4]quorum.Set
	for _, level := range levels {
		sets, _ := level.Writes(buf[:], at) // only numbered and local levels can fail
		for _, set := range sets {
			var missing []uint16
			for i := range set.Members.All() {
				if !o.serves(writers[i], at.Range) {
					missing = append(missing, writers[i])
				}
			}
			if set.Members.Len()-len(missing) >= set.Need || !slices.ContainsFunc(missing, o.blamed) {
				continue
			}
			if short == nil {
				short = map[string][]uint16{}
			}
			short[set.Datacenter] = append(short[set.Datacenter], missing...)
		}
	}
	return short
}

// majority counts the catalog's voters, and those of them that are up.
func (s *Snapshot) majority(isUp func(member uint16) bool) (up, voters int) {
	for i := range s.Members {
		if !s.Members[i].Voter {
			continue
		}
		voters++
		if isUp(uint16(i)) {
			up++
		}
	}
	return up, voters
}
