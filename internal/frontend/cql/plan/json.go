package plan

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// asJSON is the one column of SELECT JSON.
func asJSON(columns []wire.Column, outputs []term) term {
	keys := make([][]byte, len(columns))
	for i, c := range columns {
		keys[i] = append(types.Text.AppendJSON(nil, []byte(types.JSONName(c.Name))), ": "...)
		outputs[i] = forJSON(outputs[i])
	}
	return term{typ: types.Text, eval: func(r *Run) []byte {
		text := []byte{'{'}
		for i, value := range evalAll(r, outputs) {
			if i > 0 {
				text = append(text, ", "...)
			}
			if text = outputs[i].typ.AppendJSON(append(text, keys[i]...), value); len(text) > types.TextMax {
				refuse("%v", types.ErrTextMax)
			}
		}
		return append(text, '}')
	}}
}

// forJSON makes room for the text of a term's values, where that can be far longer than they are.
func forJSON(t term) term {
	if t.typ.IsScalar() && !t.typ.IsText() {
		return t
	}
	const escaped = len(`\u0000`)
	growth := min((escaped+sizeOf(t.typ)/64)<<keyDepth(t.typ), types.TextMax)
	return term{typ: t.typ, eval: func(r *Run) []byte {
		value := t.eval(r)
		r.reserve(len(value) * growth)
		return value
	}}
}

// keyDepth is how deep keys of maps lie in keys of maps. In JSON each doubles the backslashes.
func keyDepth(t *types.Type) (depth int) {
	for i, part := range t.Of {
		if depth = max(depth, keyDepth(part)); i == 0 && t.Kind == types.KindMap {
			depth++
		}
	}
	return depth
}

// fieldsOfJSON reads the text of INSERT JSON: what it has for which column.
func fieldsOfJSON(text []byte, t *schema.TableView) map[string]json.RawMessage {
	var written map[string]json.RawMessage
	if err := json.Unmarshal(text, &written); text != nil && err != nil {
		if json.Valid(text) {
			err = errors.New("it is not an object")
		}
		refuse("Could not decode JSON string as a map: %v. (String was: %.200s)", err, text)
	}
	if written == nil {
		refuse("Got null for INSERT JSON values")
	}
	fields := make(map[string]json.RawMessage, len(written))
	for _, key := range slices.Sorted(maps.Keys(written)) {
		name := types.FromJSONName(key)
		switch {
		case t.ColumnNamed(name) == nil:
			refuse("JSON values map contains unrecognized column: %s", name)
		case fields[name] != nil:
			refuse("JSON values map contains column %s twice", name)
		}
		fields[name] = written[key]
	}
	return fields
}

// isStaticRow reports whether an INSERT JSON has values only for the partition key and static
// columns, and null for each clustering column. That is how SELECT JSON and exports show a partition
// without rows. Cassandra refuses it. A clustering column that is left out stays an error.
func isStaticRow(w *Write, r *Run) (static bool) {
	if w.json.eval == nil || w.static == nil {
		return false
	}
	for i := range w.Table.Columns {
		c := &w.Table.Columns[i]
		switch field := r.fields[c.Name]; {
		case field == nil && c.Role == schema.Clustering:
			return false
		case field == nil, string(field) == "null", c.Role == schema.Partition:
		case c.Role == schema.Static:
			static = true
		default:
			return false
		}
	}
	return static
}

// fromJSON is a column's value in INSERT JSON.
func fromJSON(c *schema.Column, defaultUnset bool) term {
	unset := func(r *Run) bool { return defaultUnset && r.fields[c.Name] == nil }
	return term{typ: c.Type, unset: unset, eval: func(r *Run) []byte {
		if r.fields[c.Name] == nil {
			return nil
		}
		value, err := c.Type.ParseJSON(r.fields[c.Name])
		if err != nil {
			refuse("Error decoding JSON value for %s: %v", c.Name, err)
		}
		r.spend(len(value))
		return into(c).take(value)
	}}
}
