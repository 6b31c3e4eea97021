package replica

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// shardSink is another replica of one counter: it merges all shards that it is sent.
type shardSink struct{ row record.Row }

func (s *shardSink) merge(tb testing.TB, entries []byte) {
	tb.Helper()
	for len(entries) > 0 {
		_, fragment, rest, err := record.NextEntry(entries)
		var row record.Row
		if err := errors.Join(err, record.DecodeRow(fragment, &row)); err != nil {
			tb.Fatal(err)
		}
		record.MergeRow(&s.row, &row)
		entries = rest
	}
}

func (s *shardSink) expect(t *testing.T, sum int64, shards int) {
	t.Helper()
	if got := types.Int64(s.row.Value(kit.Column, types.Counter)); got != sum || len(s.row.Cells) != shards {
		t.Errorf("the sum is %d in %d shards, want %d in %d", got, len(s.row.Cells), sum, shards)
	}
}

// add increments row 1 of the partition "p", and returns the shard.
func (f *fixture) add(tb testing.TB, timestamp, amount int64) []byte {
	tb.Helper()
	entries, err := f.Increment(tb.Context(), peer, new(group(kit.Rows.AmountEntry("p", 1, timestamp, amount))))
	if err != nil {
		tb.Error(err)
	}
	return entries
}

func TestConcurrentIncrementsAllCount(t *testing.T) {
	f := start(t, 2, nil)
	results := make([][]byte, 200)
	var adding sync.WaitGroup
	for i := range results {
		adding.Go(func() { results[i] = f.add(t, int64(1000-i), 1) }) // clocks differ
	}
	adding.Wait()
	var other shardSink
	other.merge(t, slices.Concat(results...))
	other.merge(t, slices.Concat(results...))
	other.expect(t, 200, 1)
}

func TestIncrementsOfOneRequest(t *testing.T) {
	f := start(t, 1, nil)
	for _, table := range []kit.Table{kit.Rows, kit.Days} {
		var other shardSink
		for range 2 {
			entries, err := f.Increment(t.Context(), peer, new(group(table.AmountEntry("p", 1, 10, 1), table.AmountEntry("p", 1, 10, 2))))
			if err != nil {
				t.Fatal(err)
			}
			other.merge(t, entries)
		}
		other.expect(t, 6, 1)
	}
	for name, g := range map[string]wire.Group{
		"no rows":        group(),
		"two partitions": group(kit.Rows.AmountEntry("a", 1, 10, 1), kit.Rows.AmountEntry("b", 1, 10, 1)),
		"no amount":      group(kit.Rows.AmountEntry("a", 1, 10, 1), entry("a", 2)),
		"cut off":        group(kit.Rows.AmountEntry("a", 1, 10, 1)[:9]),
	} {
		if _, err := f.Increment(t.Context(), peer, &g); err == nil || f.count(t, kit.Rows.ID, "a") > 0 {
			t.Errorf("%s: %v, and %d rows", name, err, f.count(t, kit.Rows.ID, "a"))
		}
	}
}

// TestShardsOutliveOnlyCleanStops: a replica that comes back with an older total must not
// replace the newer one that others have.
func TestShardsOutliveOnlyCleanStops(t *testing.T) {
	fs := crashfs.New()
	periodic := func(_ *Config, store *storage.Config) { store.Durability = storage.Periodic }
	var other shardSink
	f := newFixture(t, fs, 2, periodic)
	other.merge(t, f.add(t, 10, 1))
	f.Close()
	stopped := fs.CrashClone(vfs.CrashCloneCfg{}) // the power fails just before the store is closed
	f.stop(t)

	f = newFixture(t, stopped, 3, periodic)
	other.merge(t, f.add(t, 20, 2))
	other.expect(t, 3, 1)
	snapshot := stopped.CrashClone(vfs.CrashCloneCfg{})
	other.merge(t, f.add(t, 30, 4))
	f.stop(t)

	f = newFixture(t, snapshot, 2, periodic)
	defer f.stop(t)
	other.merge(t, f.add(t, 40, 8))
	other.expect(t, 15, 2)
}

// TestShardsEndWithADamagedLog: without the mark of a clean stop, recovery takes a log that is cut for a
// torn one. The ids of the clean stop are in another store, which is intact.
func TestShardsEndWithADamagedLog(t *testing.T) {
	dir := t.TempDir()
	inDir := func(_ *Config, store *storage.Config) { store.Dir = dir }
	var other shardSink
	f := newFixture(t, vfs.Default, 2, inDir)
	other.merge(t, f.add(t, 10, 1))
	f.stop(t)

	f = newFixture(t, vfs.Default, 2, inDir)
	last := f.add(t, 20, 2)
	other.merge(t, last)
	other.expect(t, 3, 1)
	f.stop(t)

	removeStopMark(t, vfs.Default, dir)
	logs, _ := filepath.Glob(filepath.Join(dir, "rows", "*.log")) // the pattern is valid
	newest := slices.Max(logs)
	log, err := os.ReadFile(newest)
	_, fragment, _, _ := record.NextEntry(last)
	at := bytes.Index(log, fragment)
	if err != nil || at < 0 {
		t.Fatalf("the last total is not in %s: %v", newest, err)
	}
	if err := os.WriteFile(newest, log[:at], 0o600); err != nil {
		t.Fatal(err)
	}

	f = newFixture(t, vfs.Default, 2, inDir)
	defer f.stop(t)
	other.merge(t, f.add(t, 30, 4))
	other.expect(t, 7, 2)
}

func TestShardsEndInARestoredCluster(t *testing.T) {
	fs := vfs.NewMem()
	var other shardSink
	f := newFixture(t, fs, 1, nil)
	other.merge(t, f.add(t, 10, 1))
	original := f.first.At(2)
	original.Cluster[0]++
	f.views.adopted.Store(original.View())
	f.stop(t)
	f = newFixture(t, fs, 1, nil)
	defer f.stop(t)
	other.merge(t, f.add(t, 20, 2))
	other.expect(t, 3, 2)
}

// TestShardsEndWithTheirRows: the rows come back from a replica that lacks the last total.
func TestShardsEndWithTheirRows(t *testing.T) {
	id := token.Of([]byte("p")).Range()
	refused := func(t *testing.T, f *fixture) {
		_, err := f.Increment(t.Context(), peer, new(group(kit.Rows.AmountEntry("p", 1, 25, 100))))
		if e, ok := errors.AsType[*wire.Error](err); !ok || e.Verdict.Code != wire.Quarantined {
			t.Errorf("an increment in a gap: %v", err)
		}
	}
	for name, lose := range map[string]func(*testing.T, *fixture) error{
		"a move": func(t *testing.T, f *fixture) error {
			_, err := f.Ownership.emptyUnheld(t.Context(), f.View(), f.View().Table(kit.Rows.ID).Placement, id)
			return err
		},
		"damage": func(t *testing.T, f *fixture) error {
			g := f.addGap(t, gap(storage.Dropping, rowsLeaf("p")))
			refused(t, f)
			if _, err := f.Quarantine.Drop(t.Context(), g); err != nil {
				return err
			}
			refused(t, f)
			return f.Quarantine.Filled(f.Quarantine.All()[0])
		},
		"a lost header": func(t *testing.T, f *fixture) error {
			g := f.addGap(t, gap(storage.Doubted, rowsLeaf("p")))
			refused(t, f)
			_, err := f.Purger.PurgeRows(t.Context(), id, [][]byte{kit.Rows.Key("p", 1)}, record.PurgeForm{Horizon: 1, Deleted: 1})
			return errors.Join(err, f.Quarantine.Filled(g))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t, 2, nil)
			var other shardSink
			first := f.add(t, 10, 1)
			other.merge(t, f.add(t, 20, 2))
			if err := lose(t, f); err != nil || f.count(t, kit.Rows.ID, "p") > 0 {
				t.Fatalf("the row was not removed: %v", err)
			}
			f.mustApply(t, group(first))
			other.merge(t, f.add(t, 30, 4))
			other.expect(t, 7, 2)
		})
	}
}

func TestIncrementsSeeEveryKindOfDeletion(t *testing.T) {
	deletion := record.Deletion{Timestamp: 50, Seconds: 1}
	ofRow := func(r record.Row) []byte { return record.AppendEntry(nil, kit.Rows.Key("p", 1), r.Append(nil)) }
	for name, tombstone := range map[string][]byte{
		"column":    ofRow(record.Row{Cells: []record.Cell{{Column: kit.Column, Timestamp: 50, Tombstone: true, Expiry: 1}}}),
		"row":       ofRow(record.Row{Deletion: deletion}),
		"range":     kit.Rows.HeadEntry("p", record.Head{Ranges: []record.RangeTombstone{{Start: kit.Rows.Suffix(1), Deletion: deletion}}}),
		"partition": kit.Rows.HeadEntry("p", record.Head{Deletion: deletion}),
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t, 1, nil)
			other := shardSink{record.Row{Deletion: deletion}}
			other.merge(t, f.add(t, 10, 1))
			f.mustApply(t, group(tombstone))
			other.merge(t, f.add(t, 20, 2)) // by a clock that is behind the deletion's
			other.merge(t, f.add(t, 60, 4))
			other.expect(t, 6, 1)
		})
	}
}

// TestShardsCountOnce has three replicas increment and delete one counter, and deliver what they
// write late, twice or out of order. The i-th increment adds 4 to the i-th power.
func TestShardsCountOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var replicas [3]record.Row
		var messages []record.Row
		var increments int
		var deleted, kept int64 // sums of the increments that must be gone, and that must be there
		var lastDeletion int64
		for now := range int64(rapid.IntRange(1, 60).Draw(t, "steps")) {
			i := rapid.IntRange(0, 2).Draw(t, "replica")
			switch step := rapid.IntRange(0, 7).Draw(t, "step"); {
			case step == 0:
				lastDeletion = now + 1
				messages = append(messages, record.Row{Deletion: record.Deletion{Timestamp: lastDeletion, Seconds: 1}})
				deleted, kept = (1<<(2*increments)-1)/3, 0
			case step < 4 && increments < 31:
				amount := int64(1) << (2 * increments)
				increments++
				if replicas[i].Deletion.Timestamp == lastDeletion {
					kept += amount
				}
				shards := record.Row{Cells: nextShards(&replicas[i], record.NoShadow, []byte{byte(i)}, kit.Amount(now+1, amount).Cells)}
				record.MergeRow(&replicas[i], &shards)
				messages = append(messages, shards)
			case len(messages) > 0:
				record.MergeRow(&replicas[i], new(rapid.SampledFrom(messages).Draw(t, "message")))
			}
		}
		for _, m := range rapid.Permutation(messages).Draw(t, "order") {
			record.MergeRow(&replicas[0], &m)
		}
		const twice = 0x2aaaaaaaaaaaaaaa
		sum := types.Int64(replicas[0].Value(kit.Column, types.Counter))
		if sum&twice != 0 || sum&deleted != 0 || sum&kept != kept {
			t.Fatalf("the sum is %b; deleted %b, kept %b", sum, deleted, kept)
		}
	})
}

func BenchmarkIncrement(b *testing.B) {
	for _, counters := range []int{1, 10_000, 100_000} {
		b.Run(fmt.Sprint(counters, " counters"), func(b *testing.B) {
			f := start(b, 2, nil)
			requests := make([]wire.Group, counters)
			for i := range requests {
				requests[i] = group(kit.Rows.AmountEntry(fmt.Sprint(i), 1, 10, 1))
			}
			var next atomic.Int64
			b.ReportAllocs()
			b.SetParallelism(32)
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if _, err := f.Increment(b.Context(), peer, &requests[int(next.Add(1))%counters]); err != nil {
						b.Error(err)
					}
				}
			})
		})
	}
}
