package target

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// replicaTimeout is how long replicas have for one write or one page. It suffices for the largest row.
const replicaTimeout = 30 * time.Second

// writeBytes is about the most that goes into one write. Rows take more room with their storage
// keys, and a batch may repeat a long partition key at no cost.
const writeBytes = 1 << 20

// Write stores a batch, an uncompressed chunk, in a table that is being filled. It leaves out
// what has expired at base, in Unix seconds.
//
// The last record is written only after all others have been acknowledged. So a restore that
// resumes can tell by Probe, with one read, whether a batch is stored.
func (s *Service) Write(ctx context.Context, table uint32, base int64, batch []byte) error {
	t, err := s.table(table)
	if err != nil {
		return err
	}
	if !t.Restoring() {
		return refusef("table %s is not being restored", t.ClientName())
	}
	converter := rowchunk.NewConverter(t.Table)
	var decoder rowchunk.Decoder
	decoder.ResetRaw(batch)
	w, err := s.newWriter(ctx, t)
	if err != nil {
		return err
	}
	for decoder.Next() {
		if w.bytes >= writeBytes || decoder.AtEnd() && w.bytes > 0 {
			if err := w.commit(ctx); err != nil {
				return err
			}
			if w, err = s.newWriter(ctx, t); err != nil {
				return err
			}
		}
		row, err := converter.ToRow(decoder.Record(), base)
		if err == nil && row != nil {
			err = w.add(row)
		}
		if err != nil {
			w.write.Release()
			return refusef("a row of %s cannot be stored: %w", t.ClientName(), err)
		}
	}
	if err := decoder.Err(); err != nil {
		w.write.Release()
		return &RefusedError{err}
	}
	return w.commit(ctx)
}

// table finds a table by its id. One that this node has yet to hear of is not refused.
func (s *Service) table(id uint32) (*schema.TableView, error) {
	view := s.Catalog.View()
	switch {
	case view == nil:
		return nil, coordinator.ErrNoCatalog
	case view.Dropped.Has(id):
		return nil, refusef("the table with id %d has been dropped: run the restore again", id)
	case view.Table(id) == nil:
		return nil, fmt.Errorf("this node knows no table with id %d", id)
	}
	return view.Table(id), nil
}

// writer collects rows into one write at each_quorum.
type writer struct {
	coordinator *coordinator.Coordinator
	table       *schema.TableView
	write       *coordinator.Write
	bytes       int
	key, value  []byte
}

func (s *Service) newWriter(ctx context.Context, t *schema.TableView) (*writer, error) {
	w, err := s.Coordinator.NewWrite(ctx, coordinator.WriteOptions{Level: quorum.EachQuorum, Timeout: replicaTimeout, MaxBytes: bulk.MutationMax})
	if err != nil {
		return nil, err
	}
	w.Strict() // hints cannot be read back
	if t = w.View().Current(t); t == nil {
		w.Release()
		return nil, errChanged
	}
	return &writer{coordinator: s.Coordinator, table: t, write: w}, nil
}

func (w *writer) add(row *rowchunk.Row) (err error) {
	tok := token.Of(row.Partition)
	switch {
	case row.Static && !row.Liveness.IsZero():
		return errors.New("a static row has a row marker")
	case row.Static:
		head := record.Head{Static: row.Row}
		w.key = w.table.Shape.AppendHeadKey(w.key[:0], tok, row.Partition)
		w.value = head.Append(w.value[:0])
	default:
		if w.key, err = w.table.Shape.AppendRowKey(w.key[:0], tok, row.Partition, row.Suffix); err != nil {
			return err
		}
		w.value = row.Row.Append(w.value[:0])
	}
	w.bytes += len(w.key) + len(w.value)
	_, err = w.write.Add(w.table, tok, w.key, w.value)
	return err
}

// commit sends the rows, and ends the writer.
func (w *writer) commit(ctx context.Context) error {
	defer w.write.Release()
	result, err := w.coordinator.Commit(ctx, w.write)
	if err != nil {
		return err
	}
	return result.Err()
}
