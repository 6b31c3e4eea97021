package tally

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/ring/token"
)

// Range is a range, and the catalog version that last changed its replicas.
type Range struct {
	ID      token.RangeID
	Changed uint64
}

// Query asks a replica for its readings of ranges in one placement.
type Query struct {
	Generation uint64 // of the catalog
	Placement  string
	Cut        int64 // fragments that were accepted after this second are left out
	Ranges     []Range
}

// Reading is what a replica reports of a range to one peer.
type Reading struct {
	// Epoch changes whenever the replica may have lost a fragment that it has counted, as in a
	// restart. Zero means that the range cannot be compared by its sums.
	Epoch uint64
	Sum   uint64 // Sums.Through the query's cut
	// Mark is an arrival mark of the replica's store. All that arrived there in this epoch before
	// the mark has been counted, and was accepted by the second Latest.
	Mark   uint64
	Latest int64
	// Baseline is an arrival mark of the peer's store: the replica has all that arrived there
	// before it. Zero means that none is known.
	Baseline uint64
	// Complete says that the replica has nothing of the range that it has not counted in this epoch.
	Complete bool
	// Behind says that the replica has lately received hints or late writes, or refused writes for overload.
	Behind bool
}

// Advance moves a replica's baseline of a range to a mark of the peer, unless an epoch has ended.
type Advance struct {
	Range
	Epoch, Mark uint64
}

// Sample is the readings of both replicas, taken with the same cut after a moment.
type Sample struct {
	Began     time.Time
	Cut       int64
	Own, Peer Reading
}

// Valid reports whether both replicas have given a reading.
func (s *Sample) Valid() bool { return s.Own.Epoch != 0 && s.Peer.Epoch != 0 }

func (s *Sample) epochs() [2]uint64 { return [2]uint64{s.Own.Epoch, s.Peer.Epoch} }

func (s *Sample) offset() uint64 { return s.Own.Sum - s.Peer.Sum }

// HasBaselines reports whether each replica knows since when it may lack rows of the other.
func (s *Sample) HasBaselines() bool {
	return s.Valid() && s.Own.Baseline != 0 && s.Peer.Baseline != 0
}

// Point is a moment, and the peer's arrival mark after it.
type Point struct {
	Began  time.Time
	Mark   uint64
	latest int64 // a cut from this second on leaves out nothing that either replica had then
}

// Point is when the sample was taken.
func (s *Sample) Point() Point {
	return Point{Began: s.Began, Mark: s.Peer.Mark, latest: max(s.Own.Latest, s.Peer.Latest)}
}

// Verdict is what a sample shows.
type Verdict int

// The verdicts.
const (
	Unknown  Verdict = iota // nothing yet
	Verified                // each replica has all that the other had at a point
	Diverged                // the sums cannot tell any more: rows have to be compared
)

// missesMax is how many samples in a row may differ. One may have met a slow write.
const missesMax = 1

// Pair follows the sums of one range on this replica and one peer. The zero value knows nothing.
type Pair struct {
	epochs [2]uint64 // in which the offsets hold
	// offsets are the last few that were used, the latest first. Each holds for as long as the epochs
	// last. The older ones matter because repairing a lost write undoes what the loss did to the sums:
	// without them every repair would cause one more session, which sends the repaired rows back.
	offsets [4]uint64
	waiting Point  // the earliest that no sample has covered yet
	misses  int    // samples in a row whose difference was no offset
	missed  uint64 // the difference in the last of them
	drifts  bool
}

// Rebase records that each replica was found to have all that the other had when a valid sample
// was taken.
func (p *Pair) Rebase(s *Sample) {
	offset := s.offset()
	if p.epochs != s.epochs() {
		p.epochs, p.offsets = s.epochs(), [...]uint64{offset, offset, offset, offset}
	}
	p.use(offset)
	p.waiting, p.misses, p.drifts = s.Point(), 0, false
}

func (p *Pair) knows(offset uint64) bool { return slices.Contains(p.offsets[:], offset) }

// use moves an offset to the front. A new one displaces the least recently used.
func (p *Pair) use(offset uint64) {
	at := slices.Index(p.offsets[:], offset)
	if at < 0 {
		at = len(p.offsets) - 1
	}
	copy(p.offsets[1:], p.offsets[:at])
	p.offsets[0] = offset
}

// Applies reports whether there is an offset for the epochs of a sample that Observe has taken. Otherwise
// the sums cannot verify the range, whatever the replicas still receive.
func (p *Pair) Applies(s *Sample) bool { return s.Valid() && p.epochs == s.epochs() }

// Drifts reports whether the last two samples both differed, and by different amounts. A replica may
// then still miss writes, or receive those that it has missed.
func (p *Pair) Drifts() bool { return p.drifts }

// Observe takes the next sample. The point is set if the verdict is Verified.
func (p *Pair) Observe(s *Sample) (Verdict, Point) {
	p.drifts = false
	if !s.Valid() {
		return Unknown, Point{}
	}
	epochs := s.epochs()
	if p.epochs != epochs && s.Own.Complete && s.Peer.Complete {
		// Both began empty, and so equal. A new cluster may never be quiet enough for equal roots.
		*p = Pair{epochs: epochs, waiting: s.Point()}
	}
	if p.epochs != epochs {
		return Diverged, Point{}
	}
	if !p.knows(s.offset()) {
		p.drifts = p.misses > 0 && s.offset() != p.missed
		p.missed = s.offset()
		p.misses++
		if p.misses > missesMax {
			return Diverged, Point{}
		}
		return Unknown, Point{}
	}
	p.use(s.offset())
	p.misses = 0
	now, earlier := s.Point(), p.waiting
	switch {
	case now.latest <= s.Cut:
		p.waiting = now
		return Verified, now
	case earlier.latest <= s.Cut:
		p.waiting = now
		return Verified, earlier
	}
	return Unknown, Point{}
}
