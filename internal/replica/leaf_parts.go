package replica

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/replica/quarantine"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Parts cuts a gap by the leaves that have rows in it. The parts are in the order of their keys.
func (ls *Leaves) Parts(ctx context.Context, g storage.Gap) (parts []storage.Gap, err error) {
	for c := range ls.committers {
		err := ls.engine.Between(ctx, c, func() error {
			for _, s := range ls.committers[c].list {
				parts = s.appendParts(parts, g)
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("replica: look for what is damaged: %w", err)
		}
	}
	slices.SortFunc(parts, func(a, b storage.Gap) int { return bytes.Compare(a.Lower, b.Lower) })
	return parts, nil
}

// appendParts appends what a gap has of the set's leaves.
func (s *leafSet) appendParts(parts []storage.Gap, g storage.Gap) []storage.Gap {
	var all storage.Span
	all.Lower, _ = s.leaf(0).Bounds()
	_, all.Upper = s.leaf(token.Ranges - 1).Bounds()
	for _, span := range g.Spans() {
		g.Span = span.Both(all)
		if g.Empty() {
			continue
		}
		// The span lies in one window or space, so its bounds differ only from their tokens on.
		first, last := token.RangeID(0), token.RangeID(token.Ranges-1)
		if l, ok := record.LeafOf(g.Lower); ok {
			first = l.Range
		}
		if l, ok := record.LeafOf(g.Upper); ok && !bytes.Equal(g.Upper, all.Upper) {
			last = l.Range
		}
		for id := first; id <= last; id++ {
			if !s.known.has(id) {
				continue
			}
			if p := quarantine.PartOf(g, s.leaf(id)); !p.Empty() {
				parts = append(parts, p)
			}
		}
	}
	return parts
}

// hasLeafOf is false for a row of a leaf that has no rows here, such as one of a range that has moved
// away. The row shows only because its removal was in a damaged block, and no comparison would cover
// it. All committers stand still.
func (ls *Leaves) hasLeafOf(key []byte) bool {
	l, isRow := record.LeafOf(key)
	if !isRow {
		return true
	}
	s := ls.committers[ls.engine.CommitterOf(l.Range)].sets[l.Space][setKey(l)]
	return s != nil && s.known.has(l.Range)
}
