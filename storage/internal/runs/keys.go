package runs

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// Sources lie above all ordinary keys, which begin with the id of a table:
//
//	ff 00                             see Barrier
//	ff 01 id | key of the last row    a pack of a run
//	ff 01 id | ff 00 | window | token a filter of its partitions
//	ff 01 id | ff 01                  its summary
//	ff 01 id | ff 02 | window | token the Sum of the leaf that begins there
//	ff 01 id | ff 03 | key of a pack  the synopsis of that pack
//	ff 02 id | key                    a row of a keyed generation, as a merge operand
//	ff 03 id | key of the last row    a pointer block of a logged generation that is evicted
//	ff 03 id | ff 01                  its summary
//	ff 03 id | ff 04                  its times and logs
//	ff 03 id | ff 05 | offset         a commit of a logged generation that is buffered
//	ff 03 id | ff 06 | offset         a removal from that buffer
//
// A key with such a prefix is physical, and one without it is logical.
const (
	reserved   = "\xff"
	prefixSize = 1 + 1 + 4

	filterTag   = reserved + "\x00"
	summaryTag  = reserved + "\x01"
	sumTag      = reserved + "\x02"
	synopsisTag = reserved + "\x03"
	evictedTag  = reserved + "\x04"
	commitTag   = reserved + "\x05"
	removalTag  = reserved + "\x06"

	// windowSize is the length of what all keys of one window of a table begin with.
	windowSize = 4 + 1 + 4
	tokenSize  = 8
)

type kind byte

const (
	run        kind = 1
	generation kind = 2 // a keyed one
	logged     kind = 3
)

// Span is the logical keys from Lower (inclusive) to Upper (exclusive), wherever they are stored.
type Span struct{ Lower, Upper []byte }

// PhysicalSpan is keys as Pebble has them: ordinary keys, or those of one source with its prefix.
// Removing a Span changes all sources, and removing a PhysicalSpan only one.
type PhysicalSpan struct{ Lower, Upper []byte }

// ordinary returns where a span lies among the ordinary keys, which have no prefix.
func (s Span) ordinary() PhysicalSpan { return PhysicalSpan(s) }

// logical returns the span without the prefix of its source.
func (s PhysicalSpan) logical() Span { return Span{Lower: Logical(s.Lower), Upper: Logical(s.Upper)} }

func (s PhysicalSpan) isKey() bool { return Span(s).isKey() }

func (s PhysicalSpan) empty() bool { return bytes.Compare(s.Lower, s.Upper) >= 0 }

// intersect returns the keys that two spans have in common.
func (s PhysicalSpan) intersect(o PhysicalSpan) PhysicalSpan {
	return PhysicalSpan(Span(s).intersect(Span(o)))
}

func (s Span) intersect(o Span) Span {
	if bytes.Compare(o.Lower, s.Lower) > 0 {
		s.Lower = o.Lower
	}
	if bytes.Compare(o.Upper, s.Upper) < 0 {
		s.Upper = o.Upper
	}
	return s
}

func (s Span) empty() bool { return bytes.Compare(s.Lower, s.Upper) >= 0 }

// Ordinary returns the span of all ordinary keys.
func Ordinary() Span { return Span{Upper: []byte(reserved)} }

// clamp limits a span, whose Upper may be nil, to logical keys.
func (s Span) clamp() Span {
	if s.Upper == nil || string(s.Upper) > reserved {
		s.Upper = []byte(reserved)
	}
	if bytes.Compare(s.Lower, s.Upper) > 0 {
		s.Lower = s.Upper
	}
	return s
}

func keySpan(key []byte) Span {
	upper := slices.Concat(key, []byte{0})
	return Span{Lower: upper[:len(key):len(key)], Upper: upper}
}

func (s Span) isKey() bool {
	n := len(s.Lower)
	return len(s.Upper) == n+1 && s.Upper[n] == 0 && bytes.HasPrefix(s.Upper, s.Lower)
}

// maySeal is false for a span of one table that ends before the table's windows.
func (s Span) maySeal() bool {
	table, ok := record.KeyTable(s.Lower)
	if other, bounded := record.KeyTable(s.Upper); !ok || !bounded || other != table {
		return true
	}
	return table != 0 && string(s.Upper[4:]) > string(rune(record.SpaceWindows))
}

// partition returns the prefix of the one partition that a span lies in; nil if there is none.
func (s Span) partition() []byte {
	suffix, ok := suffixOf(s.Lower)
	prefix := s.Lower[:len(s.Lower)-len(suffix)]
	if !ok || !bytes.HasPrefix(s.Upper, prefix) {
		return nil
	}
	return prefix
}

// suffixOf returns the clustering columns of a key that belongs in a generation.
func suffixOf(key []byte) (suffix []byte, ok bool) {
	if space, _ := record.KeySpace(key); space != record.SpaceWindows {
		return nil, false
	}
	k, err := record.ParseKey(key)
	return k.Suffix, err == nil && k.Table != 0
}

// Sealable reports whether a logical key is that of a row of a windowed table.
func Sealable(key []byte) bool {
	_, ok := suffixOf(key)
	return ok
}

// Logical returns a key of the store without the prefix of its source, if it has one.
func Logical(key []byte) []byte {
	if inSource(key) {
		return key[prefixSize:]
	}
	return key
}

// InRun reports whether a key of the store belongs to a run.
func InRun(key []byte) bool { return inSource(key) && kind(key[1]) == run }

// InLogged reports whether a key of the store belongs to a logged generation.
func InLogged(key []byte) bool { return inSource(key) && kind(key[1]) == logged }

// isPointerBlock reports whether a key of the store is that of a pointer block, or a bound among those.
func isPointerBlock(key []byte) bool { return InLogged(key) && string(Logical(key)) < reserved }

func inSource(key []byte) bool {
	return len(key) >= prefixSize && key[0] == reserved[0] && run <= kind(key[1]) && kind(key[1]) <= logged
}

func sourcePrefix(k kind, id uint32) []byte {
	return slices.Clip(binary.BigEndian.AppendUint32([]byte{reserved[0], byte(k)}, id))
}

// after returns the first key after all that begin with a prefix.
func after(prefix []byte) []byte {
	return bytes.TrimRight(record.After(bytes.Clone(prefix)), "\x00")
}

// splitsLeaf reports whether a bound may have rows of one leaf, which is one token range of one
// window, on both sides. Only then can it fall inside a pack.
func splitsLeaf(bound []byte) bool {
	if space, _ := record.KeySpace(bound); space != record.SpaceWindows || len(bound) <= windowSize {
		return false
	}
	rest := bound[windowSize:]
	t := token.FromOrdinal(leading(rest))
	return len(rest) > tokenSize || t != t.Range().First()
}

// appendPacksEnd appends a bound below which lie the keys of all packs with rows before upper.
func appendPacksEnd(dst, upper []byte) []byte {
	if !splitsLeaf(upper) {
		return append(dst, upper...)
	}
	last := token.FromOrdinal(leading(upper[windowSize:])).Range().Last()
	dst = record.AppendTokenPrefix(append(dst, upper[:windowSize]...), last)
	record.After(dst[len(dst)-windowSize-tokenSize:])
	return dst
}

// leading is the first eight bytes as a number, padded with zeros.
func leading(b []byte) uint64 {
	var padded [8]byte
	copy(padded[:], b)
	return binary.BigEndian.Uint64(padded[:])
}

// SpanPolicy extends a policy for ordinary keys so that no table file has keys of two sources,
// or of a source and ordinary keys. Nor has one both packs and sums: a file with the deletion of a pack
// and of its sum would overlap all later packs of the run, and Pebble would rewrite these.
// For the same reason synopses have files of their own. So do pointer blocks, whose repair replaces whole files.
func SpanPolicy(ordinary pebble.SpanPolicyFunc) pebble.SpanPolicyFunc {
	return func(start []byte) (pebble.SpanPolicy, []byte, error) {
		policy, end, err := ordinary(start)
		limit := []byte(reserved)
		if string(start) >= reserved {
			limit = nextPrefix(start)
		}
		switch {
		case isPointerBlock(start), InRun(start) && string(Logical(start)) < reserved:
			limit = slices.Concat(start[:prefixSize], []byte(reserved))
		case !InRun(start):
		case string(Logical(start)) < synopsisTag:
			limit = slices.Concat(start[:prefixSize], []byte(synopsisTag))
		}
		if len(end) == 0 || len(limit) > 0 && bytes.Compare(limit, end) < 0 {
			end = limit
		}
		return policy, end, err
	}
}

// nextPrefix returns where the source of a physical key ends; nil if nothing can follow.
func nextPrefix(key []byte) []byte {
	var prefix [prefixSize]byte
	copy(prefix[:], key)
	if end := record.After(prefix[:]); end[0] == reserved[0] {
		return end
	}
	return nil
}
