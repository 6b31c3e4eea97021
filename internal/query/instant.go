package query

import (
	"encoding/binary"
	"math"
	"math/bits"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

// Many events may share one instant, as in a file that has only dates. Times cannot divide those
// events, and each page would scan them all. So this file divides an instant by the rest of the ids.

// signBits turn the order of signed bytes, which ids have, into that of a number.
const signBits = 0x8080808080808080

// rank orders the ids of one instant.
func rank(id event.ID) uint64 { return binary.BigEndian.Uint64(id[8:]) ^ signBits }

// withRank returns another id of the same instant.
func withRank(id event.ID, rank uint64) event.ID {
	binary.BigEndian.PutUint64(id[8:], rank^signBits)
	return id
}

func sameInstant(a, b event.ID) bool { return a.Time().Equal(b.Time()) }

func rankDistance(a, b event.ID) uint64 { return max(rank(a), rank(b)) - min(rank(a), rank(b)) }

// cutAfter divides a span after an id. The id's rank is not the highest.
func cutAfter(span round.Span, id event.ID) (older, newer round.Span) {
	return span.Through(id), span.From(withRank(id, rank(id)+1))
}

// rankWidthMax is the largest Position.Width that counts the bits of a distance between ranks. No
// page covers so short a time, since the times of ids are multiples of 100 ns.
const rankWidthMax = 64

// widthOf returns the Position.Width of a page.
func widthOf(first, last event.ID) time.Duration {
	if !sameInstant(first, last) {
		return last.Time().Sub(first.Time()).Abs()
	}
	distance := rankDistance(first, last)
	withMargin := distance + min(distance/4, math.MaxUint64-distance)
	return time.Duration(bits.Len64(withMargin))
}

// rankReach returns the id that lies a width of 1 to rankWidthMax beyond another id, within its instant.
func rankReach(from event.ID, width time.Duration, backward bool) event.ID {
	reach := uint64(math.MaxUint64) >> (rankWidthMax - width)
	at := rank(from)
	if backward {
		at -= min(reach, at)
	} else {
		at += min(reach, math.MaxUint64-at)
	}
	return withRank(from, min(at, math.MaxUint64-1))
}
