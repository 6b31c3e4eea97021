package runs

import (
	"bytes"
	"slices"
)

// The limits of the rows that one step of a ColumnScan lists. Beyond listedBytesMax the step ends, and
// lists no more fragments. Its cut may still add the keys of one pack for each run.
const (
	listedPerRun   = 128
	listedBytesMax = 256 << 10
)

// ListedRow is a row that a ColumnScan has put into no selection.
type ListedRow struct {
	Key []byte
	// Fragment is the whole row. If it is nil, the row must be read from all sources.
	Fragment []byte
}

// rowList holds copies of listed rows.
type rowList struct {
	rows   []ListedRow
	memory []byte // when it grows, earlier rows keep the old memory
}

func (l *rowList) reset() {
	clear(l.rows)
	l.rows, l.memory = l.rows[:0], l.memory[:0]
}

func (l *rowList) release() {
	l.reset()
	if cap(l.memory) > 2*listedBytesMax {
		*l = rowList{}
	}
}

func (l *rowList) bytes() int { return len(l.memory) }

func (l *rowList) hasRoom() bool { return l.bytes() < listedBytesMax }

// add lists a row. The fragment may be nil.
func (l *rowList) add(key, fragment []byte) {
	row := ListedRow{Key: l.copy(key)}
	if len(fragment) > 0 && len(fragment) < listedBytesMax && l.hasRoom() {
		row.Fragment = l.copy(fragment)
	}
	l.rows = append(l.rows, row)
}

func (l *rowList) copy(b []byte) []byte {
	l.memory = append(l.memory, b...)
	return slices.Clip(l.memory[len(l.memory)-len(b):])
}

// sort orders the rows, and keeps one of those that several sources have listed.
func (l *rowList) sort() {
	slices.SortFunc(l.rows, func(a, b ListedRow) int { return bytes.Compare(a.Key, b.Key) })
	l.rows = slices.CompactFunc(l.rows, func(a, b ListedRow) bool { return bytes.Equal(a.Key, b.Key) })
}
