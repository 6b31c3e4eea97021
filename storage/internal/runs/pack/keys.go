package pack

import (
	"encoding/binary"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// A key is a stem, which the rows of a partition share, and a suffix: the clustering columns.
// What is not a storage key has an empty stem.

// stemLength returns how many bytes of a key are its stem.
func stemLength(key []byte) int {
	parsed, err := record.ParseKey(key)
	if err != nil {
		return 0
	}
	return len(key) - len(parsed.Suffix)
}

// splitStem makes table, space and window the layout, and the partition key a string. The
// token is left out: it is a hash of the partition key, and would not compress.
func splitStem(e *entry, stem []byte) {
	parsed, err := record.ParseKey(stem)
	if err != nil || parsed.Token != token.Of(parsed.Partition) {
		e.setRaw(stem)
		return
	}
	prefix := stem[:len(stem)-len(record.PartitionOf(stem, nil))]
	e.reset()
	e.layout = append(e.layout, prefix...)
	e.strings = append(e.strings, parsed.Partition)
}

// appendStem is the inverse of splitStem.
func appendStem(dst []byte, e *entry) (out []byte, ok bool) {
	if e.isRaw() {
		return e.appendRaw(dst)
	}
	if !e.has(0, 1) {
		return dst, false
	}
	partition := e.strings[0]
	return record.AppendPartition(append(dst, e.layout...), token.Of(partition), partition), true
}

// The suffixes of sealed rows mostly begin with a time. Their first and last bytes are
// marks, which go into the layout after one of these.
const (
	suffixTime     = 0 // a timestamp: one number
	suffixTimeUUID = 1 // a timeuuid: the time, and the two halves of the rest
	suffixTimeMore = 2 // eight bytes as a number, and the others as a string
)

const (
	timeSuffixSize     = 1 + 8 + 1
	timeUUIDSuffixSize = 1 + 16 + 1
	// makerBits is where the rest of a timeuuid is split. In the ids of events a counter is
	// above, and a number that is constant for each node or client is below.
	makerBits = 30
)

func splitSuffix(e *entry, suffix []byte) {
	if len(suffix) < timeSuffixSize {
		e.setRaw(suffix)
		return
	}
	last := len(suffix) - 1
	e.reset()
	e.numbers = append(e.numbers, int64(binary.BigEndian.Uint64(suffix[1:])))
	kind := byte(suffixTime)
	switch {
	case len(suffix) == timeUUIDSuffixSize:
		kind = suffixTimeUUID
		rest := int64(binary.BigEndian.Uint64(suffix[9:]))
		e.numbers = append(e.numbers, rest>>makerBits, rest&(1<<makerBits-1))
	case len(suffix) > timeSuffixSize:
		kind = suffixTimeMore
		e.strings = append(e.strings, suffix[9:last])
	}
	e.layout = append(e.layout, kind, suffix[0], suffix[last])
}

// appendSuffix is the inverse of splitSuffix. Whether it succeeds depends only on the layout
// and on how many fields there are.
func appendSuffix(dst []byte, e *entry) (out []byte, ok bool) {
	if e.isRaw() {
		return e.appendRaw(dst)
	}
	if len(e.layout) != 3 || len(e.numbers) == 0 {
		return dst, false
	}
	kind, first, last := e.layout[0], e.layout[1], e.layout[2]
	dst = binary.BigEndian.AppendUint64(append(dst, first), uint64(e.numbers[0]))
	switch {
	case kind == suffixTime && e.has(1, 0):
	case kind == suffixTimeUUID && e.has(3, 0):
		dst = binary.BigEndian.AppendUint64(dst, uint64(e.numbers[1]<<makerBits|e.numbers[2]))
	case kind == suffixTimeMore && e.has(1, 1):
		dst = append(dst, e.strings[0]...)
	default:
		return dst, false
	}
	return append(dst, last), true
}

// uuidEpoch is 1970 in a timeuuid's units: 100 ns since October 1582.
const uuidEpoch = 122192928000000000

// keyTime guesses the time in a suffix, in Unix microseconds; 0 if it seems to have none.
// It is part of the format, since timestamps are stored relative to it.
func keyTime(suffix []byte) int64 {
	if len(suffix) < timeSuffixSize {
		return 0
	}
	// The first four bits tell a timeuuid (its version, 1) from a timestamp (its sign,
	// flipped). A descending column has all bits inverted.
	word := binary.BigEndian.Uint64(suffix[1:])
	if top := word >> 60; top == 0xe || top == 0x7 {
		word = ^word
	}
	time := int64(word & (1<<60 - 1))
	switch word >> 60 {
	case 0x1:
		return (time - uuidEpoch) / 10
	case 0x8:
		return time * 1000
	}
	return 0
}
