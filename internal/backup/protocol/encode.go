package protocol

import (
	"fmt"
	"slices"
	"sync"

	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// encoders are empty, and keep their buffers.
var encoders = sync.Pool{New: func() any { return new(rowchunk.Encoder) }}

// NewResponse turns what segment.Builder.Finish has returned into a response, with a chunk for
// each new layer.
func NewResponse(table *schema.Table, parts []segment.Part, end segment.Key) (*Response, error) {
	response := &Response{Table: table.FullName(), End: end}
	converter := rowchunk.NewConverter(table)
	encoder := encoders.Get().(*rowchunk.Encoder)
	largest := 0
	for i := range parts {
		part := &parts[i]
		layer := Stored{Layer: part.Layer, Kept: part.Kept, Rows: part.Count, Bytes: part.Bytes, Skipped: part.Skipped}
		if part.Kept < 0 {
			if err := layer.encode(table, part, converter, encoder); err != nil {
				return nil, fmt.Errorf("encode rows of %s: %w", table.FullName(), err)
			}
			largest = max(largest, part.Bytes)
		}
		if layer.Rows > 0 {
			response.Layers = append(response.Layers, layer)
		}
	}
	if largest <= rowchunk.MaxPooledBytes {
		encoders.Put(encoder) // not after an error, which may leave rows in it
	}
	return response, nil
}

func (l *Stored) encode(table *schema.Table, part *segment.Part, converter *rowchunk.Converter, encoder *rowchunk.Encoder) error {
	encoder.Grow(part.Bytes)
	var row rowchunk.Row
	for key, fragment := range part.Rows() {
		position, err := key.Parse()
		if err != nil {
			return err
		}
		row.Partition = position.Partition
		row.Suffix = position.Suffix
		row.Static = position.Suffix == nil
		if err := record.DecodeRow(fragment, &row.Row); err != nil {
			return err
		}
		// A replica may know a column that this node does not yet. The chunk lacks its cells, so
		// the checksum, which has them, must not let the next backup keep the chunk.
		if slices.ContainsFunc(row.Cells, func(c record.Cell) bool { return c.Column >= table.NextColumn && c.Column != record.VersionColumn }) {
			l.Sum = nil
		}
		converted, err := converter.ToRecord(&row)
		if err != nil {
			return err
		}
		if converted != nil { // nil: its only columns were dropped during the read
			encoder.Add(converted)
		}
	}
	l.Rows = encoder.Rows()
	chunk, err := encoder.FinishInSlices(nil, part.Worker())
	l.Chunk = chunk
	return err
}
