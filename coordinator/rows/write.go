package rows

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// Coordinator carries out what clients ask of any frontend: *coordinator.Coordinator.
type Coordinator interface {
	NewWrite(ctx context.Context, opts coordinator.WriteOptions) (*coordinator.Write, error)
	Commit(ctx context.Context, w *coordinator.Write) (*coordinator.Result, error)
	Update(ctx context.Context, req *coordinator.UpdateRequest) (*coordinator.UpdateResult, error)
	Read(ctx context.Context, req *coordinator.ReadRequest) (*coordinator.ReadResult, error)
	ReadMany(ctx context.Context, requests []*coordinator.ReadRequest, bytesEach int) []*coordinator.ReadResult
	Scan(ctx context.Context, req *coordinator.ScanRequest) (*coordinator.ScanResult, error)
	List(ctx context.Context, req *coordinator.ListRequest) (*coordinator.ListResult, error)
	// Clock is the node's present timestamp, and SessionAfter the session token for a response.
	Clock() hlc.Timestamp
	SessionAfter(seen hlc.Timestamp) hlc.Timestamp
}

// Commit commits a write, and calls paused if that had to wait for admission. The duration is not
// used: the coordinator waits by the write's own timeout.
func Commit(ctx context.Context, c Coordinator, w *coordinator.Write, _ time.Duration, paused func()) (*coordinator.Result, error) {
	result, err := c.Commit(ctx, w)
	if w.Queued() {
		paused()
	}
	return result, err
}

// Deletion is what a delete of this write says.
func Deletion(w *coordinator.Write) record.Deletion {
	return record.Deletion{Timestamp: int64(w.Timestamp()), Seconds: w.Born().Seconds()}
}

// Expiry is the time to live in seconds, and when it runs out, of what a write adds; both
// are 0 for what is kept for ever.
// The table decides whether the TTL must last longer while timestamps have a lead.
func Expiry(w *coordinator.Write, t *schema.TableView, keep time.Duration) (ttl uint32, at int64) {
	if keep <= 0 {
		return 0, 0
	}
	w.StartsTTL()
	ttl = uint32((keep + time.Second - 1) / time.Second)
	return ttl, w.TTLStart(t).Seconds() + int64(ttl)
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
