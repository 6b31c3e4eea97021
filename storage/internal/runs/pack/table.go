package pack

import (
	"bytes"
	"slices"
)

// A table is a sequence of entries, grouped by layout:
//
//	the number of groups
//	a column with the group of each entry
//	for each group: its layout; how many numbers and strings an entry has;
//	    a column for each number; a form and perhaps a column for each string
//	the text
//
// The text has the strings entry by entry, not column by column. An event's type and the
// start of its data then make one match.

const (
	groupsMax  = 32 // one of them is reserved for raw entries
	numbersMax = 4 * (cellsMax + 2)
	stringsMax = 2 * cellsMax
)

// tableWriter collects entries. It copies their layouts and numbers, but not their strings.
type tableWriter struct {
	groups  []groupWriter
	groupOf []int64
	last    int // the group of the last entry
}

// groupWriter has the fields of a group's entries, one entry after the other.
type groupWriter struct {
	entry
	count int
}

func (t *tableWriter) reset() {
	t.groups, t.groupOf, t.last = t.groups[:0], t.groupOf[:0], 0
}

// add adds an entry, or the bytes that it was made of if there are too many layouts.
func (t *tableWriter) add(e *entry, raw []byte) {
	if !t.selectGroup(e.layout) {
		e.setRaw(raw)
		t.selectGroup(e.layout)
	}
	t.addToGroup(e)
}

// addToGroup adds an entry whose group is selected.
func (t *tableWriter) addToGroup(e *entry) {
	g := &t.groups[t.last]
	g.numbers = append(g.numbers, e.numbers...)
	g.strings = append(g.strings, e.strings...)
	g.count++
	t.groupOf = append(t.groupOf, int64(t.last))
}

// selectGroup sets last to the group of a layout, which it adds if there is room.
func (t *tableWriter) selectGroup(layout []byte) bool {
	if len(t.groups) > 0 && bytes.Equal(t.groups[t.last].layout, layout) {
		return true
	}
	for i := range t.groups {
		if bytes.Equal(t.groups[i].layout, layout) {
			t.last = i
			return true
		}
	}
	if len(layout) > 0 && len(t.groups) >= groupsMax-1 {
		return false
	}
	t.last = len(t.groups)
	t.groups = slices.Grow(t.groups, 1)[:t.last+1] // with the memory of an earlier group
	g := &t.groups[t.last]
	g.reset()
	g.layout = append(g.layout, layout...)
	g.count = 0
	return true
}

// tableEncoder holds the scratch space for encoding tables.
type tableEncoder struct {
	numbers    numberWriter
	compressor compressor
	column     []int64
	strings    [][]byte
	forms      []stringForm
	text       []byte
}

// append appends a table, which is not empty.
func (enc *tableEncoder) append(dst []byte, t *tableWriter, level Level) []byte {
	dst = appendCount(dst, len(t.groups))
	dst = enc.numbers.append(dst, t.groupOf)
	enc.text = enc.text[:0]
	for i := range t.groups {
		dst = enc.appendGroup(dst, &t.groups[i])
	}
	return enc.compressor.append(dst, enc.text, level)
}

func (enc *tableEncoder) appendGroup(dst []byte, g *groupWriter) []byte {
	numbers, strings := len(g.numbers)/g.count, len(g.strings)/g.count
	dst = appendBytes(dst, g.layout)
	dst = appendCount(dst, numbers)
	dst = appendCount(dst, strings)
	enc.column = resize(enc.column, g.count)
	for field := range numbers {
		gather(enc.column, g.numbers[field:], numbers)
		dst = enc.numbers.append(dst, enc.column)
	}
	enc.strings = resize(enc.strings, g.count)
	enc.forms = resize(enc.forms, strings)
	for field := range strings {
		gather(enc.strings, g.strings[field:], strings)
		form := chooseForm(enc.strings, enc.column)
		enc.forms[field] = form
		dst = form.append(dst)
		if form.kind != stringsTerminated {
			dst = enc.numbers.append(dst, enc.column)
		}
	}
	for i := range g.count {
		enc.addText(g.strings[i*strings:])
	}
	return dst
}

// addText adds those of an entry's strings to the text that belong there.
func (enc *tableEncoder) addText(strings [][]byte) {
	for field, form := range enc.forms {
		if form.inText() {
			enc.text = append(enc.text, strings[field]...)
		}
		if form.kind == stringsTerminated {
			enc.text = append(enc.text, 0)
		}
	}
}

func gather[T any](column, fields []T, stride int) {
	for i := range column {
		column[i] = fields[i*stride]
	}
}
