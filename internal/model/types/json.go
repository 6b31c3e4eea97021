package types

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// AppendJSON appends a value as SELECT JSON writes it. JSON has no NaN and no infinity: they are null.
func (t *Type) AppendJSON(dst, v []byte) []byte {
	switch {
	case v == nil, t.IsFloat() && !finite(Float64(v)):
		return append(dst, "null"...)
	case t.IsText():
		return appendString(dst, v)
	case len(v) > 0 && (t.IsNumber() || t.Kind == KindBoolean):
		return t.AppendPlain(dst, v)
	case len(v) > 0 && t.Kind == KindTimestamp:
		return t.Instant(v).AppendFormat(dst, `"2006-01-02 15:04:05.000Z"`)
	case t.IsScalar():
		return append(t.AppendPlain(append(dst, '"'), v), '"')
	case t.Kind == KindMap || t.Kind == KindUDT:
		return t.appendEach(dst, v, "{}", t.appendJSONPart)
	default:
		return t.appendEach(dst, v, "[]", t.appendJSONPart)
	}
}

func finite(f float64) bool { return math.Abs(f) <= math.MaxFloat64 }

func (t *Type) appendJSONPart(dst []byte, i int, part []byte) []byte {
	if t.Kind == KindUDT {
		dst = append(appendString(dst, []byte(JSONName(t.Fields[i]))), ": "...)
	}
	at := len(dst)
	dst = t.Part(i).AppendJSON(dst, part)
	if t.Kind == KindMap && i%2 == 0 && dst[at] != '"' && len(dst) <= TextMax {
		return quoteFrom(dst, at) // a key is a string
	}
	return dst
}

// quoteFrom makes a string of the JSON that dst ends with. It does so in place: keys within keys
// double each time, and copies would take many times TextMax.
func quoteFrom(dst []byte, at int) []byte {
	end, to := at, at+1
	for ; end < len(dst) && to <= TextMax; end++ {
		if to++; dst[end] == '"' || dst[end] == '\\' {
			to++
		}
	}
	dst = slices.Grow(dst[:end], to+1-end)[:to+1]
	dst[to] = '"'
	for _, c := range slices.Backward(dst[at:end]) {
		to--
		if dst[to] = c; c == '"' || c == '\\' {
			to--
			dst[to] = '\\'
		}
	}
	dst[at] = '"'
	return dst
}

func appendString(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, c := range text {
		if c >= ' ' && c != '"' && c != '\\' {
			dst = append(dst, c)
		} else if len(dst) > TextMax {
			break
		} else if i := strings.IndexByte("\"\\\b\f\n\r\t", c); i >= 0 {
			dst = append(dst, '\\', `"\bfnrt`[i])
		} else {
			dst = fmt.Appendf(dst, `\u%04X`, c)
		}
	}
	return append(dst, '"')
}

// ParseJSON reads a value as INSERT JSON does, and normalizes it. A string may stand for
// any value: it holds the literal of a scalar, or the JSON of another.
func (t *Type) ParseJSON(raw []byte) ([]byte, error) {
	tree, err := decodeJSON(raw)
	if err != nil {
		return nil, err
	}
	r := jsonReader{fields: omissionsMax(raw)}
	v, err := r.value(t, tree)
	if err != nil {
		return nil, err
	}
	return t.Normalize(v)
}

func decodeJSON(raw []byte) (tree any, err error) {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	if err := d.Decode(&tree); err != nil {
		return nil, refuse("Could not decode JSON string '%.80s': %v", raw, err)
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, refuse("Could not decode JSON string '%.80s': unexpected data after the value", raw)
	}
	return tree, nil
}

// jsonReader makes values of decoded JSON.
type jsonReader struct {
	fields int // how many more of user-defined types it may make
}

func (r *jsonReader) value(t *Type, tree any) (v []byte, err error) {
	if text, ok := tree.(string); ok && !t.IsScalar() {
		if tree, err = decodeJSON([]byte(text)); err != nil {
			return nil, err
		}
	}
	if tree == nil {
		return nil, nil
	} else if t.IsScalar() {
		return t.scalarOfJSON(tree)
	}
	trees, err := r.parts(t, tree)
	if err != nil {
		return nil, err
	}
	parts := make([][]byte, len(trees))
	for i := range trees {
		switch {
		case trees[i] == nil && t.Kind == KindMap:
			return nil, refuse("Invalid null value in map")
		case trees[i] == nil && t.IsCollection():
			return nil, refuse("Invalid null element in %s", t.Kind)
		}
		if parts[i], err = r.value(t.Part(i), trees[i]); err != nil {
			return nil, err
		}
	}
	return t.Join(parts), nil
}

func (t *Type) scalarOfJSON(tree any) ([]byte, error) {
	switch x := tree.(type) {
	case string:
		if t.Kind == KindBlob {
			return blobOfJSON(x)
		}
		return t.Parse(x)
	case json.Number:
		if t.IsNumber() || t.Kind == KindTimestamp {
			if v, err := t.Parse(x.String()); err == nil || t.Kind == KindTinyint || t.Kind == KindSmallint {
				return v, err
			}
		}
	case bool:
		if t.Kind == KindBoolean {
			return t.Parse(strconv.FormatBool(x))
		}
	}
	return nil, t.unexpected(tree)
}

func blobOfJSON(text string) ([]byte, error) {
	v, err := parseBlob(text)
	if !hasHexPrefix(text) {
		err = refuse("String representation of blob is missing 0x prefix: %.80s", text)
	}
	if err != nil {
		return nil, refuse("Value '%.80s' is not a valid blob representation: %v", text, err)
	}
	return v, nil
}

// parts returns the parts of an array or object in the order of Split.
func (r *jsonReader) parts(t *Type, tree any) ([]any, error) {
	array, isArray := tree.([]any)
	object, isObject := tree.(map[string]any)
	switch {
	case isObject && t.Kind == KindMap:
		for _, key := range slices.Sorted(maps.Keys(object)) {
			array = append(array, key, object[key])
		}
	case isObject && t.Kind == KindUDT:
		if r.fields -= len(t.Of); r.fields < 0 {
			return nil, t.tooSparse()
		}
		array = make([]any, len(t.Of))
		for _, key := range slices.Sorted(maps.Keys(object)) {
			i := slices.Index(t.Fields, FromJSONName(key))
			if i < 0 {
				return nil, refuse("Unknown field '%.80s' in value of user defined type %s", key, t.Name)
			}
			array[i] = object[key]
		}
	case !isArray || t.Kind == KindMap || t.Kind == KindUDT:
		return nil, t.unexpected(tree)
	case t.Kind == KindTuple && len(array) > len(t.Of):
		return nil, refuse("Tuple contains extra items (expected %d): %s", len(t.Of), shown(tree))
	case t.Kind == KindTuple && len(array) < len(t.Of):
		return nil, refuse("Tuple is missing items (expected %d): %s", len(t.Of), shown(tree))
	}
	return array, nil
}

// expectedJSON is what Cassandra's messages say that a type takes.
var expectedJSON = map[Kind]string{
	KindBoolean: "a boolean value", KindTinyint: "a byte value", KindSmallint: "a short value", KindInt: "an int value",
	KindBigint: "a bigint value", KindFloat: "a float value", KindDouble: "a double value",
	KindText: "a UTF-8 string", KindASCII: "an ascii string", KindInet: "a string representation of an inet value",
	KindDate: "a string representation of a date value", KindTime: "a string representation of a time value",
	KindTimestamp: "a long or a datestring representation of a timestamp value", KindDuration: "a string representation of a duration",
	KindUUID: "a string representation of a uuid", KindTimeUUID: "a string representation of a timeuuid",
	KindList: "a list", KindSet: "a list (representing a set)", KindTuple: "a list representation of a tuple", KindMap: "a map", KindUDT: "a map",
}

func (t *Type) unexpected(tree any) error {
	if expected, ok := expectedJSON[t.Kind]; ok {
		return refuse("Expected %s, but got a %s: %s", expected, javaClass(tree), shown(tree))
	}
	return refuse("Value '%s' is not a valid representation of a %s value", shown(tree), t)
}

func shown(tree any) string {
	text, _ := json.Marshal(tree) // it was JSON
	return strings.ReplaceAll(fmt.Sprintf("%.80s", text), ",", ", ")
}

// javaClass is what those messages call a value of JSON.
func javaClass(tree any) string {
	switch x := tree.(type) {
	case bool:
		return "Boolean"
	case []any:
		return "ArrayList"
	case map[string]any:
		return "LinkedHashMap"
	case json.Number:
		switch n, err := x.Int64(); {
		case strings.ContainsAny(x.String(), ".eE"):
			return "Double"
		case err != nil:
			return "BigInteger"
		case n != int64(int32(n)):
			return "Long"
		}
		return "Integer"
	}
	return "String"
}
