package create

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/expiry"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// ttlWatch finds the streams that have events with a TTL, so that an archive can say what it lacks.
type ttlWatch struct {
	repo  *backup.Repository
	found expiry.Records // also by earlier backups
	// complete says that found has the TTLs of all chunks that can be reused.
	complete bool
	decoder  rowchunk.Decoder
}

// add decodes the chunks of a segment that may have a TTL, unless an earlier backup has done so. offered
// are the chunks that the layers may have kept.
func (w *ttlWatch) add(ctx context.Context, t *schema.Table, layers []protocol.Stored, offered []backup.Chunk) error {
	if t.FullName() != backup.EventsTable {
		return nil
	}
	for i := range layers {
		switch l := &layers[i]; {
		case l.Content != nil && l.Content.Expires == 0:
		case l.Kept < 0:
			w.decode(l.Chunk)
		case !w.complete:
			chunk, err := w.repo.ReadChunk(ctx, offered[l.Kept])
			if _, unreadable := backup.UnreadableFile(err); err != nil && !unreadable {
				return err
			}
			w.decode(chunk)
		}
	}
	return nil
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
