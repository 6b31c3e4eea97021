package round

import (
	"slices"
	"sort"
	"strings"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/ring/token"
)

// Streams is a set of streams: those with one of the names, or with one of the prefixes. Its
// methods need the form that Select returns: both lists are sorted, and no prefix begins another.
type Streams struct{ Names, Prefixes []string }

// Select returns the readable streams that a program's selector may match. If readable is nil, all are.
func Select(program *logql.Program, readable *Streams) (s Streams) {
	allowed := Streams{Prefixes: []string{""}}
	if readable != nil {
		allowed = readable.normalized()
	}
	exact, prefix := program.Streams()
	if exact != nil {
		return Streams{Names: slices.DeleteFunc(exact, func(name string) bool { return !allowed.Has([]byte(name)) })}.normalized()
	}
	s.Names = slices.DeleteFunc(allowed.Names, func(name string) bool { return !program.MatchesStream([]byte(name)) })
	for _, granted := range allowed.Prefixes {
		switch {
		case strings.HasPrefix(prefix, granted):
			s.Prefixes = append(s.Prefixes, prefix)
		case strings.HasPrefix(granted, prefix):
			s.Prefixes = append(s.Prefixes, granted)
		}
	}
	return s
}

func (s Streams) normalized() (n Streams) {
	n.Names = slices.Compact(slices.Sorted(slices.Values(s.Names)))
	for _, prefix := range slices.Sorted(slices.Values(s.Prefixes)) {
		if len(n.Prefixes) == 0 || !strings.HasPrefix(prefix, n.Prefixes[len(n.Prefixes)-1]) {
			n.Prefixes = append(n.Prefixes, prefix)
		}
	}
	return n
}

// Has reports whether a stream is in the set.
func (s Streams) Has(name []byte) bool {
	if prefix, ok := floor(s.Prefixes, name); ok && len(prefix) <= len(name) && prefix == string(name[:len(prefix)]) {
		return true
	}
	found, ok := floor(s.Names, name)
	return ok && found == string(name)
}

// floor returns the last of some sorted strings that is not after name.
func floor(sorted []string, name []byte) (_ string, ok bool) {
	i := sort.Search(len(sorted), func(i int) bool { return sorted[i] > string(name) })
	if i == 0 {
		return "", false
	}
	return sorted[i-1], true
}

// Ranges returns the ranges that may have streams of the set.
func (s Streams) Ranges() (ranges token.Set) {
	if len(s.Prefixes) > 0 {
		return token.AllRanges()
	}
	for _, name := range s.Names {
		ranges.Add(token.Of([]byte(name)).Range())
	}
	return ranges
}

// CommonPrefix returns what the names of all streams of the set begin with.
func (s Streams) CommonPrefix() string {
	all := slices.Concat(s.Names, s.Prefixes)
	if len(all) == 0 {
		return ""
	}
	first, last := slices.Min(all), slices.Max(all)
	n := 0
	for n < len(first) && first[n] == last[n] {
		n++
	}
	return first[:n]
}

// In returns the set without the names that lie outside some ranges.
func (s Streams) In(ranges token.Set) Streams {
	s.Names = slices.DeleteFunc(slices.Clone(s.Names), func(name string) bool { return !ranges.Has(token.Of([]byte(name)).Range()) })
	return s
}
