package rows

import (
	"context"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/schema"
)

// Coordinator carries out what clients ask of any front door: *coordinator.Coordinator.
type Coordinator interface {
	NewWrite(ctx context.Context, opts coordinator.WriteOptions) (*coordinator.Write, error)
	Commit(ctx context.Context, w *coordinator.Write) (*coordinator.Result, error)
	Read(ctx context.Context, req *coordinator.ReadRequest) (*coordinator.ReadResult, error)
	List(ctx context.Context, req *coordinator.ListRequest) (*coordinator.ListResult, error)
	// Clock is the session token for an answer.
	Clock() hlc.Timestamp
}

// The pauses between tries while this node has no room.
const (
	pauseMin = 10 * time.Millisecond
	pauseMax = 160 * time.Millisecond
)

// Commit commits a write. While this node has no room for it, it waits and tries again, for
// half of the write's time. paused hears that it does.
func Commit(ctx context.Context, c Coordinator, w *coordinator.Write, timeout time.Duration, paused func()) (*coordinator.Result, error) {
	patience := time.Now().Add(timeout / 2)
	for pause := pauseMin; ; pause = min(2*pause, pauseMax) {
		out, err := c.Commit(ctx, w)
		var busy *quorum.OverloadedError
		if !errors.As(err, &busy) || !busy.Local || time.Now().Add(pause).After(patience) {
			return out, err
		}
		if pause == pauseMin {
			paused()
		}
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return out, err
		}
	}
}

// Deletion is what a delete of this write says.
func Deletion(w *coordinator.Write) record.Deletion {
	return record.Deletion{Timestamp: int64(w.Timestamp()), Seconds: w.Born().Seconds()}
}

// Expiry is the time to live in seconds, and when it runs out, of what a write adds; both
// are 0 for what is kept for ever.
func Expiry(w *coordinator.Write, keep time.Duration) (ttl uint32, at int64) {
	if keep <= 0 {
		return 0, 0
	}
	ttl = uint32((keep + time.Second - 1) / time.Second)
	return ttl, w.Born().Seconds() + int64(ttl)
}

// Table finds a built-in table.
func Table(v *schema.View, id uint32) (*schema.TableView, error) {
	if v == nil {
		return nil, coordinator.ErrNoCatalog
	}
	t := v.Builtin(id)
	if t == nil {
		return nil, &quorum.UnknownTableError{Table: id}
	}
	return t, nil
}

// Cell returns a column's value; nil if it has none.
func Cell(r *record.Row, column uint16) []byte {
	if c := r.Cell(column); c != nil {
		return c.Value
	}
	return nil
}
