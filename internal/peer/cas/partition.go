package cas

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// Partition is merged fragments of one partition, tombstones included: what replicas have
// answered, what a proposal writes, or one laid over the other. It never changes the bytes that it
// is given, and keeps referring to them.
type Partition struct {
	Head []byte // empty if there is none
	rows []row  // by suffix
}

type row struct{ suffix, fragment []byte }

func compareRows(a, b row) int { return bytes.Compare(a.suffix, b.suffix) }

// FromSlice reads a replica's head and its entries of suffix and fragment, in either order.
func FromSlice(head, entries []byte) (Partition, error) {
	p := Partition{Head: head}
	for len(entries) > 0 {
		suffix, fragment, rest, err := record.NextEntry(entries)
		if err != nil {
			return Partition{}, fmt.Errorf("cas: a replica's rows: %w", err)
		}
		p.rows = append(p.rows, row{suffix, fragment})
		entries = rest
	}
	p.normalize()
	return p, nil
}

// FromEntries reads entries of key and fragment, which must all be of one partition of a table.
func FromEntries(table uint32, partition, entries []byte) (Partition, error) {
	var p Partition
	for len(entries) > 0 {
		key, fragment, rest, err := record.NextEntry(entries)
		if err != nil {
			return Partition{}, fmt.Errorf("cas: a mutation: %w", err)
		}
		k, err := record.ParseKey(key)
		switch {
		case err != nil:
			return Partition{}, fmt.Errorf("cas: a mutation: %w", err)
		case k.Table != table || k.Space == record.SpacePaxos || !bytes.Equal(k.Partition, partition):
			return Partition{}, errors.New("cas: a conditional write can only change the partition that it reads")
		case k.Space == record.SpaceHeads:
			p.Head = merge(record.SpaceHeads, p.Head, fragment)
		default:
			p.rows = append(p.rows, row{k.Suffix, fragment})
		}
		entries = rest
	}
	p.normalize()
	return p, nil
}

// normalize sorts the rows, and merges those with one suffix.
func (p *Partition) normalize() {
	slices.SortFunc(p.rows, compareRows)
	kept := p.rows[:0]
	for _, r := range p.rows {
		last := len(kept) - 1
		if last >= 0 && compareRows(kept[last], r) == 0 {
			kept[last].fragment = merge(record.SpaceRows, kept[last].fragment, r.fragment)
		} else {
			kept = append(kept, r)
		}
	}
	p.rows = kept
}

// merge joins two fragments, of which either may be empty. What cannot be decoded yields poison,
// which fails where it is read.
func merge(space record.Space, a, b []byte) []byte {
	switch {
	case len(a) == 0:
		return b
	case len(b) == 0 || bytes.Equal(a, b):
		return a
	}
	var m record.Merger
	m.Reset(space)
	m.Add(a)
	m.Add(b)
	return m.Finish(nil)
}

// Merge merges another partition into p.
func (p *Partition) Merge(other Partition) {
	p.Head = merge(record.SpaceHeads, p.Head, other.Head)
	if len(other.rows) == 0 {
		return
	}
	a, b := p.rows, other.rows
	merged := make([]row, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		switch order := compareRows(a[0], b[0]); {
		case order < 0:
			merged, a = append(merged, a[0]), a[1:]
		case order > 0:
			merged, b = append(merged, b[0]), b[1:]
		default:
			merged = append(merged, row{a[0].suffix, merge(record.SpaceRows, a[0].fragment, b[0].fragment)})
			a, b = a[1:], b[1:]
		}
	}
	p.rows = append(append(merged, a...), b...)
}

// Equal reports whether two partitions have the same bytes.
func (p *Partition) Equal(other Partition) bool {
	return bytes.Equal(p.Head, other.Head) && slices.EqualFunc(p.rows, other.rows, func(a, b row) bool {
		return bytes.Equal(a.suffix, b.suffix) && bytes.Equal(a.fragment, b.fragment)
	})
}

// Rows yields suffixes and fragments, in the order of suffixes or in reverse.
func (p *Partition) Rows(reverse bool) iter.Seq2[[]byte, []byte] {
	return func(yield func(suffix, fragment []byte) bool) {
		for i := range p.rows {
			if reverse {
				i = len(p.rows) - 1 - i
			}
			if !yield(p.rows[i].suffix, p.rows[i].fragment) {
				return
			}
		}
	}
}

// Rewrite replaces each row's fragment by what a function returns for it, and removes the row if
// that is empty. After an error p is unchanged.
func (p *Partition) Rewrite(change func(suffix, fragment []byte) ([]byte, error)) error {
	var kept []row
	for _, r := range p.rows {
		fragment, err := change(r.suffix, r.fragment)
		if err != nil {
			return err
		}
		if len(fragment) > 0 {
			kept = append(kept, row{bytes.Clone(r.suffix), fragment}) // or the suffix would keep a replica's whole response in memory
		}
	}
	p.rows = kept
	return nil
}

// Last returns the suffix that Rows yields last; nil if there are no rows.
func (p *Partition) Last(reverse bool) []byte {
	for suffix := range p.Rows(!reverse) {
		return append([]byte{}, suffix...)
	}
	return nil
}

// Entries is the inverse of FromEntries.
func (p *Partition) Entries(shape *record.Shape, t token.Token, partition []byte) (entries []byte, err error) {
	var key []byte
	if len(p.Head) > 0 {
		key = shape.AppendHeadKey(key, t, partition)
		entries = record.AppendEntry(entries, key, p.Head)
	}
	for _, r := range p.rows {
		if key, err = shape.AppendRowKey(key[:0], t, partition, r.suffix); err != nil {
			return nil, fmt.Errorf("cas: a mutation: %w", err)
		}
		entries = record.AppendEntry(entries, key, r.fragment)
	}
	return entries, nil
}
