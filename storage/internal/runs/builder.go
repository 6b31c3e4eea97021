package runs

import (
	"fmt"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// packBuilder makes checked packs, and the synopses and sums that go with packs. Jobs, receptions, edits
// and blocks all use one. The zero value is ready.
type packBuilder struct {
	writer pack.Writer
	deriver
	written []byte // the writer's last pack
}

// finish encodes the first rows of the writer, and reads the pack back. The result is valid until the next
// call. The error is errMismatch.
func (b *packBuilder) finish(rows int, level pack.Level) (*pack.Pack, error) {
	b.written = b.writer.FinishRows(b.written[:0], rows, level)
	decoded, err := b.writer.ReadBack(b.written)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errMismatch, err)
	}
	return decoded, nil
}

// derivation says what to derive from the rows of a pack.
type derivation struct {
	version synopsis.Version // 0: no synopsis
	ordinal uint64           // of the synopsis
	sum     *Sum             // gets the rows; nil: they are not hashed
}

// deriver computes a synopsis and a sum in one pass over the rows of a pack. The zero value is ready.
type deriver struct {
	hasher   hasher
	builder  synopsis.Builder
	synopsis []byte
}

// derive returns the synopsis of a pack, which is valid until the next call. If a row cannot be decoded,
// the pack has neither a synopsis nor a sum: a read must then open it, and report the row.
func (d *deriver) derive(rows *pack.Pack, want derivation) (encoded []byte, ok bool) {
	if want.version == 0 && want.sum == nil {
		return nil, true
	}
	d.begin(&want)
	for i := range rows.Len() {
		row, latest, err := rows.Row(i)
		if err != nil {
			return nil, false
		}
		var value []byte
		if want.sum != nil {
			value = rows.ValueOfRow()
		}
		if !d.add(&want, rows.Key(i), value, row, latest) {
			return nil, false
		}
	}
	return d.end(&want, rows.Encoded()), true
}

// begin, add and end are derive for rows that are in no pack yet.
func (d *deriver) begin(want *derivation) {
	if want.version != 0 {
		d.builder.Reset(want.version)
	}
}

// add takes a row with its record.Latest, and may change the row. Only a sum needs the value.
func (d *deriver) add(want *derivation, key, value []byte, row *record.Row, latest int64) (ok bool) {
	if want.version != 0 {
		parsed, err := record.ParseKey(key)
		if err != nil {
			return false
		}
		event := eventOf(row)
		event.Stream, event.Latest = parsed.Partition, latest
		event.Time, event.Rest = timeOf(parsed.Suffix), restOf(parsed.Suffix)
		d.builder.Add(event)
	}
	return want.sum == nil || d.hasher.add(want.sum, key, value, row) == nil
}

// end returns the synopsis, given the pack of the rows.
func (d *deriver) end(want *derivation, packed []byte) []byte {
	if want.version == 0 {
		return nil
	}
	d.synopsis = d.builder.Append(d.synopsis[:0], synopsis.Binding{Ordinal: want.ordinal, PackHash: packHash(packed), PackSize: len(packed)})
	return d.synopsis
}
