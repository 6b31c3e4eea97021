package runs

import (
	"bytes"
	"errors"

	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// A merge takes a row the cheapest way that gives the same row:
//
//   - A pack within whose keys no other input has a row is copied, and its values are not decoded.
//   - Another row that only one input has is passed from pack to pack, as fields.
//   - A row with several fragments is built, merged and taken apart again, as a seal does with all.

// sole returns the child that alone has the present key, if that is a run's; otherwise nil.
func (it *Iter) sole() *child {
	if c := it.heap[0]; c.packed() && !it.Scattered() {
		return c
	}
	return nil
}

// othersBeyond reports whether all children but the first have their next rows after a key.
func (it *Iter) othersBeyond(key []byte) bool {
	for _, other := range it.heap[1:min(3, len(it.heap))] { // one of these is the second in the heap
		if bytes.Compare(other.key, key) <= 0 {
			return false
		}
	}
	return true
}

// mayCopy reports whether the pack that a child has just entered can stay as it is, without making
// the output larger than packing its rows again would.
func (p *piece) mayCopy(it *Iter, c *child) bool {
	if c.row != 0 || !c.pack.Sufficient() {
		return false
	}
	if w := &p.job.builder.writer; w.Len() > 0 && !w.Sufficient() {
		return false // the open pack needs more rows
	}
	if p.job.mayBeFast(c) && !p.job.interim {
		return false
	}
	return it.othersBeyond(lastKey(c.pack))
}

// copyPack writes a child's pack, and moves the child to the pack's last row.
func (p *piece) copyPack(it *Iter, c *child) error {
	encoded := c.pack.Encoded()
	if err := p.endPack(p.job.builder.writer.Len()); err != nil {
		return err
	}
	if err := p.coverPack(c.pack, c.source); err != nil {
		return err
	}
	p.copied += int64(c.pack.Len())
	c.row, c.key = c.pack.Len()-1, lastKey(c.pack)
	fast := p.job.mayBeFast(c)
	if err := p.copySynopsis(it, c, fast); err != nil {
		return err
	}
	return p.writePack(c.key, encoded, fast)
}

// pass adds a child's row to the open pack.
func (p *piece) pass(it *Iter, c *child) error {
	row, err := p.job.builder.writer.Pass(c.pack, c.row)
	if errors.Is(err, pack.ErrCorrupt) {
		it.culprit = c.source
		return undecodable(err)
	}
	if err != nil {
		return err
	}
	p.rows.rows++
	p.rows.raw += int64(row.Size) + rowOverhead
	return p.cover(c.pack, c.row, row.Latest)
}

// coverPack adds all rows of a pack that is written as it is to the output's volume, times and filters.
// input is nil for a pack from another node.
func (p *piece) coverPack(rows *pack.Pack, input *source) error {
	header, err := pack.ReadHeader(rows.Encoded())
	if err != nil {
		return err
	}
	p.rows.rows += int64(header.Rows)
	p.rows.raw += int64(header.Size + header.Rows*rowOverhead)

	// A dense pack has one partition, in the order of its times. So its ends cover it, and the other keys
	// need not be built. But a gap in the input's times must stay: it keeps reads away from late rows.
	first := rows.Key(0)
	times := timeRange{leading(rows.Suffix(0)), leading(rows.Suffix(rows.Len() - 1))}
	if input != nil && rows.Dense() && input.hasNoGap(first, times) {
		p.rows.coverRange(first, times, header.Latest)
		return p.job.filters.add(first)
	}
	for i := 0; i < rows.Len() && err == nil; i++ {
		err = p.cover(rows, i, header.Latest)
	}
	return err
}

// cover adds a row of an input's pack to the output's times and filters.
func (p *piece) cover(from *pack.Pack, row int, latest int64) error {
	key := from.Key(row)
	p.rows.cover(key, from.Suffix(row), latest)
	return p.job.filters.add(key)
}

// CopiedRows counts the merged rows whose packs were copied, from the start.
func (s *Store) CopiedRows() int64 { return s.copied.Load() }
