package runs

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/internal/model/record"
)

// A Prover looks for the stream in so many runs, reads so many synopses, and looks into generations so often.
// Each costs a seek, and the work is lost if the row must be read after all.
const proverRuns, proverSynopses, proverLooks = 8, 2, 16

// Prover proves from synopses that a stream has a live row, so that a listing decodes no pack.
// It belongs to one goroutine.
//
// The proof is rules 1 to 3 of columns_rules.go. The synopsis says that a row of the stream is plain,
// has not expired, and lies in some second. No other source has both that second and that stream, and the
// bounds have no ordinary key. So no tombstone and no newer version of that row exists.
//
// An open run's index says as much of a block's first and last row. That saves the seek for a synopsis,
// which is still in a memtable.
type Prover struct {
	batches uint64 // of OpenRuns, whose blocks the iterators show
	reader  synopsis.Reader

	// These are for the present stream.
	ruledOut map[*child]bool // see lacksStream
	looks    int             // into generations
}

// NewProver returns a Prover for iterators that are made after the call.
func (s *Store) NewProver() Prover {
	return Prover{batches: s.OpenRuns.batches.Load(), ruledOut: map[*child]bool{}}
}

// Proves reports whether the bounds of an iterator certainly have a row that is live at a Unix second,
// unless the partition's header hides that row. The bounds lie in one partition. Whatever cannot be read
// proves nothing, and is left to the read that follows. A seek must follow.
func (p *Prover) Proves(it *Iter, now int64) bool {
	if it.plain || it.query.partition == nil || !it.store.IsEvent(it.query.partition) {
		return false
	}
	clear(p.ruledOut)
	p.looks = 0
	if slices.ContainsFunc(it.children, func(c *child) bool { return p.provesByIndex(it, c, now) }) {
		return it.lacksOrdinaryKeys()
	}
	read := 0
	// The oldest runs come first. They are the largest, and so their packs have the fewest streams.
	for _, c := range it.children[:min(len(it.children), proverRuns)] {
		if read == proverSynopses || it.err != nil || !c.packed() || !c.source.hasDetails() || p.lacksStream(it, c) {
			continue
		}
		read++
		if p.provesByRun(it, c, now) {
			return it.lacksOrdinaryKeys()
		}
	}
	return false
}

// provesByIndex leaves out closed runs: a merge takes rows from them, and does not tell their indexes.
func (p *Prover) provesByIndex(it *Iter, c *child, now int64) bool {
	if !c.packed() || !c.source.hasDetails() {
		return false
	}
	open := c.source.open.Load()
	if open == nil {
		return false
	}
	span, found := open.index.first(it.query.Span, recency{})
	p.ruledOut[c] = !found
	if !found || span.batch == 0 || span.batch > p.batches || span.liveUntil <= now {
		return false
	}
	return slices.ContainsFunc([][]byte{span.first, span.last}, func(key []byte) bool {
		at := leading(key[len(it.query.partition):])
		return p.hasAlone(it, c, timeRange{at, at})
	})
}

// lacksStream asks a run's index or filter, once. That may move the iterator from which the reader has
// its synopsis.
func (p *Prover) lacksStream(it *Iter, c *child) bool {
	lacks, known := p.ruledOut[c]
	if !known {
		lacks = it.ruledOut(c)
		p.ruledOut[c] = lacks
	}
	return lacks
}

// lacksRows reports whether a source certainly has no row of the stream at some times inside the bounds.
// Beside blocks, some generation nearly always has rows of the same seconds, and often other rows of the
// stream. After a failed read, the iterator has failed.
func (p *Prover) lacksRows(it *Iter, c *child, times timeRange) bool {
	if c.packed() {
		return p.lacksStream(it, c)
	}
	if p.looks++; p.looks > proverLooks {
		return false
	}
	defer it.retire(c)
	it.reverse, it.exact = false, false
	it.target = appendFloor(it.target[:0], it.query.partition, times.least)
	found, err := it.seek(c, it.target)
	it.err = err
	return err == nil && (!found || leading(c.key[len(it.query.partition):]) > times.greatest)
}

// hasDetails reports whether readers can expect synopses of version 2 in a run, and may read all its packs.
func (s *source) hasDetails() bool {
	return s.described >= synopsis.Version2 && !s.noSynopses.Load() && s.masks.Load() == nil
}

func (p *Prover) provesByRun(it *Iter, c *child, now int64) bool {
	key, found := p.openFirst(it, c.source)
	if !found || !p.reader.Plain() || p.reader.Expires() <= now {
		return false
	}
	last, lastErr := record.ParseKey(key)
	wanted, wantedErr := record.ParseKey(it.query.partition)
	if lastErr != nil || wantedErr != nil || len(last.Suffix) != idSuffixSize {
		return false
	}
	streams, _ := p.reader.Streams(last.Partition)
	code := slices.IndexFunc(streams.Values, func(name []byte) bool { return bytes.Equal(name, wanted.Partition) })
	if code < 0 {
		return false
	}
	seconds, _ := p.reader.Seconds()
	marks := idSpan{first: last.Suffix[0]}
	for row, second := range seconds {
		repeated := row > 0 && second == seconds[row-1] && streams.Codes[row] == streams.Codes[row-1]
		if int(streams.Codes[row]) == code && !repeated && p.hasAlone(it, c, marks.coarse(timesOfSecond(second))) {
			return true
		}
	}
	return false
}

// openFirst opens a run's first synopsis that may describe rows in the bounds, and returns the key of its pack.
func (p *Prover) openFirst(it *Iter, src *source) (key []byte, found bool) {
	iter, err := it.packIter()
	if err != nil {
		return nil, false
	}
	b := &it.scratch
	b.lower = append(append(b.lower[:0], src.prefix...), synopsisTag...)
	b.upper = appendPacksEnd(append(b.upper[:0], b.lower...), it.query.Upper)
	b.lower = append(b.lower, it.query.Lower...)
	iter.SetBounds(b.lower, b.upper)
	var encoded []byte
	if iter.First() {
		encoded, err = iter.ValueAndErr()
	}
	if err != nil || iter.Error() != nil { // an iterator that has failed may not seek again
		_ = iter.Close()
		it.packs = nil
		return nil, false
	}
	if !p.reader.Open(encoded) {
		return nil, false
	}
	return packOfSynopsis(iter.Key()), true
}

// hasAlone reports whether some times of extents lie inside the bounds, and only one child has the stream then.
func (p *Prover) hasAlone(it *Iter, c *child, times timeRange) bool {
	n := len(it.query.partition)
	if times.least <= leading(it.query.Lower[n:]) || times.greatest >= leading(it.query.Upper[n:]) {
		return false
	}
	return !slices.ContainsFunc(it.children, func(other *child) bool {
		hasTimes := other.source != nil && (other.extent == nil || other.extent.overlaps(times))
		return it.err != nil || (other != c && hasTimes && !p.lacksRows(it, other, times))
	})
}

// lacksOrdinaryKeys reports whether the bounds certainly have none. After a failed read, the iterator has failed.
func (it *Iter) lacksOrdinaryKeys() bool {
	iter, err := it.borrow()
	if err != nil {
		return false
	}
	it.unused = append(it.unused, iter)
	iter.SetBounds(it.query.Lower, it.query.Upper)
	found := iter.First()
	if err := iter.Error(); err != nil {
		it.err = err
	}
	return !found && it.err == nil
}
