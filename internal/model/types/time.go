package types

import (
	"encoding/binary"
	"math"
	"time"
)

const (
	epochDay      = 1 << 31     // the date 1970-01-01
	uuidEpoch     = 12219292800 // seconds from 1582-10-15, when a timeuuid's time begins, to 1970
	ticksASecond  = 10_000_000
	secondsADay   = 24 * 60 * 60
	uuidTicksBits = 60
)

// Instant returns the time, in UTC, of a timestamp, date or timeuuid that is not empty.
func (t *Type) Instant(v []byte) time.Time {
	switch t.Kind {
	case KindDate:
		return time.Unix((int64(uint32(Int64(v)))-epochDay)*secondsADay, 0).UTC()
	case KindTimeUUID:
		hi := uint64(Int64(v[:len(v)/2]))
		return tickTime(hi<<48 | hi<<16&0xffff00000000 | hi>>32)
	default:
		return time.UnixMilli(Int64(v)).UTC()
	}
}

// KeyInstant is Instant for the key of a timestamp or timeuuid. Every event needs it, so
// it reads no more than the time.
func (t *Type) KeyInstant(key []byte, desc bool) (at time.Time, ok bool) {
	if len(key) <= max(8, t.Size()) || key[0] != markValue {
		return time.Time{}, false
	}
	head := binary.BigEndian.Uint64(key[1:])
	if desc {
		head = ^head
	}
	if t.Kind == KindTimeUUID {
		return tickTime(head), head>>uuidTicksBits == 1
	}
	return time.UnixMilli(int64(head ^ 1<<63)).UTC(), t.Kind == KindTimestamp
}

// tickTime returns the time of a timeuuid's version and ticks.
func tickTime(head uint64) time.Time {
	ticks := int64(head & (1<<uuidTicksBits - 1))
	return time.Unix(ticks/ticksASecond-uuidEpoch, ticks%ticksASecond*100).UTC()
}

// FromInstant makes the date, or else the timestamp, in which a time lies.
func FromInstant(t *Type, at time.Time) ([]byte, error) {
	if t.Kind == KindDate {
		if days := at.Truncate(24*time.Hour).Unix() / secondsADay; days == int64(int32(days)) {
			return FromInt64(Date, days+epochDay), nil
		}
	} else if !at.Before(time.UnixMilli(math.MinInt64)) && !at.After(time.UnixMilli(math.MaxInt64)) {
		return FromInt64(Timestamp, at.UnixMilli()), nil
	}
	return nil, refuse("%s is out of the range of a %s", at.Format(time.DateOnly), t)
}

// MinTimeUUID returns the smallest timeuuid of a millisecond. Of a time that no timeuuid
// has, before 1582 or after 5236, it is the smallest or the largest of all.
func MinTimeUUID(millis int64) []byte { return boundUUID(millis, false) }

// MaxTimeUUID is like MinTimeUUID, but returns the largest.
func MaxTimeUUID(millis int64) []byte { return boundUUID(millis, true) }

func boundUUID(millis int64, upper bool) []byte {
	const ticksAMilli, lastTick = ticksASecond / 1000, 1<<uuidTicksBits - 1
	ticks := uint64(millis+uuidEpoch*1000) * ticksAMilli
	switch {
	case millis < -uuidEpoch*1000:
		ticks, upper = 0, false
	case millis > lastTick/ticksAMilli-uuidEpoch*1000:
		ticks, upper = lastTick, true
	case upper:
		ticks = min(ticks+ticksAMilli-1, lastTick)
	}
	v := make([]byte, 16) // first as its key
	binary.BigEndian.PutUint64(v, 1<<uuidTicksBits|ticks)
	if upper {
		xor(v[8:], 0xff)
	}
	restoreUUID(KindTimeUUID, v)
	return v
}
