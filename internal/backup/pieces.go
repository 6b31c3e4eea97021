package backup

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"iter"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// Bounds say which events a chunk can have.
type Bounds struct {
	Times coverage.Set `json:"times"`
	// First and Last are the lowest and the highest token of its streams.
	First token.Token `json:"first"`
	Last  token.Token `json:"last"`
	// Streams are all its streams; nil: they are many, or unknown.
	Streams [][]byte `json:"streams,omitempty"`
}

// Piece is a chunk of events, with what the index tells about it.
type Piece struct {
	Chunk
	Bounds
}

// Pieces is Chunks for EventsTable, which the backup must have. After the error of an index file it goes on
// with the next one, if the caller does.
func (r *Repository) Pieces(ctx context.Context, m *Manifest) iter.Seq2[Piece, error] {
	t := m.Table(EventsTable)
	shape := t.Definition.Shape()
	return func(yield func(Piece, error) bool) {
		for s, err := range r.segments(ctx, m, t) {
			if err != nil && !yield(Piece{}, err) {
				return
			}
			for _, p := range s.pieces(&shape) {
				if !yield(p, nil) {
					return
				}
			}
		}
	}
}

// pieces bounds the chunks of a segment. A bound that the index lacks excludes nothing.
func (s *Segment) pieces(shape *record.Shape) []Piece {
	bounds, layers := s.describe()
	pieces := make([]Piece, len(s.Chunks))
	for i, c := range s.Chunks {
		pieces[i] = Piece{c, bounds}
		if len(layers) != len(s.Chunks) || layers[i].Content == nil {
			continue
		}
		var windows []coverage.Span
		for _, g := range layers[i].Groups() {
			windows = append(windows, coverage.Span{From: coverage.At(shape.WindowStart(g.Window)), To: coverage.At(shape.WindowEnd(g.Window))})
		}
		pieces[i].Times = coverage.Union(windows...)
	}
	return pieces
}

// describe returns the bounds that all chunks of a segment share, and its layers.
func (s *Segment) describe() (Bounds, []segment.Layer) {
	if s.Bounds != nil {
		return *s.Bounds, nil
	}
	bounds := Bounds{Times: coverage.Set{coverage.Since(0)}, First: token.Min, Last: token.Max}
	var state segment.State
	after, err := hex.DecodeString(s.Key)
	if err != nil || json.Unmarshal(s.State, &state) != nil {
		return bounds, nil
	}
	span := segment.Span{After: after, Until: state.Until}
	if span.Check() != nil {
		return bounds, nil
	}
	bounds.First, bounds.Last = span.Tokens()
	first, _ := span.After.Parse() // Check has parsed both
	last, _ := span.Until.Parse()
	if first.Partition != nil && bytes.Equal(first.Partition, last.Partition) {
		bounds.Streams = [][]byte{first.Partition}
	}
	return bounds, state.Layers
}

// EventKey returns the stream and the id of a record of EventsTable.
func EventKey(r *rowchunk.Record) (stream []byte, id event.ID, err error) {
	if len(r.Partition) != 1 || len(r.Clustering) != 1 || len(r.Clustering[0]) != len(id) {
		return nil, id, errors.New("a row's key does not fit the primary key of " + EventsTable)
	}
	return r.Partition[0], event.ID(r.Clustering[0]), nil
}
