package create

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// rebuilder encodes the chunks of one stored segment again.
//
// A node puts the rows of a lost layer into a chunk with newer ones, which only the new backup can use. So
// the rebuilder reads the whole span, and sorts its rows into the stored layers itself.
type rebuilder struct {
	job    *job
	table  *schema.Table
	span   segment.Span
	layers []segment.Layer
	drafts map[int]*draft // by layer
}

// draft is a chunk that is being rebuilt.
type draft struct {
	rowchunk.Encoder
	chunk backup.Chunk
}

// add ignores rows beyond the chunk's number, which limits the memory.
func (d *draft) add(r *rowchunk.Record) {
	if !d.isFull() {
		d.Add(r)
	}
}

func (d *draft) isFull() bool { return int64(d.Rows()) == d.chunk.Rows }

// rebuild is a backup.Rebuilder.
func (j *job) rebuild(ctx context.Context, t *backup.Table, stored *backup.Segment, chunks []backup.Chunk) (map[backup.Chunk][]byte, error) {
	rebuilt := map[backup.Chunk][]byte{}
	at := slices.IndexFunc(j.catalog.Tables, func(live *schema.Table) bool { return lineageOf(live) == t.Lineage })
	span, layers, ok := stateOf(stored)
	if at < 0 || !ok {
		return rebuilt, nil
	}
	b := &rebuilder{job: j, table: j.catalog.Tables[at], span: span, layers: layers, drafts: map[int]*draft{}}
	for _, c := range chunks {
		b.drafts[slices.Index(stored.Chunks, c)] = &draft{chunk: c}
	}
	fill := b.fill
	if slices.ContainsFunc(b.table.Columns, func(c schema.Column) bool { return c.Type.Kind == types.KindCounter }) {
		fill = b.fillCounters
	}
	if err := fill(ctx); err != nil && !errors.Is(err, protocol.ErrTableGone) {
		return nil, &ReadError{Table: b.table.FullName(), Err: err}
	}
	for _, d := range b.drafts {
		if data, err := d.Finish(nil); err == nil { // a chunk that is too large has other rows
			rebuilt[d.chunk] = data
		}
	}
	return rebuilt, nil
}

func (b *rebuilder) fill(ctx context.Context) error {
	shape := b.table.Shape()
	layerOf := segment.LayerFinder(b.layers, &shape)
	var suffix []byte
	return b.scan(ctx, math.MaxInt64, func(r *rowchunk.Record) (err error) {
		if !r.Static {
			suffix, err = shape.AppendSuffix(suffix[:0], r.Clustering...)
		}
		if d := b.drafts[layerOf(r.Static, suffix, r.Newest())]; d != nil {
			d.add(r)
		}
		return err
	})
}

// fillCounters lets the node compare the timestamps. Those of a counter's shards decide its layer, and a
// record has only the time of the last increment.
func (b *rebuilder) fillCounters(ctx context.Context) error {
	keyOf := func(r *rowchunk.Record) string { return fmt.Sprintf("%q %q %t", r.Partition, r.Clustering, r.Static) }
	for i, d := range b.drafts {
		older := map[string]bool{}
		if i > 0 {
			err := b.scan(ctx, b.layers[i-1].Newest, func(r *rowchunk.Record) error {
				older[keyOf(r)] = true
				return nil
			})
			if err != nil {
				return err
			}
		}
		err := b.scan(ctx, b.layers[i].Newest, func(r *rowchunk.Record) error {
			if !older[keyOf(r)] {
				d.add(r)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// scan visits the span's rows up to a timestamp, in key order, until the drafts are full.
func (b *rebuilder) scan(ctx context.Context, newest int64, visit func(*rowchunk.Record) error) error {
	j := b.job
	var decoder rowchunk.Decoder
	for span := b.span; !b.isDone(); {
		if err := conc.Sleep(ctx, j.rate.Owed()); err != nil {
			return err
		}
		// Without earlier layers, the response has one layer up to Started, and one after it.
		response, err := j.source.Segment(ctx, &protocol.Request{
			Cluster: j.catalog.Cluster, Catalog: j.catalog.Version, Table: b.table.ID, Level: j.opts.Level,
			Span: span, Started: newest, Size: j.segmentSize,
		})
		if err != nil {
			return err
		}
		for _, l := range response.Layers {
			j.rate.Spend(l.Bytes, float64(j.opts.Rate))
			if l.Newest > newest {
				continue
			}
			_ = decoder.Reset(l.Chunk) // which Visit reports
			fresh := backup.Chunk{Pack: "the response", Rows: int64(l.Rows)}
			if err := fresh.Visit(&decoder, backup.Visitor{Record: visit}); err != nil {
				return err
			}
		}
		if len(response.End) == 0 {
			break
		}
		span.After = response.End
	}
	return nil
}

func (b *rebuilder) isDone() bool {
	for _, d := range b.drafts {
		if !d.isFull() {
			return false
		}
	}
	return true
}
