package jsonwalk

import (
	"strings"
	"unicode/utf8"
)

// maxDepth is the nesting that ingest accepts. Deeper objects are skipped.
const maxDepth = 512

// Walker holds the buffers of a walk. The zero value is ready, and serves one goroutine.
type Walker struct {
	name    []byte   // the flattened name of the current member
	keys    [][]byte // the keys of the enclosing objects and the current member, with their escapes
	scratch []byte
}

// Names is a set of flattened names. A walk uses it to skip members that lead to none of them.
type Names struct {
	initials [256]bool       // the first bytes of top-level keys that may matter
	parents  map[string]bool // the names of objects that may matter
}

// NewNames returns the set of names, none of which is empty.
func NewNames(names []string) *Names {
	n := &Names{parents: map[string]bool{}}
	n.initials['\\'] = true
	for _, name := range names {
		n.initials[name[0]] = true
		if name[0] == '_' { // any replaced character, or a digit
			for b := range n.initials {
				n.initials[b] = n.initials[b] || !isLetter(byte(b))
			}
		}
		for i := range len(name) {
			if name[i] == '_' {
				n.parents[name[:i]] = true
			}
		}
	}
	return n
}

// MayStartWith reports whether a top-level key with this first byte may lead to one of the names.
func (n *Names) MayStartWith(b byte) bool { return n.initials[b] }

// Flatten visits the strings, numbers, booleans and nulls of the object that starts text, in order,
// until visit returns false. A name joins the keys of nested objects with _. Arrays are skipped.
// If only is not nil, members with other names may be left out. A name is valid during its visit.
func (w *Walker) Flatten(text []byte, only *Names, visit func(name, value []byte) bool) {
	w.name, w.keys = w.name[:0], w.keys[:0]
	w.flatten(text, 0, only, visit)
}

// flatten walks the object at i, and returns its end. To stop, it returns the end of text.
func (w *Walker) flatten(text []byte, i int, only *Names, visit func(name, value []byte) bool) int {
	prefix, depth := len(w.name), len(w.keys)
	for i++; ; {
		key, at, ok := NextMember(text, i)
		if !ok {
			return at
		}
		if text[at] == '[' || depth == 0 && only != nil && len(key) > 0 && !only.initials[key[0]] {
			i = SkipValue(text, at)
			continue
		}
		w.scratch = w.scratch[:0]
		w.name = AppendName(w.name[:prefix], Unescaped(key, &w.scratch))
		w.keys = append(w.keys[:depth], key)
		switch {
		case text[at] != '{':
			i = SkipValue(text, at)
			if len(w.name) > 0 && !visit(w.name, text[at:i]) {
				return len(text)
			}
		case depth < maxDepth && (only == nil || only.parents[string(w.name)]):
			w.name = append(w.name, '_')
			i = w.flatten(text, at, only, visit)
		default:
			i = skipNested(text, at)
		}
	}
}

// Keys returns the keys that lead to the member that Flatten is visiting.
func (w *Walker) Keys() []string {
	keys := make([]string, len(w.keys))
	for i, key := range w.keys {
		keys[i] = string(Unescaped(key, new([]byte)))
	}
	return keys
}

// Name returns the flattened name of a top-level key.
func Name(key string) string { return string(AppendName(nil, []byte(key))) }

// AppendName appends a key to the start of a name, with _ for each character that a label's name cannot have.
func AppendName(name, key []byte) []byte {
	if len(name) == 0 && len(key) > 0 && isDigit(key[0]) {
		name = append(name, '_')
	}
	for _, b := range key {
		switch {
		case isLetter(b) || isDigit(b):
			name = append(name, b)
		case utf8.RuneStart(b):
			name = append(name, '_')
		}
	}
	return name
}

// Hint returns a text that JSON without \u escapes must contain to have a member of that name.
func Hint(name string) string {
	longest := ""
	for part := range strings.SplitSeq(name, "_") {
		if len(part) > len(longest) {
			longest = part
		}
	}
	return longest
}

func isLetter(b byte) bool { return b|0x20 >= 'a' && b|0x20 <= 'z' }
func isDigit(b byte) bool  { return b >= '0' && b <= '9' }
