package sieve

import (
	"bytes"
	"cmp"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring/token"
)

// Kind says what an entry of a part is. It is the byte before the entry.
type Kind byte

// The kinds. The rows of a partition follow its own entry. A value that says nothing may be empty.
const (
	End       Kind = iota // there are no more
	Partition             // its key, and its visible static row or, raw, its head
	Row                   // its suffix and fragment
)

// Entries reads the entries of a part, which Key and Value alias.
type Entries struct {
	Kind       Kind
	Key, Value []byte
	Err        error // why they have ended early

	rest []byte
}

// Read stands at the first entry of a part.
func Read(p *wire.ScanPart) Entries {
	e := Entries{rest: p.Entries}
	if e.Next(); e.Kind == Row {
		return Entries{Err: record.ErrCorrupt}
	}
	return e
}

// Next moves to the next entry.
func (e *Entries) Next() {
	if len(e.rest) == 0 {
		e.Kind = End
		return
	}
	e.Kind = Kind(e.rest[0])
	if e.Key, e.Value, e.rest, e.Err = record.NextEntry(e.rest[1:]); e.Err != nil || e.Kind != Partition && e.Kind != Row {
		*e = Entries{Err: record.ErrCorrupt}
	}
}

// Size is what a row, or a partition with its static row, counts against a limit of bytes.
func Size(key []byte, r *record.Row) int {
	n := len(key) + 16
	for i := range r.Cells {
		n += 16 + len(r.Cells[i].Path) + len(r.Cells[i].Value)
	}
	return n
}

// Compare orders positions as a walk comes by them.
func Compare(a, b *wire.ScanPosition) int {
	switch d := comparePartitions(a.Partition, b.Partition); {
	case d != 0:
		return d
	case a.Suffix == nil && b.Suffix != nil:
		return 1
	case a.Suffix != nil && b.Suffix == nil:
		return -1
	}
	return bytes.Compare(a.Suffix, b.Suffix)
}

// comparePartitions orders partitions as they are stored.
func comparePartitions(a, b []byte) int {
	return cmp.Or(cmp.Compare(token.Of(a), token.Of(b)), cmp.Compare(len(a), len(b)), bytes.Compare(a, b))
}
