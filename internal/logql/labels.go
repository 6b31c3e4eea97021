package logql

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
)

// Label is a name and a value.
type Label struct{ Name, Value string }

// Labels are sorted by name. A label whose value is empty does not exist, but an entry may
// show such labels after logfmt --keep-empty.
type Labels []Label

// Get returns a label's value.
func (ls Labels) Get(name string) string {
	for _, l := range ls {
		if l.Name == name {
			return l.Value
		}
	}
	return ""
}

// Map returns the labels by name. It is never nil.
func (ls Labels) Map() map[string]string {
	m := make(map[string]string, len(ls))
	for _, l := range ls {
		m[l.Name] = l.Value
	}
	return m
}

// String returns the labels as a selector.
func (ls Labels) String() string {
	parts := make([]string, len(ls))
	for i, l := range ls {
		parts[i] = l.Name + "=" + Quote(l.Value)
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

func compareLabels(a, b Labels) int {
	return slices.CompareFunc(a, b, func(x, y Label) int {
		return cmp.Or(strings.Compare(x.Name, y.Name), strings.Compare(x.Value, y.Value))
	})
}

// appendKey appends a label to the key of a series: the name and the value, each after its length.
func appendKey[Name string | []byte](key []byte, name Name, value []byte) []byte {
	key = append(binary.AppendUvarint(key, uint64(len(name))), name...)
	return append(binary.AppendUvarint(key, uint64(len(value))), value...)
}

// grouping chooses the labels that identify a series.
type grouping struct {
	without bool
	names   []string // sorted
}

func (g grouping) keeps(name string) bool {
	_, listed := slices.BinarySearch(g.names, name)
	return listed != g.without
}

func (g grouping) apply(ls Labels) Labels {
	var kept Labels
	for _, l := range ls {
		if g.keeps(l.Name) {
			kept = append(kept, l)
		}
	}
	return kept
}
