package replica

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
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
			entries = append(entries, entry("p", i), dayEntry(fmt.Sprint("p", i), 1), dayEntry("q", 1+i))
		}
		(&fixture{Replica: k.Replica}).mustApply(t, group(entries...))
		all := token.AllRanges()

		panicIn(t, "storage/slice.go", func(ctx context.Context) wire.Verdict {
			return k.Read(ctx, peer, &wire.ReadRequest{Version: 1, Table: kit.Rows.ID, Partition: []byte("p")}).Verdict
		})
		panicIn(t, "internal/peer/sieve/sieve.go", func(ctx context.Context) wire.Verdict {
			return k.Scan(ctx, peer, &wire.ScanRequest{Version: 1, Table: kit.Rows.ID, Ranges: all, First: token.Min, Last: token.Max}).Verdict
		})
		panicIn(t, "storage/slice.go", func(ctx context.Context) wire.Verdict { // while the scan opens its many windows
			return k.Scan(ctx, peer, &wire.ScanRequest{Version: 1, Table: kit.Days.ID, Ranges: all, First: token.Min, Last: token.Max}).Verdict
		})
		panicIn(t, "internal/replica/list.go", func(ctx context.Context) wire.Verdict {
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

// queriedEvents is enough for several packs, and for a walk to ask its context.
const queriedEvents = 3000

// withEvents runs a test on a replica that has sealed events with synopses, and newer ones in a buffer.
// It then requires that no query holds a permit. The engine's Close requires the same of cursors.
func withEvents(t *testing.T, test func(t *testing.T, f *fixture, table *schema.TableView)) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t, 2, nil)
		if err := errors.Join(f.engine.Format.KeepSynopses([]uint32{schema.EventsTable}), f.engine.Format.LogRows()); err != nil {
			t.Fatal(err)
		}
		table := f.first.View().Table(schema.EventsTable)
		write := func(from, to int) {
			var entries [][]byte
			for n := from; n < to; n++ {
				stream := fmt.Append(nil, "s", n%3)
				id := event.FirstID(kit.Day(1).Add(time.Duration(n) * time.Second))
				suffix, _ := table.Shape.AppendSuffix(nil, id[:])
				key, _ := table.Shape.AppendRowKey(nil, token.Of(stream), stream, suffix)
				data := record.Cell{Column: schema.EventsData, Timestamp: 1, Value: fmt.Appendf(nil, `{"n":%d,"text":"needle%d"}`, n, n%2)}
				row := record.Row{Liveness: record.Live(1, 0, 0), Cells: []record.Cell{data}}
				entries = append(entries, record.AppendEntry(nil, key, row.Append(nil)))
			}
			f.mustApply(t, group(entries...))
		}
		for n := 0; n < queriedEvents-300; n += 300 {
			write(n, n+300)
		}
		time.Sleep(time.Hour)
		write(queriedEvents-300, queriedEvents)
		if f.engine.Sealed.Bytes() == 0 {
			t.Fatal("no event is sealed")
		}
		test(t, f, table)
		if held := f.queries.running.Load().Used + f.queries.admitted.Load().Used; held != 0 {
			t.Errorf("queries still hold %d permits", held)
		}
	})
}

// fuse panics at one of its uses. The zero fuse never does.
type fuse struct{ left int }

func (f *fuse) use() {
	if f.left--; f.left == 0 {
		panic("planted")
	}
}

// panicEverywhere has a search panic at uses of a fuse all along its way. After each panic, the search must
// give the same result as before.
func panicEverywhere(t *testing.T, search func(*fuse) int) {
	t.Helper()
	want := search(new(fuse))
	guard := panics.New(kit.Logger())
	for at := 1; ; at += 1 + at/8 {
		f := fuse{left: at}
		err := guard.Run(panics.Replica, func() { search(&f) })
		if f.left > 0 { // the search has ended before that use
			break
		}
		if !errors.Is(err, panics.ErrRecovered) {
			t.Fatalf("a panic at use %d has not failed the search", at)
		}
		if got := search(new(fuse)); got != want {
			t.Fatalf("after a panic at use %d, the result is %d, and not %d", at, got, want)
		}
	}
	if _, count := guard.Last(); count < 3 {
		t.Fatalf("the search has panicked in only %d places", count)
	}
}

// fusedContext uses a fuse whenever a search asks whether it has ended.
type fusedContext struct {
	context.Context
	fuse *fuse
}

func (c fusedContext) Err() error {
	c.fuse.use()
	return nil
}

func TestAPanicInAQueryFailsOnlyThatQuery(t *testing.T) {
	withEvents(t, func(t *testing.T, f *fixture, table *schema.TableView) {
		from, to := kit.Day(1).UnixNano(), kit.Day(2).UnixNano()
		for _, text := range []string{`{stream=~"s.*"} |= "needle1"`, `{stream="s1"}`, `sum(count_over_time({stream=~"s.*"}[2d]))`} {
			query, err := logql.Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			program := query.Programs()[0]
			call := round.Call{
				Version: 1, Table: table.ID, Scope: round.Scope{Ranges: token.AllRanges(), Span: round.Between(from, to)},
				Program: program.Encode(), Grid: logql.Grid{Start: to, End: to}, Streams: round.Select(program, nil), RecentFrom: math.MaxInt64,
			}
			panicEverywhere(t, func(fuse *fuse) int {
				reply, err := f.Query(fusedContext{t.Context(), fuse}, peer, &call)
				if err != nil || len(reply.Result) == 0 {
					t.Fatalf("%s: %+v, %v", text, reply, err)
				}
				return len(reply.Result) // the series of a metric have no order
			})
		}
	})
}

// fusedVisitor stands for the evaluator of a query. It uses a fuse in each call, and counts events.
type fusedVisitor struct {
	fuse     *fuse
	onlyRows bool

	rows, batched int
}

func (v *fusedVisitor) Plan() columns.Plan {
	v.fuse.use()
	return columns.Plan{OnlyRows: v.onlyRows, RecentFrom: math.MaxInt64}
}

func (v *fusedVisitor) Wants([]byte) bool {
	v.fuse.use()
	return true
}

func (v *fusedVisitor) Full(int) bool {
	v.fuse.use()
	return false
}

func (v *fusedVisitor) Row(_, _ []byte, _ int64) error {
	v.fuse.use()
	v.rows++
	return nil
}

func (v *fusedVisitor) Batch(b columns.Batch) (int, error) {
	v.fuse.use()
	v.batched += len(b.Rows())
	return 1, nil
}

func TestAPanicInAVisitorFailsOnlyItsSearch(t *testing.T) {
	withEvents(t, func(t *testing.T, f *fixture, table *schema.TableView) {
		span, err := round.Between(kit.Day(1).UnixNano(), kit.Day(2).UnixNano()).Suffixes(&table.Shape)
		if err != nil {
			t.Fatal(err)
		}
		q := storage.SearchRequest{Shape: &table.Shape, Ranges: token.AllRanges(), Span: span}
		for _, way := range []string{"walk", "listed rows", "batches"} {
			panicEverywhere(t, func(fuse *fuse) int {
				v := &fusedVisitor{fuse: fuse, onlyRows: way == "listed rows"}
				var visitor storage.SearchVisitor = v
				if way == "walk" {
					visitor = struct{ storage.SearchVisitor }{v} // which takes no columns
				}
				_, _, err := f.Eraser.SearchStored(t.Context(), &q, visitor)
				if err != nil || v.rows+v.batched != queriedEvents || (v.batched > 0) != (way == "batches") {
					t.Fatalf("%s: %d rows, %d more in batches, %v", way, v.rows, v.batched, err)
				}
				return v.rows + v.batched
			})
		}
	})
}
