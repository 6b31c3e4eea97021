package document

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/ring"
)

// Shortage is that a keyspace wants more replicas than there are nodes for them. It takes
// writes and reads as far as their levels can be reached, and gets the others as nodes join.
type Shortage struct {
	Keyspace   string
	Datacenter string // empty: of any
	Nodes      int
	Factor     int
	// Unplaced says that there are more nodes than Nodes, which own no ranges. Any topology
	// change gives them some. Release 0.2 could create such a keyspace.
	Unplaced bool
}

// String says what is missing, and what can be done.
func (s Shortage) String() string { return s.lack() + ": " + s.remedy() }

func (s Shortage) lack() string {
	needs := fmt.Sprintf("keyspace %s needs %s", s.Keyspace, units.Count(s.Factor, "replica", "replicas"))
	if s.Datacenter != "" {
		needs += " in datacenter " + s.Datacenter
	}
	switch {
	case s.Unplaced:
		return fmt.Sprintf("%s, but has %d, because nodes own no ranges", needs, s.Nodes)
	case s.Nodes == 0:
		return needs + ", but no node can hold any"
	}
	return fmt.Sprintf("%s, but only %s can hold them", needs, units.Count(s.Nodes, "node", "nodes"))
}

func (s Shortage) remedy() string {
	if s.Unplaced {
		return "set its current replication again (dunlin keyspace replication)"
	}
	return fmt.Sprintf("start %d more with --join, or lower the replication factor (dunlin keyspace replication)", s.Factor-s.Nodes)
}

// wayToLeave says what ends the shortages that keep some nodes from leaving. The usual remedy does not
// serve for dead nodes: a join and a change of replication both wait for them, and so does the
// replacement of one of several. Only a change that is queued lets their removal go first.
func (d *Document) wayToLeave(kind string, nodes int, few []Shortage) string {
	if kind != client.KindRemove {
		return few[0].remedy()
	}
	way := "replace the node (dunlin node replace)"
	if nodes > 1 {
		way = "start all but one of them again, and replace that one (dunlin node replace)"
	}
	var keyspaces []string
	for _, s := range few {
		keyspaces = append(keyspaces, s.Keyspace)
	}
	return fmt.Sprintf("%s; or lower the replication of %s (dunlin keyspace replication, without --wait), and repeat the removal",
		way, strings.Join(slices.Compact(keyspaces), ", "))
}

// Shortages lists the keyspaces that want more replicas than there are nodes: now, or after
// the change on its way and the queue. If there is no change, it also lists those with unplaced replicas.
func (d *Document) Shortages(after bool) (all []Shortage) {
	if d.Layout.Change == nil {
		all = d.unplaced()
	}
	for _, few := range d.tooFewNodes(after) {
		listed := slices.ContainsFunc(all, func(s Shortage) bool { return s.Keyspace == few.Keyspace && s.Datacenter == few.Datacenter })
		passing := after && d.endsByQueue(few)
		if !listed && !passing {
			all = append(all, few)
		}
	}
	return all
}

func (d *Document) unplaced() (all []Shortage) {
	for _, k := range d.Schema.Keyspaces {
		part, whole := d.Layout.Placeable(k.Replication)
		if whole || k.Offline() {
			continue
		}
		for _, dc := range slices.Sorted(maps.Keys(k.Replication.Factors)) {
			if factor := k.Replication.Factors[dc]; part.Factors[dc] < factor {
				all = append(all, Shortage{Keyspace: k.Name, Datacenter: dc, Nodes: part.Factors[dc], Factor: factor, Unplaced: true})
			}
		}
	}
	return all
}

func (d *Document) tooFewNodes(after bool) (all []Shortage) {
	in := map[string]int{}
	for _, m := range d.Layout.Members {
		if after && m.Stays() || !after && m.State != ring.Joining {
			in[m.Datacenter]++
			in[""]++ // replicas of SimpleStrategy may be anywhere
		}
	}
	for _, k := range d.Schema.Keyspaces {
		if k.Offline() {
			continue
		}
		placed := k.Replication
		if after {
			placed = placed.After()
		}
		for _, dc := range slices.Sorted(maps.Keys(placed.Factors)) {
			if factor := placed.Factors[dc]; in[dc] < factor {
				all = append(all, Shortage{Keyspace: k.Name, Datacenter: dc, Nodes: in[dc], Factor: factor})
			}
		}
	}
	return all
}
