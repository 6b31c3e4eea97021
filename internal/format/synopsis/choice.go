package synopsis

import (
	"bytes"
	"cmp"
	"slices"
)

// This file chooses the columns of fields that a synopsis stores. Logs often have more fields with
// few values than there is room for. The choice is no part of the format.

// usualEndings end the names of the fields by which logs are most often counted.
var usualEndings = [...]string{"status", "code", "level", "severity", "method"}

// leastRoom is the room that a pack has for columns even if it compresses very well.
const leastRoom = 16

type candidate struct {
	*field
	size  int
	usual bool
}

func isUsual(name []byte) bool {
	for _, ending := range usualEndings {
		if len(name) >= len(ending) && bytes.EqualFold(name[len(name)-len(ending):], []byte(ending)) {
			return true
		}
	}
	return false
}

// compareCandidates puts the usual fields first, and then the smaller columns.
func compareCandidates(a, b candidate) int {
	switch {
	case a.usual == b.usual:
		return cmp.Compare(a.size, b.size)
	case a.usual:
		return -1
	}
	return 1
}

// append appends the columns that fit into some bytes. The usual fields may exceed that room, up to
// 48 bytes and 12 bits a row, so that a count by status is fast whatever else the events have.
func (b *fieldsBuilder) append(dst []byte, rows, room int) []byte {
	b.candidates = b.candidates[:0]
	for i := range b.fields {
		if f := &b.fields[i]; !f.dropped && f.column.filled > 0 {
			b.candidates = append(b.candidates, candidate{f, len(f.name) + f.column.size(rows), isUsual(f.name)})
		}
	}
	slices.SortStableFunc(b.candidates, compareCandidates)
	start := len(dst)
	for _, c := range b.candidates {
		limit := max(room, leastRoom)
		if c.usual {
			limit = max(room, 48+rows*3/2)
		}
		if len(dst)-start+c.size <= limit {
			dst = c.column.append(appendSized(dst, c.name), rows)
		}
	}
	return dst
}
