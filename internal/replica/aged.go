package replica

import (
	"context"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// WithRowsBefore returns those of some partitions that may have a visible row before a suffix on this
// replica: a partition that is damaged, or has too many deleted rows to tell, is among them. In the
// order of their tokens, partitions that share a pack cost one decoding of it.
func (r *Replica) WithRowsBefore(ctx context.Context, t *schema.TableView, partitions [][]byte, end []byte) (found [][]byte, err error) {
	reader, err := r.engine.Slices()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, reader.Close()) }()
	var slice storage.Slice
	for _, partition := range partitions {
		tok := token.Of(partition)
		leaves := &r.Leaves.ranges[tok.Range()]
		q := storage.SliceRequest{
			Shape: &t.Shape, Token: tok, Partition: partition, End: end, Floor: t.Floor, Counts: true, Index: r.Directory,
			MaxRows: 1, MaxBytes: r.cfg.MaxBytes, MaxLooked: r.cfg.MaxLooked, Windows: &leaves.windows, Heads: &leaves.heads,
		}
		err := r.reads.withGaps(&q.Gaps, func() error { return reader.Read(ctx, &q, &slice) })
		damaged := errors.Is(err, storage.ErrGap) || errors.Is(err, storage.ErrCorrupt)
		if damaged {
			r.reads.failure("read", t.ID, tok.Range(), err)
		} else if err != nil {
			return nil, fmt.Errorf("replica: look for old rows: %w", err)
		}
		if damaged || slice.Live > 0 || slice.More {
			found = append(found, partition)
		}
	}
	return found, nil
}
