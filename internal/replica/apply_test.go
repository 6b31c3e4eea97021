package replica

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// TestApply: groups of rows of many ranges, on one committer and on several, are
// read back whole; the sink hears once.
func TestApply(t *testing.T) {
	for _, committers := range []int{1, 3} {
		f := start(t, committers, nil)
		var entries [][]byte
		for i := range 20 {
			for j := range 3 {
				entries = append(entries, entry(fmt.Sprint("p", i), j))
			}
		}
		f.mustApply(t, group(entries...))
		f.mustApply(t, group(entries...)) // again: idempotent
		f.mustApply(t, group())
		for i := range 20 {
			if got := f.count(t, kit.Rows.ID, fmt.Sprint("p", i)); got != 3 {
				t.Errorf("%d committers: partition %d has %d rows", committers, i, got)
			}
		}
		if got := testutil.ToFloat64(f.metrics.appliedRows); got != 120 {
			t.Errorf("%v rows counted", got)
		}
	}
}

// TestAcknowledgedSurvivesCrash: what the sink has heard of is on disk.
func TestAcknowledgedSurvivesCrash(t *testing.T) {
	fs := crashfs.New()
	f := newFixture(t, fs, 2, nil)
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			for j := range 50 {
				if v := f.apply(t, group(entry(fmt.Sprint("p", i), j))); v.Code != wire.OK {
					t.Error(v.Err())
				}
			}
		})
	}
	wg.Wait()
	clone := fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 0, RNG: rand.New(rand.NewPCG(1, 1))})
	f.stop(t)
	again := newFixture(t, clone, 2, nil)
	defer again.stop(t)
	for i := range 8 {
		if got := again.count(t, kit.Rows.ID, fmt.Sprint("p", i)); got != 50 {
			t.Errorf("partition %d has %d of 50 rows", i, got)
		}
	}
}

func TestFence(t *testing.T) {
	f := start(t, 2, nil)
	const changed token.RangeID = 100
	moved := partitionIn(func(id token.RangeID) bool { return id == changed })
	stayed := partitionIn(func(id token.RangeID) bool { return id != changed })
	if err := f.Adopt(t.Context(), f.first.At(4).Move(changed).View()); err != nil {
		t.Fatal(err)
	}
	old := group(entry(moved, 1))
	if v := f.apply(t, old); v.Code != wire.StaleCatalog || v.Version != 5 {
		t.Errorf("an old write to a range that moved: %+v", v)
	}
	if v := f.apply(t, group(entry(stayed, 1), entry(moved, 1))); v.Code != wire.StaleCatalog {
		t.Errorf("an old write to both: %+v", v)
	}
	f.mustApply(t, group(entry(stayed, 2)))
	current := old
	current.Version = 5
	f.mustApply(t, current)
	if got := f.count(t, kit.Rows.ID, moved); got != 1 {
		t.Errorf("the range that moved has %d rows", got)
	}
	for version, want := range map[uint64]wire.Code{1: wire.StaleCatalog, 4: wire.StaleCatalog, 5: wire.OK} {
		read := f.Read(t.Context(), peer, &wire.ReadRequest{Version: version, Table: kit.Rows.ID, Partition: []byte(moved)})
		list := f.List(t.Context(), peer, &wire.ListRequest{Version: version, Table: kit.Days.ID, Ranges: ranges(5, changed)})
		if read.Verdict.Code != want || list.Verdict.Code != want {
			t.Errorf("version %d: read %v, list %v; want %v", version, read.Verdict.Code, list.Verdict.Code, want)
		}
	}
	// An older view does not bring the old fence back.
	if err := f.Adopt(t.Context(), f.first.At(2).View()); err != nil || f.View().Version.Number != 5 {
		t.Errorf("serves by version %d after an older one: %v", f.View().Version.Number, err)
	}
}

// TestNoApplyStraddlesAVersion: while versions change, each old group is applied
// whole or not at all, and none after Adopt has returned.
func TestNoApplyStraddlesAVersion(t *testing.T) {
	f := start(t, 1, nil)
	const rows = 20
	var wg sync.WaitGroup
	stop := make(chan struct{})
	for i := range 4 {
		wg.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				var entries [][]byte
				for j := range rows {
					entries = append(entries, entry(fmt.Sprint("w", i), n*rows+j))
				}
				switch v := f.apply(t, group(entries...)); v.Code {
				case wire.OK, wire.StaleCatalog:
				default:
					t.Error(v.Err())
				}
			}
		})
	}
	for f.counts(t, 4) == 0 { // until some are in
		runtime.Gosched()
	}
	if err := f.Adopt(t.Context(), f.first.Move().View()); err != nil {
		t.Fatal(err)
	}
	before := f.counts(t, 4)
	refused := testutil.ToFloat64(f.metrics.refusedGroups[wire.StaleCatalog])
	for testutil.ToFloat64(f.metrics.refusedGroups[wire.StaleCatalog]) < refused+20 {
		runtime.Gosched()
	}
	close(stop)
	wg.Wait()
	if after := f.counts(t, 4); after != before || after%rows != 0 {
		t.Errorf("%d rows after Adopt, %d later; groups have %d", before, after, rows)
	}
}

// counts counts the rows of the first partitions, which may have outgrown one page.
func (f *fixture) counts(t *testing.T, partitions int) int {
	t.Helper()
	n := 0
	for i := range partitions {
		read := wire.ReadRequest{Version: f.View().Version.Number, Table: kit.Rows.ID, Partition: fmt.Append(nil, "w", i)}
		for more := true; more; {
			page := f.Read(t.Context(), peer, &read)
			if page.Verdict.Code != wire.OK {
				t.Fatalf("read: %v", page.Verdict.Err())
			}
			var last []byte
			for rest := page.Rows; len(rest) > 0; {
				last, _, rest, _ = record.NextEntry(rest)
			}
			n += page.Live
			more, read.Start = page.More, append(bytes.Clone(last), 0)
		}
	}
	return n
}

// TestCatchUp: a group of a newer catalog waits until this node has it.
func TestCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		newer := group(entry("p", 1))
		newer.Version = 3
		f := newFixture(t, vfs.NewMem(), 1, func(c *Config, _ *storage.Config) { c.CatchUpBytes = 2 * len(newer.Entries) })
		defer f.stop(t)
		f.catchUp = func(ctx context.Context, from ring.NodeID, version uint64) error {
			if from != peer || version != 3 {
				t.Errorf("asked %s for version %d", from, version)
			}
			time.Sleep(time.Second)
			return f.Adopt(ctx, f.first.At(3).View())
		}
		sinks := []*sink{newSink(), newSink(), newSink()}
		for _, s := range sinks {
			f.Apply(peer, newer, time.Now().Add(5*time.Second), s, 1)
		}
		if v := <-sinks[2].verdict; v.Code != wire.Overloaded {
			t.Errorf("over the bound of waiting groups: %+v", v)
		}
		for _, s := range sinks[:2] {
			if v := <-s.verdict; v.Code != wire.OK {
				t.Errorf("after catching up: %+v", v)
			}
		}
		if got := f.count(t, kit.Rows.ID, "p"); got != 1 {
			t.Errorf("%d rows", got)
		}
		newer.Version = 4
		failures := []struct {
			catchUp func(ctx context.Context, from ring.NodeID, version uint64) error
			want    wire.Code
		}{
			{func(context.Context, ring.NodeID, uint64) error { return errors.New("the peer is gone") }, wire.Failed},
			{func(context.Context, ring.NodeID, uint64) error { return nil }, wire.Failed},
			{func(ctx context.Context, _ ring.NodeID, _ uint64) error { <-ctx.Done(); return ctx.Err() }, wire.Expired},
		}
		for i, failure := range failures {
			f.catchUp = failure.catchUp
			if v := f.apply(t, newer); v.Code != failure.want {
				t.Errorf("failure %d of an apply: %+v, want %v", i, v, failure.want)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if a := f.Read(ctx, peer, &wire.ReadRequest{Version: 4, Table: kit.Rows.ID}); a.Verdict.Code != failure.want {
				t.Errorf("failure %d of a read: %+v, want %v", i, a.Verdict, failure.want)
			}
			cancel()
		}
		// Close ends those that wait, and refuses those that would.
		s := newSink()
		f.Apply(peer, newer, time.Time{}, s, 1)
		f.Close()
		if v := <-s.verdict; v.Code == wire.OK {
			t.Errorf("a waiting group after Close: %+v", v)
		}
		if v := f.apply(t, newer); v.Code != wire.Failed {
			t.Errorf("a group that would wait after Close: %+v", v)
		}
	})
}

// TestChangesOfOtherTables: a request is served by nodes whose catalogs differ, unless they
// differ in its table or range.
func TestChangesOfOtherTables(t *testing.T) {
	f := start(t, 2, nil)
	drop := schema.AlterTable(kit.Rows.Keyspace, kit.Rows.Name, schema.Alteration{Drop: []string{"v"}})
	altered := f.first.At(8).WithSchema(drop(f.first.Schema)).View()
	asked := 0
	f.catchUp = func(ctx context.Context, _ ring.NodeID, version uint64) error {
		asked++
		return f.Adopt(ctx, altered)
	}
	of := func(table uint32) uint64 {
		return altered.ChangedAt(altered.Table(table), token.Of([]byte("p")).Range())
	}
	code := func(table uint32, version uint64) wire.Code {
		t.Helper()
		g := group(map[uint32][]byte{kit.Rows.ID: entry("p", 1), kit.Days.ID: dayEntry("p", 1)}[table])
		g.Version = version
		applied := f.apply(t, g).Code
		for what, got := range map[string]wire.Code{
			"read": f.Read(t.Context(), peer, &wire.ReadRequest{Version: version, Table: table, Partition: []byte("p")}).Verdict.Code,
			"list": f.List(t.Context(), peer, &wire.ListRequest{Version: version, Table: table, Ranges: ranges(token.Of([]byte("p")).Range())}).Verdict.Code,
		} {
			if got != applied {
				t.Errorf("%s: %v, a write: %v", what, got, applied)
			}
		}
		return applied
	}
	if got := code(kit.Days.ID, of(kit.Days.ID)); got != wire.OK || asked > 0 {
		t.Errorf("from a node that knows a change of another table: %v; the catalog was fetched %d times", got, asked)
	}
	if got := code(kit.Rows.ID, of(kit.Rows.ID)); got != wire.OK || asked != 1 || f.View().Version.Number != 9 {
		t.Errorf("from a node that knows a change of the table: %v; the catalog was fetched %d times", got, asked)
	}
	if got := code(kit.Rows.ID, 8); got != wire.StaleCatalog {
		t.Errorf("from a node that does not know it: %v", got)
	}
	if got := code(kit.Days.ID, 1); got != wire.OK {
		t.Errorf("of the other table, from a node that does not know it: %v", got)
	}
}

// TestManyGroupsWaitForACatalog: a new version refuses nobody, however many write.
func TestManyGroupsWaitForACatalog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, vfs.NewMem(), 1, nil)
		defer f.stop(t)
		fetched := 0
		f.catchUp = func(ctx context.Context, _ ring.NodeID, version uint64) error {
			fetched++
			time.Sleep(100 * time.Millisecond)
			return f.Adopt(ctx, f.first.At(version).View())
		}
		const groups = 3000
		sinks := make([]*sink, groups)
		for i := range sinks {
			sinks[i] = newSink()
			g := group(entry("p", i))
			g.Version = 3 + uint64(i%2)
			f.Apply(peer, g, time.Now().Add(5*time.Second), sinks[i], 1)
		}
		for i, s := range sinks {
			if v := <-s.verdict; v.Code != wire.OK {
				t.Fatalf("group %d: %+v", i, v)
			}
		}
		if got := f.count(t, kit.Rows.ID, "p"); got != groups || fetched != 2 {
			t.Errorf("%d rows; fetched %d times, want twice", got, fetched)
		}
	})
}

func TestUnknownTable(t *testing.T) {
	f := start(t, 1, nil)
	if err := f.Adopt(t.Context(), f.first.Drop(kit.Rows).View()); err != nil {
		t.Fatal(err)
	}
	if v := f.apply(t, group(entry("p", 1))); v.Code != wire.UnknownTable || v.Version != 2 {
		t.Errorf("apply: %+v", v)
	}
	if a := f.Read(t.Context(), peer, &wire.ReadRequest{Version: 1, Table: kit.Rows.ID, Partition: []byte("p")}); a.Verdict.Code != wire.UnknownTable {
		t.Errorf("read: %+v", a.Verdict)
	}
	if a := f.List(t.Context(), peer, &wire.ListRequest{Version: 1, Table: kit.Rows.ID, Ranges: token.AllRanges()}); a.Verdict.Code != wire.UnknownTable {
		t.Errorf("list: %+v", a.Verdict)
	}
}

// TestRetention: a raised floor removes the windows below, hides them, and drops
// rows that come later.
func TestRetention(t *testing.T) {
	f := start(t, 3, nil)
	var entries [][]byte
	for n := 1; n <= 10; n++ {
		entries = append(entries, dayEntry("p", n), dayEntry("q", n))
	}
	f.mustApply(t, group(entries...))
	floor := daysLeaf("p", 6).Window
	if err := f.Adopt(t.Context(), f.first.Raise(kit.Days.ID, floor).View()); err != nil {
		t.Fatal(err)
	}
	for _, w := range f.engine.Windows(kit.Days.ID) {
		if w < floor {
			t.Errorf("window %d is still there, the floor is %d", w, floor)
		}
	}
	late := group(dayEntry("p", 5), dayEntry("p", 6), dayEntry("p", 11))
	late.Version = 2
	f.mustApply(t, late)
	if got := f.count(t, kit.Days.ID, "p"); got != 6 {
		t.Errorf("%d rows are visible, want days 6 to 11", got)
	}
	if got := testutil.ToFloat64(f.metrics.retiredRows); got != 1 {
		t.Errorf("%v rows counted as retired, want 1", got)
	}
	for _, w := range f.engine.Windows(kit.Days.ID) {
		if w < floor {
			t.Errorf("window %d has come back", w)
		}
	}
}

// block keeps a committer busy until release is called.
func (f *fixture) block(t *testing.T, committer int) (release func()) {
	t.Helper()
	entered, leave, left := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	go func() {
		left <- f.engine.Between(context.Background(), committer, func() error {
			close(entered)
			<-leave
			return nil
		})
	}()
	<-entered
	return func() {
		close(leave)
		if err := <-left; err != nil {
			t.Error(err)
		}
	}
}

func TestExpiredInTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, vfs.NewMem(), 1, nil)
		defer f.stop(t)
		release := f.block(t, 0)
		late, inTime := newSink(), newSink()
		f.Apply(peer, group(entry("p", 1)), time.Now().Add(time.Second), late, 0)
		f.Apply(peer, group(entry("p", 2)), time.Now().Add(time.Minute), inTime, 0)
		time.Sleep(2 * time.Second)
		release()
		if v := <-late.verdict; v.Code != wire.Expired {
			t.Errorf("past its deadline: %+v", v)
		}
		if v := <-inTime.verdict; v.Code != wire.OK {
			t.Errorf("before its deadline: %+v", v)
		}
		if got := f.count(t, kit.Rows.ID, "p"); got != 1 {
			t.Errorf("%d rows, want the one in time", got)
		}
	})
}

// TestOverload: one committer's queue is full; a group that needs it and another
// is refused as a whole verdict, and its sink hears once.
func TestOverload(t *testing.T) {
	f := start(t, 2, func(_ *Config, s *storage.Config) { s.QueueItems = 2 })
	first := partitionIn(func(id token.RangeID) bool { return f.engine.CommitterOf(id) == 0 })
	second := partitionIn(func(id token.RangeID) bool { return f.engine.CommitterOf(id) == 1 })
	release := f.block(t, 0)
	var sinks []*sink
	for i := range 20 {
		s := newSink()
		sinks = append(sinks, s)
		f.Apply(peer, group(entry(first, i), entry(second, i)), time.Time{}, s, 0)
	}
	release()
	codes := map[wire.Code]int{}
	for _, s := range sinks {
		codes[(<-s.verdict).Code]++
		if n := s.calls.Load(); n != 1 {
			t.Errorf("a sink has heard %d times", n)
		}
	}
	if codes[wire.OK] == 0 || codes[wire.Overloaded] == 0 || len(codes) != 2 {
		t.Errorf("verdicts %v", codes)
	}
	if got := f.count(t, kit.Rows.ID, first); got != codes[wire.OK] {
		t.Errorf("%d rows on the full committer, %d groups accepted", got, codes[wire.OK])
	}
}

func TestClosedEngine(t *testing.T) {
	f := newFixture(t, vfs.NewMem(), 1, nil)
	f.stop(t)
	if v := f.apply(t, group(entry("p", 1))); v.Code != wire.Failed {
		t.Errorf("apply to a closed engine: %+v", v)
	}
}

// TestBeforeTheCatalog: a node that has not joined refuses, and serves once it has.
func TestBeforeTheCatalog(t *testing.T) {
	f := start(t, 1, nil)
	f.views.adopted.Store(nil)
	for i := range f.committers {
		f.views.committers[i].view, f.views.committers[i].hasCutoffs = nil, false
	}
	f.catchUp = func(context.Context, ring.NodeID, uint64) error { return errors.New("not a member") }
	if v := f.apply(t, group(entry("p", 1))); v.Code != wire.Failed {
		t.Errorf("apply: %+v", v)
	}
	if a := f.Read(t.Context(), peer, &wire.ReadRequest{Table: kit.Rows.ID}); a.Verdict.Code != wire.Failed {
		t.Errorf("read: %+v", a.Verdict)
	}
	if err := f.Adopt(t.Context(), f.first.View()); err != nil {
		t.Fatal(err)
	}
	f.mustApply(t, group(entry("p", 1)))
}

// FuzzApply: whatever a peer sends as entries, the sink hears exactly once, and
// what is refused is not applied.
func FuzzApply(f *testing.F) {
	key := kit.Rows.Key("p", 1)
	f.Add(record.AppendEntry(nil, key, kit.Fragment(10, "v")))
	f.Add(record.AppendEntry(nil, key[:8], nil))
	f.Add([]byte{200, 200, 200})
	f.Add(append(record.AppendEntry(nil, key, nil), 1))
	f.Add(record.AppendEntry(nil, binary.BigEndian.AppendUint32(nil, 99), nil))
	fix := start(f, 2, nil)
	fix.catchUp = func(context.Context, ring.NodeID, uint64) error { return nil }
	f.Fuzz(func(t *testing.T, entries []byte) {
		fix.apply(t, wire.Group{Version: 1, Count: 1, Entries: entries})
	})
}

// discard is a sink for benchmarks.
type discard chan struct{}

func (d discard) Done(uint32, wire.Verdict) { d <- struct{}{} }

// BenchmarkApply is a group of 256-byte rows, up to the sink, on a store in memory.
func BenchmarkApply(b *testing.B) {
	for _, rows := range []int{1, 100} {
		b.Run(fmt.Sprintf("rows=%d", rows), func(b *testing.B) {
			f := start(b, 1, nil)
			var entries []byte
			for i := range rows {
				entries = record.AppendEntry(entries, kit.Rows.Key(fmt.Sprint("p", i), 1), kit.Fragment(10, string(make([]byte, 256))))
			}
			g := wire.Group{Version: 1, Count: rows, Entries: entries}
			done := make(discard, 1)
			b.ReportAllocs()
			for b.Loop() {
				f.Apply(peer, g, time.Time{}, done, 0)
				<-done
			}
		})
	}
}
