package index

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sort"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// The limits of a lookup's batch.
const (
	batchMin, batchMax = 32, 16 << 10
	batchBytes         = 1 << 20
)

// errTooWide says that a range has so many entries that the table is walked in their place.
var errTooWide = errors.New("index: the range has too many entries")

// errDense says that the table has so many matches that walking it is cheaper.
var errDense = errors.New("index: much of the table is in the range")

// probeAfter is how many entries of a range cost about as much as a probe of the table.
const probeAfter = 2048

// lookup finds the entries of some terms in the order of their positions, which is that of a scan.
//
// On disk they are in that order only within one window and term. So a lookup works in batches:
// it visits each window and term, and keeps the entries with the lowest positions. Once it has had
// to drop some, it leaves each term at the highest position that it has kept. An equality thus
// reads little more than it returns; a range of distinct values reads all of them for each batch.
type lookup struct {
	ctx     context.Context
	index   *index
	cursor  *storage.Cursor
	windows []uint32
	terms   []termSpan
	ranges  token.Set
	last    token.Token

	size      int         // of the next batch
	visits    int         // of entries
	visitsMax int         // 0: no limit
	bytesRead int         // of the entries visited
	bytesMax  int         // of bytesRead; 0: no limit
	dense     func() bool // probes the table; nil: it is no alternative

	batch  []entry // in order once collect has returned
	bytes  int     // of the batch
	trimAt int     // length of the batch
	cutoff []byte  // the batch lacks the positions after it; nil: it lacks none
	target []byte  // scratch
}

// seek returns the first entry at or after a position, which is not before that of the last call.
func (l *lookup) seek(position []byte) (e entry, ok bool, err error) {
	passed := sort.Search(len(l.batch), func(i int) bool { return bytes.Compare(l.batch[i].position(), position) >= 0 })
	l.batch = l.batch[passed:]
	if len(l.batch) == 0 && l.cutoff != nil {
		err = l.collect(position)
	}
	if err != nil || len(l.batch) == 0 {
		return entry{}, false, err
	}
	return l.batch[0], true, nil
}

// collect makes a batch of the first entries at or after a position.
func (l *lookup) collect(from []byte) error {
	l.batch, l.bytes, l.trimAt, l.cutoff = nil, 0, l.size+1, nil
	for _, window := range l.windows {
		for _, terms := range l.terms {
			if err := l.visit(window, terms, from); err != nil {
				return err
			}
		}
	}
	l.trim()
	l.size = min(4*l.size, batchMax)
	return nil
}

// visit offers the batch the entries of one window and span of terms.
func (l *lookup) visit(window uint32, terms termSpan, from []byte) error {
	l.target = append(l.index.appendWindow(l.target[:0], window), terms.Lower...)
	upper := slices.Concat(l.target[:termOffset], terms.Upper)
	if bytes.Compare(l.target, upper) >= 0 {
		return nil
	}
	l.cursor.SetBounds(l.target, upper)
	if terms.single {
		l.target = append(l.target, from...)
	}
	for ok := l.cursor.Seek(l.target); ok; {
		e, err := parseEntry(l.cursor.Key())
		if err != nil {
			return err
		}
		if err := l.count(e); err != nil {
			return err
		}
		if l.wants(e, from) {
			l.add(e)
			ok = l.cursor.Next()
			continue
		}
		// Where terms are distinct the next entry is far enough, and a step is cheaper than a seek.
		ok = l.cursor.Next()
		if ok && bytes.Compare(l.cursor.Key(), l.target) < 0 {
			ok = l.cursor.Seek(l.target)
		}
	}
	return errors.Join(l.cursor.Err(), l.ctx.Err())
}

func (l *lookup) count(e entry) error {
	l.visits++
	l.bytesRead += len(e.key)
	switch {
	case l.visits == l.visitsMax, l.bytesMax > 0 && l.bytesRead > l.bytesMax:
		return errTooWide
	case l.visits == probeAfter && l.dense != nil && l.dense():
		return errDense
	case l.visits%1024 == 0:
		return l.ctx.Err()
	}
	return nil
}

// wants reports whether an entry belongs into the batch. If not, it sets target to the first key that may.
func (l *lookup) wants(e entry, from []byte) bool {
	position := e.position()
	t := tokenOf(position)
	next, more := l.ranges.From(t.Range())
	l.target = append(l.target[:0], e.key[:e.positionOffset]...)
	switch {
	case !more || t > l.last || l.cutoff != nil && bytes.Compare(position, l.cutoff) > 0:
		l.target = afterTerm(l.target)
	case bytes.Compare(position, from) < 0:
		l.target = append(l.target, from...)
	case next != t.Range():
		l.target = record.AppendTokenPrefix(l.target, next.First())
	default:
		return true
	}
	return false
}

func (l *lookup) add(e entry) {
	e.key = bytes.Clone(e.key)
	l.batch = append(l.batch, e)
	l.bytes += len(e.key)
	if len(l.batch) >= l.trimAt || l.bytes > 2*batchBytes {
		l.trim()
	}
}

// trim sorts the batch, keeps one entry of each position, and drops those beyond its limits.
func (l *lookup) trim() {
	slices.SortFunc(l.batch, func(a, b entry) int { return bytes.Compare(a.position(), b.position()) })
	l.batch = slices.CompactFunc(l.batch, func(a, b entry) bool { return bytes.Equal(a.position(), b.position()) })
	kept := 0
	for l.bytes = 0; kept < min(len(l.batch), l.size) && l.bytes < batchBytes; kept++ {
		l.bytes += len(l.batch[kept].key)
	}
	if kept < len(l.batch) {
		clear(l.batch[kept:])
		l.batch, l.cutoff = l.batch[:kept], l.batch[kept-1].position()
	}
	l.trimAt = kept + l.size
}
