package synopsis

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// The details are what version 2 adds. They have four parts, each with its size. An empty part is missing.
//
//	seconds    a byte that is 0 if Reader.SecondsHoldForLines; a column of numbers (numbers.go): each row's Unix second, rounded up
//	lengths    a column of numbers: the bytes of each row's line
//	streams    their number; then the rows and the name of each stream but the last, whose name is in the pack's key
//	metadata   the number of distinct keys in the rows' metadata, and each key with its length
//
// Names and keys recur from synopsis to synopsis. The compression of their file removes that.
const (
	secondsPart = iota
	lengthsPart
	streamsPart
	metadataPart
	detailParts
)

// A Row.Time has the version 1 in its highest four bits, and then ticks since October 1582.
const (
	unixEpoch      = 1<<60 + 122192928000000000
	ticksPerSecond = 10_000_000
)

// nanosecondBits of Row.Rest have the two digits that the time of a pushed line has beyond its ticks.
const nanosecondBits = 0x7f << 55

// maxMetadataKeys is a limit that Reader.MetadataKeys promises.
const maxMetadataKeys = 64

// maxStreams is the writer's own. A name costs about as much disk as the other details of ten rows,
// so a pack of many short streams keeps its names to itself.
const maxStreams = 8

// In a pack of more streams, the seconds lie far apart and take many bits. If they and the lengths exceed
// this share of the pack's bytes, the lengths go: far more charts count events than bytes.
const scatteredShare = 20

// detailsBuilder collects the details. It gives up a part at the first row that does not fit.
type detailsBuilder struct {
	lost [detailParts]bool

	seconds, lengths numbersBuilder
	pastSecond       byte // 1: the nanoseconds of some row lead past its whole second
	streams          []streamRun
	keys             [][]byte
	text             []byte // the names and the keys

	scratch, encoded []byte
}

type streamRun struct {
	name []byte
	rows int
}

func (b *detailsBuilder) reset() {
	clear(b.lost[:])
	b.pastSecond = 0
	b.seconds.reset()
	b.lengths.reset()
	b.streams, b.keys, b.text = b.streams[:0], b.keys[:0], b.text[:0]
}

func (b *detailsBuilder) add(row *Row) {
	line, metadata := jsonwalk.SplitLine(row.Data)
	lost := &b.lost
	lost[secondsPart] = lost[secondsPart] || !b.addSecond(row)
	lost[streamsPart] = lost[streamsPart] || !b.addStream(row.Stream)
	lost[lengthsPart] = lost[lengthsPart] || row.Unknown || !b.addLength(line)
	lost[metadataPart] = lost[metadataPart] || row.Unknown || !b.addKeys(metadata)
}

// addSecond takes the times from 1970 to 2106.
func (b *detailsBuilder) addSecond(row *Row) bool {
	ticks := row.Time - unixEpoch
	if ticks > math.MaxUint32*ticksPerSecond {
		return false
	}
	if ticks%ticksPerSecond == 0 && row.Rest&nanosecondBits != 0 {
		b.pastSecond = 1
	}
	b.seconds.add(uint32((ticks + ticksPerSecond - 1) / ticksPerSecond))
	return true
}

func (b *detailsBuilder) addStream(name []byte) bool {
	last := len(b.streams) - 1
	if last >= 0 && bytes.Equal(name, b.streams[last].name) {
		b.streams[last].rows++
		return true
	}
	b.streams = append(b.streams, streamRun{name: b.keep(name), rows: 1})
	return len(b.streams) <= maxStreams
}

// addLength takes the JSON value of a line. What white space around a value means is left to the query.
func (b *detailsBuilder) addLength(line []byte) bool {
	switch {
	case len(line) == 0:
	case line[0] <= ' ':
		return false
	case line[0] == '"' && line[len(line)-1] != '"':
		return false
	case line[0] == '"':
		b.scratch = b.scratch[:0]
		line = jsonwalk.Text(line, &b.scratch)
	}
	b.lengths.add(uint32(len(line)))
	return true
}

// addKeys takes the JSON object of a row's metadata, or nil.
func (b *detailsBuilder) addKeys(object []byte) bool {
	if len(object) > maxDataSize {
		return false
	}
	// Most rows have the keys of the previous row, in the same order.
	i, expected := 1, 0
	for range maxMetadataKeys + 1 {
		key, at, ok := jsonwalk.NextMember(object, i)
		if !ok {
			return true
		}
		if expected >= len(b.keys) || !bytes.Equal(key, b.keys[expected]) {
			expected = b.indexOf(key)
		}
		if expected < 0 || object[at] == '{' {
			return false
		}
		i = jsonwalk.SkipValue(object, at)
		expected++
	}
	return false
}

// indexOf returns the index of a key, and adds the key if it is new. It returns -1 beyond a limit.
func (b *detailsBuilder) indexOf(key []byte) int {
	known := slices.IndexFunc(b.keys, func(other []byte) bool { return bytes.Equal(key, other) })
	if known >= 0 {
		return known
	}
	if len(b.keys) == maxMetadataKeys || len(key) > maxNameSize || bytes.IndexByte(key, '\\') >= 0 {
		return -1
	}
	b.keys = append(b.keys, b.keep(key))
	return len(b.keys) - 1
}

// keep returns a copy that is valid until reset.
func (b *detailsBuilder) keep(text []byte) []byte {
	b.text = append(b.text, text...)
	return b.text[len(b.text)-len(text):]
}

// append appends the details of so many rows, with their size.
func (b *detailsBuilder) append(dst []byte, rows, packSize int) []byte {
	b.encoded = b.encoded[:0]
	for part, lost := range b.lost {
		b.scratch = b.scratch[:0]
		if !lost && rows > 0 {
			b.scratch = b.appendPart(b.scratch, part)
		}
		if part == lengthsPart && b.lost[streamsPart] && len(b.encoded)+len(b.scratch) > packSize/scatteredShare {
			b.scratch = b.scratch[:0]
		}
		b.encoded = appendSized(b.encoded, b.scratch)
	}
	return appendSized(dst, b.encoded)
}

func (b *detailsBuilder) appendPart(dst []byte, part int) []byte {
	switch part {
	case secondsPart:
		dst = b.seconds.append(append(dst, b.pastSecond))
	case lengthsPart:
		dst = b.lengths.append(dst)
	case streamsPart:
		dst = binary.AppendUvarint(dst, uint64(len(b.streams)))
		for _, s := range b.streams[:len(b.streams)-1] {
			dst = appendSized(binary.AppendUvarint(dst, uint64(s.rows)), s.name)
		}
	case metadataPart:
		dst = binary.AppendUvarint(dst, uint64(len(b.keys)))
		for _, key := range b.keys {
			dst = appendSized(dst, key)
		}
	}
	return dst
}
