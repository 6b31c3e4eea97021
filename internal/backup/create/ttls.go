package create

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/expiry"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/schema"
)

// ttlWatch finds the streams that have events with a TTL, so that an archive can say what it lacks.
type ttlWatch struct {
	earlier expiry.Records
	found   expiry.Records // the earlier ones too
	decoder rowchunk.Decoder
}

func newTTLWatch(earlier expiry.Records) ttlWatch {
	return ttlWatch{earlier: earlier, found: slices.Clone(earlier)}
}

// add looks at the layers of a segment. It decodes only the new chunks that have a TTL.
func (w *ttlWatch) add(t *schema.Table, layers []protocol.Stored) {
	if t.FullName() != backup.EventsTable {
		return
	}
	for i := range layers {
		l := &layers[i]
		switch {
		case l.Content != nil && l.Content.Expires == 0:
		case l.Kept < 0:
			w.decode(l.Chunk)
		case l.Content != nil:
			w.addKept(t, l)
		}
	}
}

func (w *ttlWatch) decode(chunk []byte) {
	_ = w.decoder.Reset(chunk) // a chunk that cannot be decoded has no records, and verify reports it
	for w.decoder.Next() {
		r := w.decoder.Record()
		i := slices.IndexFunc(r.Cells, func(c rowchunk.Cell) bool { return c.TTL > 0 })
		stream, id, err := backup.EventKey(r)
		if i < 0 || err != nil {
			continue
		}
		at := id.Time().UnixNano()
		w.found.Add(expiry.OfTTL(stream, coverage.Span{From: at, To: at + int64(time.Second)}, time.Unix(r.Cells[i].Expiry, 0)))
	}
}

// addKept records all streams for a layer that no finished backup has recorded, as one of release 0.6.
func (w *ttlWatch) addKept(t *schema.Table, l *protocol.Stored) {
	shape := t.Shape()
	times := coverage.Span{From: coverage.Forever}
	for _, g := range l.Groups() {
		times.From = min(times.From, coverage.At(shape.WindowStart(g.Window)))
		times.To = max(times.To, coverage.At(shape.WindowEnd(g.Window)))
	}
	if !slices.ContainsFunc(w.earlier.Within(times), func(r expiry.Record) bool { return r.IsTTL() }) {
		w.found.Add(expiry.OfTTL(nil, times, time.Unix(l.Content.Expires, 0)))
	}
}
