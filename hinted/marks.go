package hinted

import (
	"encoding/binary"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring/token"
)

// tablesMax bounds the tables that marks tell apart.
const tablesMax = 64

// marks are the ranges and tables of some hints. The zero value has none.
type marks struct {
	Everything bool // ranges and tables are not known: all
	ranges     token.Set
	tables     []uint32 // sorted
	allTables  bool     // more than tablesMax
}

// Add marks the rows of a group. Entries that cannot be read mark everything.
func (m *marks) Add(entries []byte) {
	for rest := entries; len(rest) > 0; {
		key, _, next, err := record.NextEntry(rest)
		if err != nil {
			m.Everything = true
			return
		}
		m.AddKey(key)
		rest = next
	}
}

// AddKey marks one row.
func (m *marks) AddKey(key []byte) {
	table, _ := record.KeyTable(key)
	t, ok := record.KeyToken(key)
	if !ok {
		m.Everything = true
		return
	}
	m.ranges.Add(t.Range())
	m.addTable(table)
}

func (m *marks) addTable(table uint32) {
	at, found := slices.BinarySearch(m.tables, table)
	switch {
	case found || m.allTables:
	case len(m.tables) == tablesMax:
		m.tables, m.allTables = nil, true
	default:
		m.tables = slices.Insert(m.tables, at, table)
	}
}

// Merge adds the marks of o.
func (m *marks) Merge(o *marks) {
	m.Everything = m.Everything || o.Everything
	m.ranges = m.ranges.Or(o.ranges)
	if o.allTables {
		m.tables, m.allTables = nil, true
	}
	for _, t := range o.tables {
		m.addTable(t)
	}
}

// List returns the ranges and tables in order; nil means all of them.
func (m *marks) List() (ranges []token.RangeID, tables []uint32) {
	if m.Everything {
		return nil, nil
	}
	return slices.Collect(m.ranges.All()), m.tables
}

// Only reports whether all tables are known, and all are some.
func (m *marks) Only(some func(table uint32) bool) bool {
	return len(m.tables) > 0 && !m.Everything && !slices.ContainsFunc(m.tables, func(t uint32) bool { return !some(t) })
}

// The flags of encoded marks.
const (
	flagEverything = 1 << 0
	flagAllTables  = 1 << 1
)

// Append appends flags u8 | ranges | number of tables uvarint | tables u32.
func (m *marks) Append(dst []byte) []byte {
	var flags byte
	if m.Everything {
		flags |= flagEverything
	}
	if m.allTables {
		flags |= flagAllTables
	}
	dst = append(dst, flags)
	for _, word := range m.ranges {
		dst = binary.BigEndian.AppendUint64(dst, word)
	}
	dst = binary.AppendUvarint(dst, uint64(len(m.tables)))
	for _, t := range m.tables {
		dst = binary.BigEndian.AppendUint32(dst, t)
	}
	return dst
}

// Take reads encoded marks.
func (m *marks) Take(d *wire.Decoder) {
	flags := d.Flags(flagEverything | flagAllTables)
	m.Everything, m.allTables = flags&flagEverything != 0, flags&flagAllTables != 0
	for i := range m.ranges {
		m.ranges[i] = d.Uint64()
	}
	n := d.UpTo(tablesMax)
	d.Require(n == 0 || !m.allTables)
	for range n {
		t := d.Uint32()
		d.Require(len(m.tables) == 0 || m.tables[len(m.tables)-1] < t)
		if d.Bad {
			return
		}
		m.tables = append(m.tables, t)
	}
}
