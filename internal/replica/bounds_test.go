package replica

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// looks runs f and returns how many rows and windows it made the replica look at.
func (f *fixture) looks(run func()) int {
	before := testutil.ToFloat64(f.metrics.lookedRows)
	run()
	return int(testutil.ToFloat64(f.metrics.lookedRows) - before)
}

// TestWindowsOfOthersCostNothing: a stream with events of 3,000 windows makes neither
// reads of another nor the list of all any dearer, before and after a restart; and when
// its windows are empty again they are forgotten.
func TestWindowsOfOthersCostNothing(t *testing.T) {
	const windows = 3000
	fs := vfs.NewMem()
	f := newFixture(t, fs, 2, nil)
	defer func() { f.stop(t) }()
	for n := range 10 {
		f.mustApply(t, group(dayEntry("honest", n)))
	}
	for n := range windows {
		f.mustApply(t, group(dayEntry("odd", n-windows)))
	}
	check := func(when string) {
		t.Helper()
		if n := f.looks(func() { f.count(t, kit.Days.ID, "honest") }); n > 25 {
			t.Errorf("%s: a read of ten rows looks at %d rows and windows", when, n)
		}
		var names []string
		if n := f.looks(func() { names = f.list(t, kit.Days.ID, 100, nil) }); len(names) != 2 || n > 10 {
			t.Errorf("%s: the list of %q looks at %d rows and windows", when, names, n)
		}
	}
	check("written")
	f.stop(t)
	f = newFixture(t, fs, 2, nil)
	check("started again")

	states, err := f.Leaves.InRange(t.Context(), token.Of([]byte("odd")).Range())
	if err != nil || len(states) != windows {
		t.Fatalf("%d leaves, %v", len(states), err)
	}
	if found, err := f.Ownership.empty(t.Context(), deferrable, f.View(), token.Of([]byte("odd")).Range(), func(*schema.TableView) bool { return true }); !found || err != nil {
		t.Fatal(found, err)
	}
	if n := f.looks(func() { f.list(t, kit.Days.ID, 100, nil) }); n > 10 {
		t.Errorf("the list looks at %d rows and windows when those of the other stream are gone", n)
	}
}

// deletion is the entry of a partition's deletion.
func deletion(table uint32, partition string) []byte {
	head := record.Head{Deletion: record.Deletion{Timestamp: 20, Seconds: 1}}
	shape := record.Shape{Table: table}
	return record.AppendEntry(nil, shape.AppendHeadKey(nil, token.Of([]byte(partition)), []byte(partition)), head.Append(nil))
}

// TestAnswersHaveABoundOnWork: what looks at many deleted rows answers with nothing, and
// where to go on. The deleted rows do not travel.
func TestAnswersHaveABoundOnWork(t *testing.T) {
	const most = 200
	f := start(t, 1, func(c *Config, _ *storage.Config) { c.MaxLooked = most })
	var entries [][]byte
	for n := range 10 * most {
		entries = append(entries, entry("gone", n))
	}
	f.mustApply(t, group(entries...))
	f.mustApply(t, group(deletion(kit.Rows.ID, "gone")))

	q := &wire.ReadRequest{Version: 1, Table: kit.Rows.ID, Partition: []byte("gone")}
	answers := 0
	for more := true; more; answers++ {
		var a wire.ReadAnswer
		n := f.looks(func() { a = f.Read(t.Context(), peer, q) })
		if a.Verdict.Code != wire.OK || n > most+1 || a.Live > 0 || len(a.Rows) > 50 {
			t.Fatalf("answer %d: %d rows looked at, %d live, %d bytes: %v", answers, n, a.Live, len(a.Rows), a.Verdict.Err())
		}
		if more = a.More; more {
			suffix, _, _, err := record.NextEntry(a.Rows)
			if err != nil {
				t.Fatal(err)
			}
			q.Start = append(suffix[:len(suffix):len(suffix)], 0)
		}
	}
	if answers < 10 || answers > 12 {
		t.Errorf("read in %d answers", answers)
	}
}

// patience is a context that ends when it was looked at some times.
type patience struct {
	context.Context
	left atomic.Int32
}

// Err counts the looks.
func (p *patience) Err() error {
	if p.left.Add(-1) < 0 {
		return context.Canceled
	}
	return nil
}

// TestWorkEndsWhenNobodyWaits: a read and a listing stop in the middle.
func TestWorkEndsWhenNobodyWaits(t *testing.T) {
	f := start(t, 1, nil)
	var entries [][]byte
	for n := range 5000 {
		entries = append(entries, entry("gone", n), dayEntry("gone", n))
	}
	slices.SortFunc(entries, bytes.Compare)
	f.mustApply(t, group(entries...))
	f.mustApply(t, group(deletion(kit.Rows.ID, "gone"), deletion(kit.Days.ID, "gone")))
	for name, ask := range map[string]func(context.Context) wire.Verdict{
		"read": func(ctx context.Context) wire.Verdict {
			return f.Read(ctx, peer, &wire.ReadRequest{Version: 1, Table: kit.Rows.ID, Partition: []byte("gone")}).Verdict
		},
		"list": func(ctx context.Context) wire.Verdict {
			return f.List(ctx, peer, &wire.ListRequest{Version: 1, Table: kit.Days.ID, Ranges: token.AllRanges()}).Verdict
		},
	} {
		ctx := &patience{Context: t.Context()}
		ctx.left.Store(3)
		var v wire.Verdict
		if n := f.looks(func() { v = ask(ctx) }); v.Code != wire.Expired || n > 600 {
			t.Errorf("%s: %d rows looked at, %v", name, n, v.Err())
		}
	}
}

// TestReadsSeeEveryAcknowledgedWindow: while windows are added in any order, and those of
// a neighbour are forgotten, a read after an acknowledgement has the row.
func TestReadsSeeEveryAcknowledgedWindow(t *testing.T) {
	f := start(t, 2, nil)
	const days = 300
	id := token.Of([]byte("p")).Range()
	done := make(chan struct{})
	var others sync.WaitGroup
	others.Go(func() {
		for n := 0; ; n++ {
			select {
			case <-done:
				return
			default:
			}
			// A leaf that never had rows: it is known, read whole, and forgotten.
			leaf := record.Leaf{Range: id, Table: kit.Days.ID, Space: record.SpaceWindows, Window: uint32(n % 100)}
			cuts, err := f.Ownership.invalidateLeaves(t.Context(), deferrable, id, []record.Leaf{leaf}, nil)
			if err == nil {
				_, err = f.Leaves.RecordHashes(t.Context(), cuts)
			}
			if err != nil {
				t.Error(err)
				return
			}
		}
	})
	for i, n := range rand.New(rand.NewPCG(1, 2)).Perm(days) {
		f.mustApply(t, group(dayEntry("p", n)))
		if got := f.count(t, kit.Days.ID, "p"); got != i+1 {
			t.Errorf("%d rows are read after %d were acknowledged", got, i+1)
			break
		}
	}
	close(done)
	others.Wait()
}
