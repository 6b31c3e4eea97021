package order

import (
	"bytes"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/storage"
)

// Survey finds out which partitions hold timestamps in the future, and corrects the bounds by that. It is the
// only way by which a bound goes down. It has three stages, and writes go on meanwhile:
//
//  1. Begin, on each committer. From then on its bounds remember what they take in.
//  2. Scan, until that is done. It sees all rows that were stored before Begin.
//  3. Finish, on each committer. Every row was either scanned or remembered, so the new bounds cover all.
//
// A survey that is abandoned has changed nothing.
type Survey struct {
	clock *hlc.Clock
	// whole says that all partitions are scanned. Otherwise only those are that have bounds of their own.
	whole  bool
	wanted []partition // those, in the order of keys
	after  int64       // older timestamps are of no interest
	next   []byte      // the key at which Scan goes on

	found map[partition]int64 // the greatest timestamp of each that has one in the future
	rest  int64               // bounds all other timestamps of the scanned partitions
	named []Named             // the first ones of found
}

// Named is a partition with a timestamp in the future.
type Named struct {
	Table     uint32
	Partition []byte
}

// namedMax is how many partitions a survey names.
const namedMax = 10

// Findings is what a survey has found in the future. The zero value is nothing.
type Findings struct {
	Partitions int
	// More says that there are too many partitions to count them, or to give each a bound.
	More   bool
	Newest hlc.Timestamp
	Named  []Named // some of the partitions
}

// Outlook says what a survey could do for the bounds. Any goroutine may call it.
func (b *Bounds) Outlook() (sharedBound int64, futurePartitions int) {
	return b.published.newest.Load(), int(b.published.futurePartitions.Load())
}

func (b *Bounds) publish() {
	if b.published.newest.Load() != b.newest {
		b.published.newest.Store(b.newest)
	}
	if n := int64(len(b.future.partitions)); b.published.futurePartitions.Load() != n {
		b.published.futurePartitions.Store(n)
	}
}

// NewSurvey makes a survey. Only a whole one lowers the shared bounds.
func NewSurvey(clock *hlc.Clock, whole bool) *Survey {
	now := int64(clock.Last())
	return &Survey{clock: clock, whole: whole, after: now, rest: now, next: firstRowKey, found: map[partition]int64{}}
}

// Begin is the first stage, for one committer. Store must follow: the stored bound of one committer may
// be all that covers the rows of another, if their number has changed.
func (s *Survey) Begin(b *Bounds) {
	b.sinceSurvey = 0
	b.future.begins = 0 // the clock may have gone back
	for p, bound := range b.future.partitions {
		b.future.partitions[p] = futureBound{newest: bound.newest}
		s.wanted = append(s.wanted, p)
	}
	slices.SortFunc(s.wanted, comparePartitions)
}

// note takes in a timestamp that the scan has met.
func (s *Survey) note(p partition, name []byte, timestamp int64) {
	if timestamp <= s.after {
		return
	}
	newest, known := s.found[p]
	isFull := !known && len(s.found) >= futurePartitionsMax
	if isFull || timestamp <= FutureBegins(s.clock) {
		s.rest = max(s.rest, timestamp)
		return
	}
	s.found[p] = max(newest, timestamp)
	if !known && len(s.named) < namedMax {
		s.named = append(s.named, Named{Table: p.table, Partition: bytes.Clone(name)})
	}
}

// Finish is the last stage, for one of an engine's committers. Store must follow, with the same batch.
func (s *Survey) Finish(b *Bounds, batch *storage.Batch, engine *storage.Engine, committer int) {
	if s.whole {
		b.lowerShared(batch, max(s.rest, b.sinceSurvey))
	}
	for p, was := range b.future.partitions {
		// The slots have never seen the partition's timestamps that were in the future once, and no longer are.
		passed := min(was.newest, s.rest)
		ahead := max(s.found[p], was.sinceSurvey)
		if ahead == 0 {
			b.future.remove(p)
			b.NoteUnseen(passed)
		} else {
			b.future.set(p, futureBound{newest: max(ahead, passed)})
		}
	}
	for p, newest := range s.found {
		_, known := b.future.partitions[p]
		if !known && engine.CommitterOf(p.token.Range()) == committer {
			b.future.set(p, futureBound{newest: newest})
		}
	}
}

func (b *Bounds) lowerShared(batch *storage.Batch, to int64) {
	b.slots.lowerTo(to)
	b.base = min(b.base, to)
	b.newestTombstone = min(b.newestTombstone, to)
	b.newest = min(b.newest, to)
	b.stored = 0
	for _, key := range b.obsolete {
		batch.Delete(key)
	}
}

// Findings returns the result of a survey whose scan is done.
func (s *Survey) Findings() Findings {
	if len(s.found) == 0 {
		return Findings{}
	}
	newest := max(s.rest, slices.Max(slices.Collect(maps.Values(s.found))))
	return Findings{Partitions: len(s.found), More: s.rest > FutureBegins(s.clock), Newest: hlc.Timestamp(newest), Named: s.named}
}
