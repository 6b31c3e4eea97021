package runs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/logfile"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
)

// This file finds and removes the rows of evicted generations that cannot be read from their logs. Such
// damage has the physical span of the pointer blocks with those rows, so its repair is that of any block.

// damagedSpansMax limits the spans of one generation, since each is repaired apart. A sector has fewer rows.
const damagedSpansMax = 64

// noteDamagedRow remembers where a read of a block's row has met damage, and returns the error.
func (s *Store) noteDamagedRow(g *source, block *rowlog.Block, err error) error {
	if pebble.IsCorruptionError(err) {
		g.logged.damaged.Store(new(bytes.Clone(block.Key())))
		if s.env.Damaged != nil {
			s.env.Damaged(err)
		}
	}
	return err
}

// UnreportedDamage returns the logical keys at which jobs have met damaged rows since the last call. A
// generation that cannot be sealed keeps its logs, so its repair should not wait for the scrub.
func (s *Store) UnreportedDamage() (keys [][]byte) {
	for _, src := range s.list() {
		if src.kind != logged || !src.logged.unreported.Swap(false) {
			continue
		}
		if key := src.logged.damaged.Load(); key != nil {
			keys = append(keys, *key)
		}
	}
	return keys
}

// NoteReadable has a logged generation sealed without further pause, since the damage in a span has passed.
// Erasures wait for that seal.
func (s *Store) NoteReadable(span PhysicalSpan) {
	if g := s.sourceOf(span); g != nil && g.kind == logged {
		s.jobs.retry([]*source{g})
	}
}

// eachBlock calls visit with the pointer blocks of a physical span, until visit returns false or an error.
// A span outside an evicted generation has none.
func (s *Store) eachBlock(span PhysicalSpan, visit func(*source, *rowlog.Block) (more bool, err error)) error {
	it, err := s.NewIter(IterOptions{}) // which keeps the logs open
	if err != nil {
		return err
	}
	defer it.Close() // root's error is returned below
	at := slices.IndexFunc(it.sources, func(src *source) bool { return bytes.HasPrefix(span.Lower, src.prefix) })
	if at < 0 || it.sources[at].kind != logged || it.sources[at].isBuffered() {
		return nil
	}
	g := it.sources[at]
	if span = span.intersect(g.rows()); span.empty() {
		return nil
	}
	var block rowlog.Block
	it.root.SetBounds(span.Lower, span.Upper)
	for ok := it.root.First(); ok; ok = it.root.Next() {
		if err := loadBlock(&block, g, it.root); err != nil {
			return err
		}
		if more, err := visit(g, &block); !more || err != nil {
			return err
		}
	}
	return it.root.Error()
}

// readRows returns the error of the first row of a block that cannot be read.
func readRows(block *rowlog.Block) error {
	for row := range block.Len() {
		if _, _, err := block.Row(row); err != nil {
			return err
		}
	}
	return nil
}

// readLoggedRows reads the rows that the pointer blocks of a span point to.
func (s *Store) readLoggedRows(span PhysicalSpan) error {
	return s.eachBlock(span, func(_ *source, block *rowlog.Block) (bool, error) { return true, readRows(block) })
}

// RowDamage is consecutive pointer blocks with rows that cannot be read.
type RowDamage struct {
	PhysicalSpan
	Err error // of those rows, at most one for each block
}

// DamagedRowsNear returns the pointer block of a part that fails a walk from a logical key on, because of
// a damaged row. The span is logical, and begins no later than that key.
func (s *Store) DamagedRowsNear(part Part, key []byte) (_ Span, found bool, err error) {
	var damaged Span
	blocks := 0
	err = s.eachBlock(PhysicalSpan{Lower: slices.Concat(part.Prefix, key), Upper: part.Upper}, func(g *source, block *rowlog.Block) (bool, error) {
		err := s.noteDamagedRow(g, block, readRows(block))
		if found = pebble.IsCorruptionError(err); found {
			damaged = Span{Lower: least(key, s.firstRow(g, g.key(block.Key()))), Upper: keySpan(block.Key()).Upper}
			return false, nil
		}
		blocks++
		return blocks < 2, err // the key may be the last row of the first block
	})
	return damaged, found, ignoreDamage(err) // the caller finds damage among Pebble's keys by itself
}

// DamagedRows returns all damage among the rows of a part, if a read has met some there, or would near a
// logical key. It then reads the whole generation, since a sector of a log has rows of several leaves.
func (s *Store) DamagedRows(ctx context.Context, part Part, key []byte) (all []RowDamage, err error) {
	g := s.sourceOf(part.PhysicalSpan)
	if g == nil || g.kind != logged {
		return nil, nil
	}
	if _, _, err := s.DamagedRowsNear(part, key); err != nil || g.logged.damaged.Swap(nil) == nil {
		return nil, err
	}
	adjacent := false
	err = s.eachBlock(g.rows(), func(_ *source, block *rowlog.Block) (bool, error) {
		err := readRows(block)
		if !pebble.IsCorruptionError(err) {
			adjacent = false
			return true, cmp.Or(err, ctx.Err())
		}
		found := RowDamage{g.span(keySpan(block.Key())), err}
		if adjacent {
			all[len(all)-1].join(found)
		} else {
			all = append(all, found)
		}
		adjacent = true
		return true, ctx.Err()
	})
	return joinDamage(all, damagedSpansMax), ignoreDamage(err)
}

func (d *RowDamage) join(next RowDamage) { d.Upper, d.Err = next.Upper, errors.Join(d.Err, next.Err) }

// joinDamage joins neighbors until at most so many are left.
func joinDamage(all []RowDamage, limit int) (joined []RowDamage) {
	for group := range slices.Chunk(all, max(1, (len(all)+limit-1)/limit)) {
		for _, next := range group[1:] {
			group[0].join(next)
		}
		joined = append(joined, group[0])
	}
	return joined
}

// ReadLog reads the rows that the store needs of a log. It returns the error of the first that cannot be
// read, and the logical key of its pointer block.
func (s *Store) ReadLog(number uint64) (key []byte, err error) {
	for _, g := range s.list() {
		if g.kind != logged || g.isBuffered() {
			continue
		}
		if !slices.ContainsFunc(g.logged.evicted.Load().logs, func(l *logfile.Held) bool { return l.Number == number }) {
			continue
		}
		err := s.eachBlock(g.rows(), func(_ *source, block *rowlog.Block) (bool, error) {
			key = append(key[:0], block.Key()...)
			return true, readRows(block)
		})
		if err != nil {
			return key, err
		}
	}
	return nil, nil
}

// salvagePointers returns a pointer block without its damaged rows, and without those up to a logical key.
// Those belong to an old version of the block, whose removal was lost. The new key is nil if no row stays.
func salvagePointers(g *source, key, encoded, last []byte) (_, _ []byte, failure error) {
	var block rowlog.Block
	if err := block.Load(key, encoded, g.logged.evicted.Load().logs); err != nil {
		return key, encoded, nil // another version may be able to read it
	}
	key, encoded, err := block.Rewrite(func(row int) bool {
		rowKey, _, err := block.Row(row)
		failure = cmp.Or(failure, ignoreDamage(err))
		return err == nil && bytes.Compare(rowKey, last) > 0
	})
	return key, encoded, cmp.Or(failure, err)
}

// SkipDamagedRows reads all logged rows, and has readers skip those that cannot be read, whatever the error.
// It returns the names of their logs. It is for a store that only reads, and must precede its first Iter.
func (s *Store) SkipDamagedRows() (names []string, err error) {
	logs := map[string]bool{}
	for _, g := range s.list() {
		lost := map[rowlog.Location]bool{}
		err := s.eachBlock(g.rows(), func(_ *source, block *rowlog.Block) (bool, error) {
			for row := range block.Len() {
				if _, _, err := block.Row(row); err != nil {
					lost[block.Location(row)] = true
					logs[logfile.Name(block.Location(row).Log)] = true
				}
			}
			return true, nil
		})
		if err != nil {
			return nil, err
		}
		if len(lost) > 0 {
			state := *g.logged.evicted.Load()
			state.lost = lost
			g.logged.evicted.Store(&state)
		}
	}
	return slices.Sorted(maps.Keys(logs)), nil
}
