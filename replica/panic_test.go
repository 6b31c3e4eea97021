package replica

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/internal/panics"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/token"
	"github.com/dunlindb/dunlin/wire"
)

// faultyContext panics when some file asks whether it has ended. Walks ask while their cursors are open.
type faultyContext struct {
	context.Context
	file string
}

func (c faultyContext) Err() error {
	if _, caller, _, _ := runtime.Caller(1); strings.HasSuffix(caller, c.file) {
		panic("planted")
	}
	return nil
}

// panicIn has a request panic in a file, and then repeats the request.
func panicIn(t *testing.T, file string, request func(context.Context) wire.Verdict) {
	t.Helper()
	err := kit.Guard(t, panics.Replica, 1).Run(panics.Replica, func() { request(faultyContext{t.Context(), file}) })
	if !errors.Is(err, panics.ErrRecovered) {
		t.Errorf("no panic in %s", file)
	}
	if v := request(t.Context()); v.Code != wire.OK {
		t.Errorf("after a panic in %s: %+v", file, v)
	}
}

// TestAPanicInAReadClosesItsCursors: otherwise the engine's Close fails, or waits for ever.
func TestAPanicInAReadClosesItsCursors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &keeper{fs: vfs.NewMem(), view: kit.Cluster(t, kit.Members(1), 1, kit.Rows, kit.Days).View()}
		k.start(t, 0)
		defer k.stop(t)
		k.clock.Raise(hlc.FromTime(time.Now().Add(time.Hour)))
		var entries [][]byte
		for i := range 2 * looksBetween {
			entries = append(entries, entry("p", i), dayEntry(fmt.Sprint("p", i), 1))
		}
		(&fixture{Replica: k.Replica}).mustApply(t, group(entries...))
		all := token.AllRanges()

		panicIn(t, "storage/slice.go", func(ctx context.Context) wire.Verdict {
			return k.Read(ctx, peer, &wire.ReadRequest{Version: 1, Table: kit.Rows.ID, Partition: []byte("p")}).Verdict
		})
		panicIn(t, "sieve/sieve.go", func(ctx context.Context) wire.Verdict {
			return k.Scan(ctx, peer, &wire.ScanRequest{Version: 1, Table: kit.Rows.ID, Ranges: all, First: token.Min, Last: token.Max}).Verdict
		})
		panicIn(t, "replica/list.go", func(ctx context.Context) wire.Verdict {
			return k.List(ctx, peer, &wire.ListRequest{Version: 1, Table: kit.Days.ID, Ranges: all}).Verdict
		})
		panicIn(t, "storage/slice.go", func(ctx context.Context) wire.Verdict {
			return k.Changes(ctx, peer, &wire.ChangesRequest{Version: 1, Table: kit.Rows.ID, Ranges: all, To: hlc.FromTime(time.Now())}).Verdict
		})
	})
}

func TestAPanicInAnIndexQueryClosesItsCursors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newIndexed(t, start(t, 2, nil), kit.Rows)
		x.fill(0, 100)
		x.create()
		x.settle()
		for _, file := range []string{"index/lookup.go", "index/source.go"} { // while it opens, and while it walks
			panicIn(t, file, func(ctx context.Context) wire.Verdict {
				return x.Scan(ctx, peer, &wire.ScanRequest{
					Version: x.catalog.Version.Number, Table: x.table.ID, Ranges: token.AllRanges(), First: token.Min, Last: token.Max,
					Filter: []wire.Condition{{Column: kit.Column, Op: uint8(schema.Equal), Values: [][]byte{[]byte("v000007")}}}, Indexed: 1,
				}).Verdict
			})
		}
	})
}
