package runs

import (
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// This file makes the synopses of new packs. synopses.go says what must hold for them.

// The columns of a table of events, as in package schema.
const (
	TypeColumn uint16 = 3
	DataColumn uint16 = 4
)

// timeOf returns the bytes of an event's time, which follow the first byte of its suffix.
func timeOf(suffix []byte) uint64 { return leading(suffix[min(1, len(suffix)):]) }

// restOf returns the other bytes of an event's id.
func restOf(suffix []byte) uint64 { return leading(suffix[min(9, len(suffix)):]) }

// eventOf returns what a synopsis keeps of the value of a row.
func eventOf(row *record.Row) synopsis.Row {
	event := synopsis.Row{Plain: !row.Liveness.IsZero() && row.Deletion.IsZero(), Expires: record.Never}
	event.Unknown = row.HasOtherContent()
	if row.Liveness.TTL > 0 {
		event.Expires = row.Liveness.Expiry
	}
	for i := range row.Cells {
		cell := &row.Cells[i]
		if cell.TTL > 0 {
			event.Expires = min(event.Expires, cell.Expiry)
		}
		switch {
		case cell.Tombstone || cell.Hashed:
			event.Plain = false
		case cell.Column == record.PlaceColumn, cell.Column == record.VersionColumn:
		case cell.Column == TypeColumn && len(cell.Path) == 0:
			event.Type = cell.Value
		case cell.Column == DataColumn && len(cell.Path) == 0:
			event.Data = cell.Value
		default:
			event.Plain = false
		}
	}
	return event
}

// derivationFor returns what the piece wants of the pack that it is about to write: a synopsis, if that has events.
func (p *piece) derivationFor(rows *pack.Pack) derivation {
	if !p.job.store.IsEvent(lastKey(rows)) {
		return derivation{}
	}
	return derivation{version: p.job.store.SynopsisVersion(), ordinal: p.ordinal}
}

// describePack writes the synopsis of the pack that the piece is about to write, if that gets one.
func (p *piece) describePack(rows *pack.Pack) error {
	encoded, _ := p.job.builder.derive(rows, p.derivationFor(rows))
	return p.writeSynopsis(lastKey(rows), encoded)
}

// copySynopsis is describePack for a pack that is copied from an input. The pack's values are decoded
// only if the input lacks a current synopsis, and not for a pack that will soon be packed again.
func (p *piece) copySynopsis(it *Iter, c *child, interim bool) error {
	j, key := p.job, lastKey(c.pack)
	switch {
	case !j.store.IsEvent(key):
		return nil
	case j.copied.readNext(it, c) && j.copied.reader.Version() == j.store.SynopsisVersion():
		p.rebound, _ = synopsis.Rebind(p.rebound[:0], j.copied.encoded, p.ordinal) // readNext has checked it
		return p.writeSynopsis(key, p.rebound)
	case interim:
		return nil
	}
	return p.describePack(c.pack)
}

func (p *piece) writeSynopsis(key, encoded []byte) error {
	if len(encoded) == 0 {
		return nil
	}
	p.synopsisBytes += int64(len(encoded))
	return p.synopses.Set(p.job.output.synopsisKey(key), encoded)
}

// synopsisBlockSize is for files that searches read from end to end.
const synopsisBlockSize = 32 << 10

// newSynopsisTable compresses synopses that have details. Keys, names and dictionaries recur in a
// block, and removing them pays for most of the details. The filters do not shrink, so the whole
// block may gain too little for Pebble's own threshold.
func (j *job) newSynopsisTable() *tableWriter {
	t := j.store.tables.New(pieceSuffix)
	t.BlockSize = synopsisBlockSize
	if j.store.SynopsisVersion() >= synopsis.Version2 {
		t.Compression = new(*sstable.FastestCompression)
		t.Compression.MinReductionPercent = 3
	}
	return t
}
