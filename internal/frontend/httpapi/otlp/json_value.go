package otlp

import (
	"bytes"
	"strconv"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
)

// repair returns a value that passed loosejson.Check as strict JSON, apart from its invalid bytes.
func (v *values) repair(value []byte) []byte {
	value, changed := loosejson.Repair(nil, value)
	v.repaired = v.repaired || changed
	return value
}

// plainText is event.Plain for a value that may have invalid bytes. It is for values that are not stored.
func plainText(value []byte) ([]byte, error) {
	text, err := event.Plain(value)
	if err == nil {
		return text, nil
	}
	value, _ = loosejson.ReplaceInvalid(value)
	return event.Plain(value)
}

// appendPairs appends attributes as an object. They should be an array of KeyValue, and may be an
// object already.
func (v *values) appendPairs(dst, pairs []byte, depth int) []byte {
	dst = append(dst, '{')
	for pair := range each(pairs) {
		key, value, ok := keyValue(pair)
		if ok {
			dst = v.appendMember(dst, key, value, depth)
			continue
		}
		for name, value := range loosejson.Members(pair) {
			dst = v.appendMember(dst, name, value, depth)
		}
	}
	return append(dst, '}')
}

func (v *values) appendMember(dst, name, value []byte, depth int) []byte {
	return v.appendJSONAny(append(append(comma(dst), name...), ':'), value, depth+1)
}

// keyValue reads a KeyValue; what is no object is a value without a key. It reports false for an
// object of other members, such as {"user":"tug"}.
func keyValue(pair []byte) (key, value []byte, ok bool) {
	if pair[0] != '{' {
		return []byte(`""`), pair, true
	}
	others := false
	var buf nameBuffer
	for name, member := range loosejson.Members(pair) {
		switch folded := buf.fold(name); {
		case string(folded) == "key" && member[0] == '"':
			key = member
		case string(folded) == "value":
			value = member
		default:
			others = true
		}
	}
	// Beside a key and an AnyValue, other members are fields of a later protocol.
	typed := len(value) > 0 && value[0] == '{'
	return key, value, key != nil && (typed || !others)
}

// appendJSONAny appends an AnyValue as plain JSON. What is no AnyValue is plain JSON already.
func (v *values) appendJSONAny(dst, value []byte, depth int) []byte {
	if isNull(value) {
		return append(dst, "null"...)
	}
	if depth > depthMax {
		v.repaired = true
		return append(dst, tooDeep...)
	}
	empty := value[0] == '{'
	var buf nameBuffer
	for name, member := range given(value) {
		empty = false
		switch string(buf.fold(name)) {
		case "stringvalue", "boolvalue", "doublevalue", "bytesvalue":
			return append(dst, member...)
		case "intvalue":
			return appendInt(dst, member)
		case "arrayvalue":
			return v.appendJSONList(dst, listOf(member), depth)
		case "kvlistvalue":
			return v.appendPairs(dst, listOf(member), depth)
		}
	}
	if empty {
		return append(dst, "null"...)
	}
	return append(dst, value...)
}

// appendInt appends an integer, which comes as a string so that JavaScript keeps all digits.
func appendInt(dst, value []byte) []byte {
	n, err := strconv.ParseInt(string(bytes.Trim(value, `"`)), 10, 64)
	if err != nil {
		return append(dst, value...)
	}
	return strconv.AppendInt(dst, n, 10)
}

// listOf returns the values of an ArrayValue or a KeyValueList, or the list that stands in its place.
func listOf(list []byte) []byte {
	empty := list[0] == '{'
	var buf nameBuffer
	for name, member := range given(list) {
		if string(buf.fold(name)) == "values" {
			return member
		}
		empty = false
	}
	if empty {
		return nil
	}
	return list
}

func (v *values) appendJSONList(dst, list []byte, depth int) []byte {
	dst = append(dst, '[')
	for element := range each(list) {
		dst = v.appendJSONAny(comma(dst), element, depth+1)
	}
	return append(dst, ']')
}
