package coordinator

import (
	"bytes"
	"context"
	"slices"

	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/wire"
)

// arrears is what the replicas of a leg lack of what it has merged.
type arrears []debt

// debt is what one replica lacks of a panel's ranges.
type debt struct {
	panel *panel
	to    ring.NodeID
	rows  []owed
}

type owed struct{ key, fragment []byte }

func (a *arrears) add(p *panel, to ring.NodeID, row owed) {
	i := slices.IndexFunc(*a, func(d debt) bool { return d.panel == p && d.to == to })
	if i < 0 {
		i, *a = len(*a), append(*a, debt{panel: p, to: to})
	}
	(*a)[i].rows = append((*a)[i].rows, row)
}

// settle sends replicas what they lack, in groups with the version and birth of like. Only as many
// replicas were merged as the level needs, so a blocking repair waits for all, as if they were one.
func (s *scanner) settle(ctx context.Context, a arrears, like wire.Group) error {
	c, t := s.c, s.table
	if len(a) == 0 || s.skipRepair || t.ReadRepair == schema.RepairOff {
		return nil
	}
	p := &repair{c: c, extension: s.extension, wake: make(chan struct{}, 1), equals: quorum.NewEquals(quorum.Sets{{Members: 1, Need: 1}}, 1)}
	for _, d := range a {
		for rows := d.rows; len(rows) > 0; {
			g := like
			g.Count = groupLen(rows, c.cfg.GroupBytes, c.repairBytes(s.view))
			slices.SortFunc(rows[:g.Count], func(a, b owed) int { return bytes.Compare(a.key, b.key) })
			for _, row := range rows[:g.Count] {
				g.Entries = record.AppendEntry(g.Entries, row.key, row.fragment)
			}
			p.groups, rows = append(p.groups, repairGroup{target: d.to, wire: g}), rows[g.Count:]
		}
	}
	p.equals.Lacks(0, len(p.groups), true)
	if _, err := p.send(ctx, t); err != nil {
		late := a[0].panel.sets.Timeout(0, false)
		late.Got = late.Need - 1
		return p.explain(late)
	}
	return nil
}

// groupLen is how many of some rows go into the next group, of about so many bytes. A partition is
// divided only beyond whole.
func groupLen(rows []owed, most, whole int) int {
	size := 0
	for i, row := range rows {
		if size += record.EntrySize(row.key, row.fragment); i == 0 || size <= most {
			continue
		}
		before, _ := record.KeyToken(rows[i-1].key)
		if t, _ := record.KeyToken(row.key); t != before || size > whole {
			return i
		}
	}
	return len(rows)
}
