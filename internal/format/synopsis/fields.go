package synopsis

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// This file finds the JSON fields that have few values. It gives up a field at its first value that
// does not fit, and the whole pack at the first row that is beyond the guarantee of Reader.Field.

// Reader.Field promises these limits.
const (
	maxDataSize = 32 << 10
	maxNameSize = 128
)

const (
	maxDepth   = 16
	maxMembers = 255
	// maxLeadSize limits the memory of members, since white space may precede a key.
	maxLeadSize = 256
)

func isReserved(label string) bool {
	return label == "" || label == "stream" || label == "type" || label == "detected_level" ||
		strings.HasPrefix(label, "__") || strings.HasSuffix(label, "_extracted")
}

// member is a key at one place in the rows' objects. Members with one flattened name, such as a_b
// and b inside a, share a field.
//
// Most rows repeat the keys of an earlier row in the same order. So a member remembers which member
// followed it, and one comparison with that member's lead then replaces the parsing of a key.
type member struct {
	// lead is the text between the previous value, or the opening brace, and the member's value.
	// An example is `,"status":`.
	lead []byte
	// These are indexes of members. The index 0 is the row's object, and here means none.
	next    uint8 // the member that last followed this member
	first   uint8 // the member that last came first in this member's object
	child   uint8 // the start of the list of all members of that object
	sibling uint8 // the next member in the list that has this member
	field   uint8 // an index of fields
}

type field struct {
	name    []byte
	dropped bool
	column  columnBuilder
}

type fieldsBuilder struct {
	members    []member
	fields     []field
	text       []byte // the leads and the names
	row        int
	candidates []candidate
}

func (b *fieldsBuilder) reset() {
	b.members, b.fields, b.text = b.members[:0], b.fields[:0], b.text[:0]
}

// add adds the fields of a row. It returns false if the pack can have no columns of fields.
func (b *fieldsBuilder) add(row int, data []byte) bool {
	if len(data) == 0 || data[0] != '{' || len(data) > maxDataSize {
		return false
	}
	if len(b.members) == 0 {
		b.members = append(slices.Grow(b.members, maxMembers), member{}) // so members never move
	}
	b.row = row
	return b.walk(data, 0, 0, 0) > 0
}

// walk adds the fields of the object at i, which is the value of a member. It returns the index
// after the object, or 0 to give up.
func (b *fieldsBuilder) walk(data []byte, i int, parent uint8, depth int) int {
	expected := &b.members[parent].first
	for i++; i < len(data); {
		if data[i] == '}' {
			return i + 1
		}
		if *expected == 0 || !b.members[*expected].isAt(data, i) {
			*expected = b.find(data, i, parent)
		}
		if *expected == 0 {
			return endOfObject(data, i)
		}
		m := &b.members[*expected]
		i += len(m.lead)
		switch start := i; {
		case data[i] != '{':
			i = jsonwalk.SkipValue(data, i)
			if f := &b.fields[m.field]; !f.dropped {
				f.add(b.row, data[start:i])
			}
		case depth == maxDepth:
			return 0
		default:
			if i = b.walk(data, i, *expected, depth+1); i == 0 {
				return 0
			}
		}
		expected = &m.next
	}
	return 0
}

// endOfObject returns the index after the closing brace that follows white space at i, or 0.
func endOfObject(data []byte, i int) int {
	rest := jsonwalk.Trim(data[i:])
	if len(rest) == 0 || rest[0] != '}' {
		return 0
	}
	return len(data) - len(rest) + 1
}

// isAt reports whether the member's lead is at i, and a value follows it directly.
func (m *member) isAt(data []byte, i int) bool {
	end := i + len(m.lead)
	return end < len(data) && string(data[i:end]) == string(m.lead) && data[end] > ' ' && data[end] != ':'
}

// find returns the member at i, and adds it if it is new. It returns 0 if no member is at i, or if
// the member is beyond a limit.
func (b *fieldsBuilder) find(data []byte, i int, parent uint8) uint8 {
	for m := b.members[parent].child; m != 0; m = b.members[m].sibling {
		if b.members[m].isAt(data, i) {
			return m
		}
	}
	key, at, ok := jsonwalk.NextMember(data, i)
	if !ok || at-i > maxLeadSize || len(b.members) == maxMembers {
		return 0
	}
	// filter.lacksKeyOf needs the letters of a name to stand together in the data.
	if bytes.IndexByte(key, '\\') >= 0 || !utf8.Valid(key) {
		return 0
	}
	name := b.nameOf(parent, key)
	if len(name) > maxNameSize {
		return 0
	}
	from := len(b.text)
	b.text = append(b.text, data[i:at]...)
	b.members = append(b.members, member{lead: b.text[from:], sibling: b.members[parent].child, field: b.fieldOf(name)})
	b.members[parent].child = uint8(len(b.members) - 1)
	return b.members[parent].child
}

// nameOf returns the flattened name of a key.
func (b *fieldsBuilder) nameOf(parent uint8, key []byte) []byte {
	var space [maxNameSize + maxLeadSize]byte
	name := space[:0]
	if parent != 0 {
		name = append(append(name, b.fields[b.members[parent].field].name...), '_')
	}
	from := len(b.text)
	b.text = append(b.text, jsonwalk.AppendName(name, key)...)
	return b.text[from:]
}

// fieldOf returns the index of the field with a name, and adds the field if it is new.
func (b *fieldsBuilder) fieldOf(name []byte) uint8 {
	for i := range b.fields {
		if bytes.Equal(b.fields[i].name, name) {
			return uint8(i)
		}
	}
	f := &extend(&b.fields, 1)[0] // with the buffers of an earlier pack
	f.name, f.dropped = name, false
	f.column.reset()
	return uint8(len(b.fields) - 1)
}

// add gives a row's field a JSON value other than an object.
func (f *field) add(row int, value []byte) {
	switch {
	case value[0] == '[' || string(value) == "null":
		return
	case value[0] == '"' && len(value) >= 2:
		value = value[1 : len(value)-1]
	}
	known := len(f.column.entries)
	fits := f.column.add(row, value, fieldLimits)
	// A value with an escape is not the label's value. Only a new value needs that test.
	f.dropped = !fits || len(f.column.entries) > known && bytes.IndexByte(value, '\\') >= 0
}
