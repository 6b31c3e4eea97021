package backup

import (
	"context"
	"fmt"
	"iter"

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
}

// fetch is a chunk that is being read.
type fetch struct {
	chunk Chunk
	ready chan struct{} // closed when data is set
	data  []byte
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
			workers.Go(func() (err error) {
				if f.data, err = r.ReadChunk(ctx, c); err == nil {
					close(f.ready)
				}
				return err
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

// CheckFiles checks the index of some tables, and that their packs exist and are long enough.
// It reads no pack.
func (r *Repository) CheckFiles(ctx context.Context, m *Manifest, tables []*Table) error {
	packs := r.newPackSizes()
	for _, t := range tables {
		for c, err := range r.Chunks(ctx, m, t) {
			if err != nil {
				return err
			}
			if err := packs.check(ctx, c.Pack, c.Offset+c.Length); err != nil {
				return err
			}
		}
	}
	return nil
}
