package push

import (
	"cmp"
	"slices"
	"time"
)

// positions counts a request's lines for each stream and nanosecond. It forgets nothing: a position
// is part of an id, which must not depend on the size of the request.
//
// A request can have millions of instants, for which a map would take more memory than the request.
// So a map has only the first ones. The others take about 15 bytes each, in sorted lists.
type positions struct {
	first map[uint64]uint32
	later [][]counter // by the low bits of the key
}

const (
	// mappedInstants are more than the usual request has. They take about 600 KiB.
	mappedInstants = 1 << 14
	// counterLists keep each list of the largest request near a thousand counters.
	counterLists = 1 << 12
)

// counter has its key in two halves, which spares it four bytes of padding.
type counter struct{ high, low, lines uint32 }

func (c counter) compare(key uint64) int { return cmp.Compare(uint64(c.high)<<32|uint64(c.low), key) }

// PositionBytes estimates the memory that the positions of an uncompressed request take. It suffices
// for entries of 60 bytes. An exact figure would come too late: a request must take its memory at once.
func PositionBytes(requestBytes int) int {
	const entryBytes, counterBytes = 60, 15
	return max(requestBytes/entryBytes-mappedInstants, 0) * counterBytes
}

// next returns the number of earlier calls for a time and a stream, which is a seeded hash of a name.
func (p *positions) next(stream uint64, t time.Time) uint32 {
	key := instantKey(stream, t)
	position, found := p.first[key]
	if !found && len(p.first) == mappedInstants {
		return p.nextOfLater(key)
	}
	if p.first == nil {
		p.first = map[uint64]uint32{}
	}
	p.first[key] = position + 1
	return position
}

func (p *positions) nextOfLater(key uint64) uint32 {
	if p.later == nil {
		p.later = make([][]counter, counterLists)
	}
	list := &p.later[key%counterLists]
	at, found := slices.BinarySearchFunc(*list, key, counter.compare)
	if !found {
		*list = slices.Insert(*list, at, counter{high: uint32(key >> 32), low: uint32(key)})
	}
	c := &(*list)[at]
	c.lines++
	return c.lines - 1
}

// instantKey mixes with the finalizer of SplitMix64. That is a bijection, so two instants of one
// stream never share a key, and those of two streams do so with a chance of one in 2^64.
func instantKey(stream uint64, t time.Time) uint64 {
	h := stream + uint64(t.UnixNano())
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}
