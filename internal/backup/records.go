package backup

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
)

// Chunks are fetched ahead, to hide the latency of a store. A larger one is held alone.
const (
	fetchAhead      = 16
	fetchAheadBytes = 8 << 20
)

// Visitor receives the records of chunks, in order, on one goroutine.
type Visitor struct {
	// Record must not keep the record.
	Record func(*rowchunk.Record) error
	// Chunk is called after the records of each chunk. It may be nil.
	Chunk func(Chunk)
	// Damaged is called in place of both for a chunk that is missing or has a wrong checksum. If it is nil,
	// such a chunk ends the read.
	Damaged func(Chunk, error) error
}

// fetch is a chunk that is being read.
type fetch struct {
	chunk  Chunk
	ready  chan struct{} // closed when data or damage is set
	data   []byte
	damage error
}

func (f *fetch) cost() int64 { return min(f.chunk.Length, fetchAheadBytes) }

// ReadRecords reads, checks and decodes chunks. Its goroutines end before it returns.
func (r *Repository) ReadRecords(ctx context.Context, chunks iter.Seq2[Chunk, error], visit Visitor) error {
	workers, ctx := errgroup.WithContext(ctx)
	memory := semaphore.NewWeighted(fetchAheadBytes)
	fetches := make(chan *fetch, fetchAhead)
	workers.Go(func() error {
		defer close(fetches)
		for c, err := range chunks {
			if err != nil {
				return err
			}
			f := &fetch{chunk: c, ready: make(chan struct{})}
			if err := memory.Acquire(ctx, f.cost()); err != nil {
				return err
			}
			select {
			case fetches <- f:
			case <-ctx.Done():
				return ctx.Err()
			}
			workers.Go(func() error {
				data, err := r.ReadChunk(ctx, c)
				if err != nil && (visit.Damaged == nil || !isDamage(err)) {
					return err
				}
				f.data, f.damage = data, err
				close(f.ready)
				return nil
			})
		}
		return nil
	})
	workers.Go(func() error {
		var decoder rowchunk.Decoder
		for f := range fetches {
			select {
			case <-f.ready:
			case <-ctx.Done():
				return ctx.Err()
			}
			if err := f.decode(&decoder, visit); err != nil {
				return err
			}
			memory.Release(f.cost())
		}
		return nil
	})
	return workers.Wait()
}

func (f *fetch) decode(decoder *rowchunk.Decoder, visit Visitor) error {
	if f.damage != nil {
		return visit.Damaged(f.chunk, f.damage)
	}
	_ = decoder.Reset(f.data) // Err has the same error
	f.data = nil
	return f.chunk.Visit(decoder, visit)
}

// Visit passes on the records of a decoder that was reset to the chunk, and checks their number.
func (c Chunk) Visit(decoder *rowchunk.Decoder, visit Visitor) error {
	var rows int64
	for ; decoder.Next(); rows++ {
		if err := visit.Record(decoder.Record()); err != nil {
			return err
		}
	}
	switch err := decoder.Err(); {
	case err != nil:
		return &DamageError{c.Pack, fmt.Sprintf("at offset %d: %v", c.Offset, err)}
	case rows != c.Rows:
		return &DamageError{c.Pack, fmt.Sprintf("the chunk at offset %d has %d rows, and the index says %d", c.Offset, rows, c.Rows)}
	}
	if visit.Chunk != nil {
		visit.Chunk(c)
	}
	return nil
}

// CheckFiles checks the index of some tables, and that their packs exist, are long enough, and are not
// cold. It reads no chunk.
func (r *Repository) CheckFiles(ctx context.Context, m *Manifest, tables []*Table) error {
	return r.checkFiles(ctx, m, tables, func(string) bool { return false })
}

// checkFiles is CheckFiles without some packs.
func (r *Repository) checkFiles(ctx context.Context, m *Manifest, tables []*Table, except func(pack string) bool) error {
	packs := r.newPackSizes()
	cold := map[string]bool{}
	for _, t := range tables {
		for c, err := range r.Chunks(ctx, m, t) {
			if err != nil {
				return err
			}
			if except(c.Pack) {
				continue
			}
			switch err := packs.check(ctx, c.Pack, c.Offset+c.Length); {
			case isCold(err):
				cold[c.Pack] = true
			case err != nil:
				return err
			}
		}
	}
	if len(cold) > 0 {
		return &ColdError{Files: slices.Sorted(maps.Keys(cold))}
	}
	return nil
}
