package antientropy

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"sync"

	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

// summary is what was last read of a range's leaves. It holds until the view or a leaf
// changes.
type summary struct {
	view    *schema.View
	changes uint64
	roots   []root // by placement
	tables  []tableSummary
}

// purgeable reports whether something of a range in a placement may be dropped, given the horizon
// and when values of cells have expired.
func (l *summary) purgeable(placement int, horizon, expired int64) bool {
	r := &l.roots[placement]
	return r.oldest <= horizon || r.expires <= expired
}

// root is the hash of a range's leaves in one placement.
type root struct {
	sum     uint64
	windows bool // a clean leaf is of a window, so that a replica may have hashed it from sums
	settled bool // all leaves are clean; else sum means nothing
	// The smallest of the clean leaves' Oldest and Expires: from there on a
	// horizon changes sum, and values have expired.
	oldest, expires int64
}

// tableSummary counts a range's leaves of one table.
type tableSummary struct {
	table        uint32
	clean, dirty int
}

// summaryCache holds the last summary of each range. It is safe for concurrent use.
type summaryCache struct {
	env *Env

	mu      sync.Mutex // guards byRange
	byRange [token.Ranges]*summary
}

// of returns what is known of a range, as of a moment after the call.
func (c *summaryCache) of(ctx context.Context, v *schema.View, id token.RangeID) (*summary, error) {
	changes, _ := c.env.Leaves.Activity(id)
	c.mu.Lock()
	known := c.byRange[id]
	c.mu.Unlock()
	if known != nil && known.view == v && known.changes == changes {
		return known, nil
	}
	leaves, err := c.env.Leaves.InRange(ctx, id)
	if err != nil {
		return nil, err
	}
	l := newSummary(v, id, leaves)
	l.changes = changes
	c.mu.Lock()
	c.byRange[id] = l
	c.mu.Unlock()
	return l, nil
}

// root is the root of a range here.
func (c *summaryCache) root(ctx context.Context, v *schema.View, r shared) (*root, error) {
	placement, ok := v.Ring.PlacementNamed(r.placement)
	if !ok {
		return &root{}, nil
	}
	l, err := c.of(ctx, v, r.id)
	if err != nil {
		return nil, err
	}
	return &l.roots[placement], nil
}

// summedRanges lists the ranges whose roots may rest on the sums of runs, here or on a peer.
func (c *summaryCache) summedRanges(ctx context.Context, v *schema.View, ranges []shared) (summed map[shared]bool, err error) {
	summed = map[shared]bool{}
	for _, r := range ranges {
		root, err := c.root(ctx, v, r)
		if err != nil {
			return nil, err
		}
		summed[r] = root.windows
	}
	return summed, nil
}

// oldestDeletion is the smallest deletion or expiry that is stored, in Unix seconds, as
// ranges were last looked at; record.Never if there is none.
func (c *summaryCache) oldestDeletion(v *schema.View) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	oldest := record.Never
	for id, l := range c.byRange {
		for p := 0; l != nil && l.view == v && p < len(l.roots); p++ {
			if overlap.Holds(v, overlap.Range{Placement: p, ID: token.RangeID(id)}, c.env.Self) {
				oldest = min(oldest, l.roots[p].oldest)
			}
		}
	}
	return oldest
}

// leafCounts adds the summaries up, by table.
func (c *summaryCache) leafCounts() map[uint32]tableSummary {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := map[uint32]tableSummary{}
	for _, l := range c.byRange {
		if l == nil {
			continue
		}
		for _, t := range l.tables {
			sum := counts[t.table]
			counts[t.table] = tableSummary{t.table, sum.clean + t.clean, sum.dirty + t.dirty}
		}
	}
	return counts
}

// newSummary hashes the leaves of a range into its roots. Leaves of which nothing is
// left in canonical form count as no leaves: a peer may have none.
func newSummary(v *schema.View, id token.RangeID, leaves []record.LeafState) *summary {
	l := &summary{view: v, roots: make([]root, v.Ring.Placements())}
	for p := range l.roots {
		sum := sha256.New()
		l.roots[p] = root{settled: true, oldest: record.Never, expires: record.Never}
		var scratch []byte
		for i := range leaves {
			leaf := &leaves[i]
			if !overlap.Covers(v, overlap.Range{Placement: p, ID: id}, leaf.Leaf) {
				continue
			}
			l.count(leaf)
			if !leaf.Clean {
				l.roots[p].settled = false
				continue
			}
			l.roots[p].windows = l.roots[p].windows || leaf.Space == record.SpaceWindows
			l.roots[p].oldest = min(l.roots[p].oldest, leaf.Oldest)
			l.roots[p].expires = min(l.roots[p].expires, leaf.Expires)
			if leaf.Keys > 0 {
				scratch = append(leaf.Leaf.Append(scratch[:0]), leaf.Sum[:]...)
				sum.Write(binary.BigEndian.AppendUint64(scratch, leaf.Keys)) // a hash never returns an error
			}
		}
		l.roots[p].sum = binary.BigEndian.Uint64(sum.Sum(scratch[:0]))
	}
	return l
}

func (l *summary) count(leaf *record.LeafState) {
	if n := len(l.tables); n == 0 || l.tables[n-1].table != leaf.Table {
		l.tables = append(l.tables, tableSummary{table: leaf.Table})
	}
	t := &l.tables[len(l.tables)-1]
	if leaf.Clean {
		t.clean++
	} else {
		t.dirty++
	}
}
