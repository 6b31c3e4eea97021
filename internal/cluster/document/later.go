package document

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// A later version may write fields that this one does not know, and need not: what it must
// not ignore has a newer format. They are kept when this version changes a document.

// decode reads JSON, and reports whether it has fields that this version does not know.
func decode[T any](raw []byte) (value *T, later bool, err error) {
	value = new(T)
	strict := json.NewDecoder(bytes.NewReader(raw))
	strict.DisallowUnknownFields()
	if strict.Decode(value) == nil && !strict.More() {
		return value, false, nil
	}
	value = new(T)
	return value, true, json.Unmarshal(raw, value)
}

// keep adds to next what a later version has written into before. known is before as this
// version has read it.
func keep(before []byte, known any, next []byte) ([]byte, error) {
	text, err := encode(known)
	if err != nil {
		return nil, err
	}
	var trees [3]any
	for i, raw := range [][]byte{before, text, next} {
		d := json.NewDecoder(bytes.NewReader(raw))
		d.UseNumber() // versions and clocks have 64 bits
		if err := d.Decode(&trees[i]); err != nil {
			return nil, fmt.Errorf("catalog: preserve the fields of a later release: %w", err)
		}
	}
	graft(trees[0], trees[1], trees[2])
	return encode(trees[2])
}

// graft adds to next the fields that before has and known has not. Elements of lists are
// the same if their ids are, or their names.
func graft(before, known, next any) {
	switch n := next.(type) {
	case map[string]any:
		b, _ := before.(map[string]any)
		k, _ := known.(map[string]any)
		for name, value := range b {
			was, read := k[name]
			is, set := n[name]
			switch {
			case read && set:
				graft(value, was, is)
			case !read && !set:
				n[name] = value
			}
		}
	case []any:
		b, _ := before.([]any)
		k, _ := known.([]any)
		old := map[any]int{}
		for i := range min(len(b), len(k)) {
			if id := identity(k[i]); id != nil {
				old[id] = i
			}
		}
		for _, element := range n {
			if i, ok := old[identity(element)]; ok {
				graft(b[i], k[i], element)
			}
		}
	}
}

// identity is what tells an element of a list from others; nil if nothing does.
func identity(element any) any {
	fields, _ := element.(map[string]any)
	for _, name := range []string{"id", "name"} {
		switch id := fields[name].(type) {
		case string, json.Number:
			return id
		}
	}
	return nil
}
