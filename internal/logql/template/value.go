package template

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/logql/quantity"
)

type kind uint8

const (
	nothingKind kind = iota // null, a missing member, or invalid JSON
	textKind
	intKind
	floatKind
	boolKind
	timeKind
	jsonKind // an object or an array
)

// value is the result of an expression. Its text is never changed.
type value struct {
	kind  kind
	nanos int32   // of a time
	n     int64   // an integer, the Unix seconds of a time, or 1 for true and for JSON with items
	f     float64 // a float
	text  []byte  // a text, or valid JSON
}

func textValue(text []byte) value { return value{kind: textKind, text: text} }
func intValue(n int64) value      { return value{kind: intKind, n: n} }
func floatValue(f float64) value  { return value{kind: floatKind, f: f} }

func boolValue(b bool) value {
	if b {
		return value{kind: boolKind, n: 1}
	}
	return value{kind: boolKind}
}

func timeValue(t time.Time) value {
	return value{kind: timeKind, n: t.Unix(), nanos: int32(t.Nanosecond())}
}

func (v value) time() time.Time { return time.Unix(v.n, int64(v.nanos)).UTC() }

func (v value) isNumber() bool { return v.kind == intKind || v.kind == floatKind }

// isTrue is false for nothing, false, 0, and an empty text, object or array.
func (v value) isTrue() bool {
	if v.kind == jsonKind {
		return v.n != 0
	}
	return v.kind == timeKind || v.n != 0 || v.f != 0 || len(v.text) > 0
}

// append appends the value as an action prints it.
func (v value) append(dst []byte) []byte {
	switch v.kind {
	case intKind:
		return strconv.AppendInt(dst, v.n, 10)
	case floatKind:
		return strconv.AppendFloat(dst, v.f, 'g', -1, 64)
	case boolKind:
		return strconv.AppendBool(dst, v.n != 0)
	case timeKind:
		return v.time().AppendFormat(dst, "2006-01-02 15:04:05.999999999 -0700 MST")
	}
	return append(dst, v.text...)
}

// toFloat converts any value. A text that is no number is 0.
func (v value) toFloat() float64 {
	switch v.kind {
	case intKind, boolKind:
		return float64(v.n)
	case textKind:
		if f, ok := quantity.Number(v.text); ok {
			return f
		}
	}
	return v.f
}

// toInt converts any value, and drops a fraction. A value that is no number of 64 bits is 0.
func (v value) toInt() int64 {
	if v.kind == intKind {
		return v.n
	}
	f := v.toFloat()
	if v.kind == textKind && math.Abs(f) >= 1<<53 { // the float may have lost digits
		if n, err := strconv.ParseInt(string(v.text), 10, 64); err == nil {
			return n
		}
	}
	if math.Abs(f) < 1<<63 { // beyond this, the conversion depends on the processor
		return int64(f)
	}
	return 0
}

// compare orders two numbers or two texts.
func (m *Machine) compare(a, b value) int {
	switch {
	case a.kind == intKind && b.kind == intKind:
		return cmp.Compare(a.n, b.n)
	case a.isNumber() && b.isNumber():
		return cmp.Compare(a.toFloat(), b.toFloat())
	case a.kind != textKind || b.kind != textKind:
		m.fail(ErrValue)
	}
	return bytes.Compare(a.text, b.text)
}

func (m *Machine) equal(a, b value) bool {
	switch {
	case a.kind == nothingKind || b.kind == nothingKind:
		return a.kind == b.kind
	case a.kind == b.kind && (a.kind == boolKind || a.kind == timeKind):
		return a.n == b.n && a.nanos == b.nanos
	}
	return m.compare(a, b) == 0
}

// fromJSON returns nothing for a text that is not JSON.
func (m *Machine) fromJSON(text []byte) value {
	if !json.Valid(text) {
		return value{}
	}
	return m.decode(bytes.TrimSpace(text))
}

// decode returns the value of valid JSON without white space around it.
func (m *Machine) decode(text []byte) value {
	switch text[0] {
	case '{', '[':
		v := boolValue(len(jsonwalk.Trim(text[1:])) > 1)
		v.kind, v.text = jsonKind, text
		return v
	case '"':
		return textValue(jsonwalk.Text(text, &m.texts))
	case 't', 'f':
		return boolValue(text[0] == 't')
	}
	if f, ok := quantity.Number(text); ok {
		return floatValue(f)
	}
	return value{}
}

// item is a member of an object, or an element of an array.
type item struct {
	key  value // a name or an index
	json []byte
}

// items returns the elements of an array, or the members of an object in the order of their names.
// Of two members with one name, the last counts.
func (m *Machine) items(v value) (items []item) {
	if v.kind != jsonKind {
		if v.kind != nothingKind {
			m.fail(ErrValue)
		}
		return nil
	}
	m.spend(0, len(v.text))
	for key, json := range jsonwalk.Items(v.text) {
		if !m.spend(itemSteps, 0) {
			return nil
		}
		next := item{key: intValue(int64(len(items))), json: json}
		if v.text[0] == '{' {
			next.key = textValue(jsonwalk.Unescaped(key, &m.texts))
		}
		items = append(items, next)
	}
	if v.text[0] == '[' {
		return items
	}
	slices.Reverse(items)
	slices.SortStableFunc(items, func(a, b item) int { return bytes.Compare(a.key.text, b.key.text) })
	return slices.CompactFunc(items, func(a, b item) bool { return bytes.Equal(a.key.text, b.key.text) })
}

// itemSteps pays for the memory of an item, and for sorting.
const itemSteps = 4

// index returns a member of an object, which may be missing, or an element of an array.
func (m *Machine) index(v, key value) (found value) {
	switch {
	case v.kind == nothingKind:
		return v
	case v.kind != jsonKind || key.kind != textKind && key.kind != intKind:
		return m.fail(ErrValue)
	case (v.text[0] == '{') != (key.kind == textKind):
		return m.fail(ErrValue)
	}
	position := int64(0)
	for name, json := range jsonwalk.Items(v.text) {
		if !m.spend(1, len(name)+len(json)) {
			break
		}
		if key.kind == intKind && key.n == position {
			return m.decode(json)
		}
		if key.kind == textKind && bytes.Equal(jsonwalk.Unescaped(name, &m.texts), key.text) {
			found = m.decode(json)
		}
		position++
	}
	if key.kind == intKind {
		return m.fail(ErrValue)
	}
	return found
}
