package undo

import (
	"slices"
	"time"
)

const (
	// lastingAfter is how long a shortage must last before an undo is given up for it.
	// In that time the node seals its logs, and compacts what was deleted.
	lastingAfter = time.Minute
	// transientPatience replaces lastingAfter while the node's transient space would cover the shortage.
	// Some of that space may not return for hours, such as the hints for a member that is down.
	transientPatience = 10 * time.Minute
	// changeShare is the part of a shortage, as a divisor, by which it may change and still be the same.
	changeShare = 10

	// A cure leaves some room beyond the reserve, or the next logs would fill the disk again.
	headroomShare, headroomMax = 4, 32 << 20
)

// Volume is one measurement of a disk that refuses writes. The zero value is a disk that takes them.
type Volume struct{ Free, Reserve uint64 }

// deficit is how many bytes the reserve lacks. Without a deficit, writes resume by themselves.
func (v Volume) deficit() uint64 { return v.Reserve - min(v.Reserve, v.Free) }

func (v Volume) headroom() uint64 { return min(v.Reserve/headroomShare, headroomMax) }

// shortage follows a disk for as long as it lacks part of its reserve. The zero value is no shortage.
type shortage struct {
	Volume
	since     time.Time // from when it has not eased
	lasted    uint64    // the deficit at that time, or a higher one that has lasted since
	rose      time.Time // from when the deficit has been far above lasted; zero: it is not
	risen     uint64    // the least deficit since then
	transient uint64    // the bytes that may return without a deletion, as last measured
	measured  bool      // transient was measured since then
	relieved  uint64    // the deficit when tables last gave way; 0: none have
}

// next is the state after another measurement.
func (s shortage) next(now time.Time, v Volume) shortage {
	deficit := v.deficit()
	switch {
	case deficit == 0:
		return shortage{}
	case s.since.IsZero() || deficit < s.lasted-s.lasted/changeShare: // a shortage that eases may end by itself
		return shortage{Volume: v, since: now, lasted: deficit, relieved: s.relieved}
	}
	s.Volume = v
	switch {
	case deficit <= s.lastingMax():
		s.rose = time.Time{}
	case s.rose.IsZero():
		s.rose, s.risen = now, deficit
	case now.Sub(s.rose) < lastingAfter:
		s.risen = min(s.risen, deficit)
	default:
		s.rose, s.lasted = time.Time{}, min(s.risen, deficit)
	}
	return s
}

// lastingMax is how much of the deficit counts. A larger rise may pass, and must not decide how many tables go.
func (s shortage) lastingMax() uint64 { return s.lasted + max(s.lasted/changeShare, s.headroom()) }

// afterRelief is the state once tables have given way.
func (s shortage) afterRelief(now time.Time) shortage {
	return shortage{Volume: s.Volume, since: now, lasted: s.deficit(), relieved: s.deficit()}
}

// dependsOnTransient reports whether only the transient space decides if the shortage is lasting.
func (s shortage) dependsOnTransient(now time.Time) bool {
	age := now.Sub(s.since)
	return s.deficit() > 0 && age >= lastingAfter && age < transientPatience
}

// isLasting reports whether waiting will not end the shortage.
func (s shortage) isLasting(now time.Time) bool {
	if s.dependsOnTransient(now) {
		return s.measured && s.transient < s.deficit()
	}
	return s.deficit() > 0 && now.Sub(s.since) >= transientPatience
}

// reliefFailed reports whether tables have given way, and less than half of the deficit has gone. A
// snapshot of the volume or another program then takes what is freed, and would take more.
func (s shortage) reliefFailed() bool { return s.relieved > 0 && s.deficit() > s.relieved/2 }

// needed is how many bytes cure the shortage.
func (s shortage) needed() uint64 { return min(s.deficit(), s.lastingMax()) + s.headroom() }

// cure returns the tables that are to give way, from some that are given in the order of preference.
// It returns none unless the shortage is lasting and they can end it.
func (s shortage) cure(now time.Time, ids []uint32, bytes map[uint32]uint64) []uint32 {
	if !s.isLasting(now) || s.reliefFailed() {
		return nil
	}
	chosen := toFree(ids, bytes, s.needed())
	if sizeOf(chosen, bytes) < s.deficit() { // a recent rise must first pass, or last
		return nil
	}
	return chosen
}

func sizeOf(ids []uint32, bytes map[uint32]uint64) (sum uint64) {
	for _, id := range ids {
		sum += bytes[id]
	}
	return sum
}

// toFree chooses tables that free enough bytes together, or none if all are too few. It prefers those
// that come first, and spares each that the others make up for.
func toFree(ids []uint32, bytes map[uint32]uint64, enough uint64) (chosen []uint32) {
	sum := sizeOf(ids, bytes)
	if sum < enough {
		return nil
	}
	for _, id := range slices.Backward(ids) {
		if sum-bytes[id] >= enough {
			sum -= bytes[id]
			continue
		}
		chosen = append(chosen, id)
	}
	return chosen
}
