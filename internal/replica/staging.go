package replica

import (
	"iter"

	"github.com/cespare/xxhash/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/replica/late"
	"github.com/dunlindb/dunlin/internal/replica/order"
	"github.com/dunlindb/dunlin/storage"
)

// staging puts one part into its committer's batch, on that committer's goroutine.
type staging struct {
	*part
	batch      *storage.Batch
	state      *committer
	view       *schema.View
	past       *late.Past
	accepted   int64 // when the group was, in Unix seconds
	hasCutoffs bool
	needsNotes bool // tails may have passed its events
	mayRepeat  bool // see apply.lateness
}

// So many rows are worth a call of warm, and so many fit into the cache with all that it loads.
const (
	warmRowsMin = 8
	warmRowsMax = 256
)

// warm loads into the processor's cache what staging will look up for the first rows. Scattered rows miss the
// cache in each of these tables, which is most of their cost here. The loads of a short loop overlap each other,
// whereas staging would wait for each in turn.
func (s *staging) warm() {
	if s.a.group.Count < warmRowsMin || len(s.a.group.Entries) == 0 {
		return
	}
	var room [warmRowsMax][]byte
	keys := room[:0]
	for row := range s.each {
		if keys = append(keys, row.key); len(keys) == warmRowsMax {
			break
		}
	}
	s.state.bounds.Warm(keys)
	s.state.names.Warm(keys)
	s.state.sums.warm(keys)
}

// stageRows stages rows that their coordinator has sent together.
func (s *staging) stageRows(rows iter.Seq[plannedRow]) {
	repeats := s.mayRepeat
	for row := range rows {
		s.noteOrder(row)
		s.stageDeletion(row.key, row.value) // also of a repeat, which may be acknowledged in place of the first copy
		// The first copy of the rows was stored whole or not at all. So a new row ends the lookups.
		repeats = repeats && s.a.r.isRepeat(s.batch, row)
		if repeats {
			s.repeated++
		} else {
			s.stageRow(row)
		}
	}
}

func (s *staging) stageRow(row plannedRow) {
	r, c := s.a.r, s.state
	b := s.batch
	key, value := row.key, row.value
	hash := xxhash.Sum64(row.entry)
	c.sums.count(s.view, key, hash, s.accepted) // retired rows too: a peer may not know the cutoff yet
	if s.hasCutoffs && retired(s.view, key) {
		s.retired++
		return
	}
	c.leaves.write(b, s.view, key, value, s.a.group.Copy)
	s.stageName(key)
	if space, _ := record.KeySpace(key); space == record.SpacePaxos {
		r.Proposals.Note(key, value)
		b.Sync()
	}
	if s.needsNotes {
		r.notes.Stage(b, s.view, s.past, key, value)
	}
	s.entries += c.indexes.Add(b, key, value)
	s.sampleRow(key, value, hash)
	b.Merge(key, value)
	s.rows++
	s.bytes += len(key) + len(value)
}

// noteOrder raises the bounds of a row, and remembers it if its acknowledgement must wait for a read.
func (s *staging) noteOrder(row plannedRow) {
	doubt := s.state.bounds.Note(row.key, row.value)
	if doubt == order.NoDoubt || (!s.a.group.Ordered && !s.a.countsDiscards()) {
		return
	}
	bound := s.state.bounds.Of(row.key)
	if s.a.group.Ordered || s.mayBeDiscarded(row, bound) {
		s.suspects = append(s.suspects, order.Suspect{Key: row.key, Fragment: row.value, Doubt: doubt, Bound: bound})
	}
}

// stageName enters a key's partition into the directory, unless it is known there.
func (s *staging) stageName(key []byte) {
	if name := s.state.names.Need(key); name != nil {
		s.batch.Set(name, nil)
		s.a.r.metrics.entries.Inc()
	}
}
