package datadir

import (
	"context"
	"runtime"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring/token"
)

// This file makes a Source look like a running cluster to package create. So a backup of
// directories is cut, compared and resumed like any other, and either kind builds on the other.

// Catalog returns the selected tables of the newest catalog, and the warnings so far. Its time is
// that of the oldest directory: the backup has what was acknowledged before.
func (s *Source) Catalog(context.Context) (*protocol.Catalog, error) {
	c := &protocol.Catalog{
		Cluster:  s.Cluster(),
		Version:  s.newest.catalog.Number,
		Types:    s.schema.Types,
		Users:    s.newest.catalog.Users,
		Events:   s.newest.catalog.Completeness(),
		Sizes:    map[uint32]int64{},
		Warnings: s.Warnings(),
	}
	c.Time, _ = s.Times()
	for _, k := range s.schema.Keyspaces {
		if !k.Offline() {
			c.AddKeyspace(k)
		}
	}
	for _, t := range s.tables {
		c.Tables = append(c.Tables, s.schema.Table(t.ID))
		c.Sizes[t.ID] = s.size(t)
	}
	return c, nil
}

// size estimates the bytes of one copy of a table on disk.
func (s *Source) size(t *table) int64 {
	var bytes, ranges int64
	for i, d := range s.dirs {
		bytes += d.store.Size(tableSpan(t.ID))
		ranges += int64(t.complete[i].Len())
	}
	return bytes * token.Ranges / ranges // Open has made sure that every range is there
}

// Segment reads the first segment of a span.
func (s *Source) Segment(ctx context.Context, q *protocol.Request) (*protocol.Response, error) {
	size := wire.AtMost(q.Size, segment.DefaultSize)
	builder := segment.NewBuilder(segment.Options{Table: q.Table, Size: size, Previous: q.Previous, Started: q.Started})
	defer builder.Release()
	var stopped segment.Key
	var fragment []byte
	err := s.Scan(ctx, q.Table, q.Span, func(key segment.Key, row *record.Row) bool {
		if builder.Full() {
			stopped = slices.Clone(builder.Last())
			return false
		}
		fragment = row.Append(fragment[:0])
		builder.Add(key, fragment, row.Newest())
		return true
	})
	if err != nil {
		return nil, err
	}
	parts, end := builder.Finish(stopped)
	return protocol.NewResponse(s.schema.Table(q.Table), parts, end)
}

// Concurrency is how many segments are read at once. Each holds a cursor in every directory.
func (s *Source) Concurrency() int {
	const (
		maxSegments = 4
		maxCursors  = 32
	)
	return max(1, min(runtime.GOMAXPROCS(0), maxSegments, maxCursors/len(s.dirs)))
}
