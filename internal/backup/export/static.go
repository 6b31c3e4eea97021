package export

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"maps"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// A row is shown with the static row of its partition, which may be in any other chunk. To join
// them in bounded memory, the ring is cut into slices whose static rows fit. A first pass finds
// out how large those are, and which tokens each chunk has. Then each slice reads only its own
// chunks, twice: for the static rows, and for the others.

const (
	defaultStaticBytes = 32 << 20
	// staticOverhead is about what a static row takes in memory besides its bytes.
	staticOverhead = 200
	// cellOverhead is the same for an encoded cell.
	cellOverhead = 16
)

// bucket is the unit of slices: the first 16 bits of a token.
type bucket = uint16

func bucketOf(partition [][]byte) bucket {
	key := slices.Concat(partition...)
	if len(partition) > 1 {
		key = record.AppendCompositeKey(key[:0], partition...)
	}
	return bucket(token.Of(key).Ordinal() >> 48)
}

// span is the buckets from first to last, inclusive.
type span struct{ first, last bucket }

var emptySpan = span{first: math.MaxUint16}

func (s span) has(b bucket) bool    { return s.first <= b && b <= s.last }
func (s span) overlaps(o span) bool { return max(s.first, o.first) <= min(s.last, o.last) }

// writeJoined writes a table with static columns.
func (e *exporter) writeJoined(ctx context.Context) error {
	const passes = 3
	e.progress.Total *= passes
	chunkSpans, staticBytes, err := e.measure(ctx)
	if err != nil {
		return err
	}
	for _, slice := range cut(staticBytes, cmp.Or(e.options.staticBytes, defaultStaticBytes)) {
		if err := e.writeSlice(ctx, slice, overlapping(e.chunks(ctx), chunkSpans, slice)); err != nil {
			return err
		}
	}
	return nil
}

// measure returns the span of each chunk, and the size of the static rows in each bucket.
func (e *exporter) measure(ctx context.Context) (chunkSpans []span, staticBytes []int64, err error) {
	staticBytes = make([]int64, math.MaxUint16+1)
	current := emptySpan
	err = e.repo.ReadRecords(ctx, e.chunks(ctx), backup.Visitor{
		Record: func(r *rowchunk.Record) error {
			b := bucketOf(r.Partition)
			current = span{min(current.first, b), max(current.last, b)}
			if r.Static {
				staticBytes[b] += sizeOf(r)
			}
			return nil
		},
		Chunk: func(c backup.Chunk) {
			chunkSpans = append(chunkSpans, current)
			current = emptySpan
			e.advance(c)
		},
	})
	return chunkSpans, staticBytes, err
}

func sizeOf(r *rowchunk.Record) int64 {
	size := staticOverhead
	for _, value := range r.Partition {
		size += 2 * len(value)
	}
	for i := range r.Cells {
		size += cellOverhead + len(r.Cells[i].Element) + len(r.Cells[i].Value)
	}
	return int64(size)
}

// cut divides all buckets into slices of at most limit bytes, or of one bucket.
func cut(sizes []int64, limit int64) []span {
	all := []span{{}}
	var used int64
	for i, size := range sizes {
		if used > 0 && used+size > limit && size > 0 {
			all = append(all, span{first: bucket(i)})
			used = 0
		}
		all[len(all)-1].last = bucket(i)
		used += size
	}
	return all
}

// overlapping yields the chunks that may have records of a slice.
func overlapping(chunks iter.Seq2[backup.Chunk, error], spans []span, slice span) iter.Seq2[backup.Chunk, error] {
	return func(yield func(backup.Chunk, error) bool) {
		i := 0
		for c, err := range chunks {
			if (err != nil || spans[i].overlaps(slice)) && !yield(c, err) {
				return
			}
			i++
		}
	}
}

// staticRow is the static row of a partition.
type staticRow struct {
	partition [][]byte
	encoded   []byte // as a record.Row, which is smaller than its cells
	shown     bool   // with some row
}

func (e *exporter) writeSlice(ctx context.Context, slice span, chunks iter.Seq2[backup.Chunk, error]) error {
	// each visits what is visible of the slice's static rows, or of its other rows.
	each := func(static bool, visit func(*rowchunk.Record, *rowchunk.Row) error) error {
		return e.repo.ReadRecords(ctx, chunks, backup.Visitor{Chunk: e.advance, Record: func(r *rowchunk.Record) error {
			if r.Static != static || !slice.has(bucketOf(r.Partition)) {
				return nil
			}
			row, err := e.visible(r)
			if row == nil {
				return err
			}
			return visit(r, row)
		}})
	}
	statics := map[string]*staticRow{}
	err := each(true, func(r *rowchunk.Record, row *rowchunk.Row) error {
		s := &staticRow{encoded: row.Row.Append(nil)}
		for _, value := range r.Partition {
			s.partition = append(s.partition, bytes.Clone(value))
		}
		statics[string(row.Partition)] = s
		return nil
	})
	if err != nil {
		return err
	}

	var decoded record.Row
	write := func(s *staticRow, l line) error {
		l.static = &record.Row{}
		if s != nil {
			s.shown = true
			l.static = &decoded
			if err := record.DecodeRow(s.encoded, &decoded); err != nil {
				return err
			}
		}
		return e.write(l)
	}
	err = each(false, func(r *rowchunk.Record, row *rowchunk.Row) error {
		return write(statics[string(row.Partition)], line{partition: r.Partition, clustering: r.Clustering, row: &row.Row})
	})
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(statics)) {
		if s := statics[key]; !s.shown {
			if err := write(s, line{partition: s.partition, row: &record.Row{}}); err != nil {
				return err
			}
		}
	}
	return nil
}
