package storage

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
)

// changesSince reads a slice whole, some rows at a time: key and last place of each.
func changesSince(tb testing.TB, e *Engine, shape *record.Shape, after, to int64, most int) (all []string, looked int) {
	tb.Helper()
	q := ChangesRequest{
		Shape: shape, Ranges: token.AllRanges(), After: after, To: to, Appended: true, MaxRows: most, MaxBytes: 1 << 20, MaxLooked: 1 << 20,
		HasHeads: func(token.RangeID) bool { return false },
		Take:     func(key, _ []byte, place int64) { all = append(all, fmt.Sprintf("%x at %d", key, place)) },
	}
	for more := true; more; {
		a, err := e.Changes(tb.Context(), &q)
		if err != nil {
			tb.Fatal(err)
		}
		more, q.From, looked = a.More, a.Last, looked+a.Looked
	}
	return all, looked
}

// TestChangesEndAmongOldPacks: a run has one row of the slice, in its last pack. The walk through the
// others takes several pages, since each has a deadline, and a run may be of any size.
func TestChangesEndAmongOldPacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := mustOpen(t, testConfig(), vfs.NewMem())
		defer e.Close()
		setFormat(t, e, formatExtended)
		const rows = 2000 // in about 900 token ranges, and so in as many packs
		var keys [][]byte
		for n := range rows {
			stream := fmt.Appendf(nil, "stream-%d", n)
			suffix, _ := hourlyShape.AppendSuffix(nil, make([]byte, 8))
			key, _ := hourlyShape.AppendRowKey(nil, token.Of(stream), stream, suffix)
			keys = append(keys, key)
		}
		slices.SortFunc(keys, bytes.Compare)
		stage(t, e, func(b *Batch) {
			for n, key := range keys {
				row := record.Row{Liveness: record.Liveness{Timestamp: int64(10 + n/(rows-1)*10)}}
				b.Merge(key, row.Append(nil))
			}
		})
		awaitIdle(t, e)
		var got [][]byte
		q := ChangesRequest{
			Shape: &hourlyShape, Ranges: token.AllRanges(), After: 15, To: 25, Appended: true, MaxRows: 100, MaxBytes: 1 << 20, MaxLooked: 500,
			HasHeads: func(token.RangeID) bool { return false },
			Take:     func(key, _ []byte, _ int64) { got = append(got, bytes.Clone(key)) },
		}
		pages, looked := 0, 0
		for more := true; more; pages++ {
			a, err := e.Changes(t.Context(), &q)
			succeed(t, err)
			more, q.From, looked = a.More, a.Last, looked+a.Looked
		}
		if len(got) != 1 || !bytes.Equal(got[0], keys[rows-1]) || pages < 2 || looked > rows/20 {
			t.Errorf("%d pages have looked at %d rows, and found %x", pages, looked, got)
		}
	})
}

// TestChangesSkipNothing: whatever was written, deleted, purged, flushed and compacted, and after
// restarts, a slice has just the rows that were written in it; and little else is read.
func TestChangesSkipNothing(t *testing.T) {
	seeds := uint64(20)
	if testing.Short() {
		seeds = 4
	}
	for seed := range seeds {
		random := rand.New(rand.NewPCG(seed, 1))
		fs, cfg := vfs.NewMem(), testConfig()
		e := mustOpen(t, cfg, fs)
		now := time.Now().UnixMicro() + 1e6
		rows := map[string][]byte{}
		write := func(key []byte, r record.Row) {
			put(t, e, key, r.Append(nil))
			var m record.Merger
			m.Reset(record.SpaceRows)
			if old := rows[string(key)]; old != nil {
				m.Add(old)
			}
			m.Add(r.Append(nil))
			rows[string(key)] = m.Finish(nil)
		}
		for step := range 400 {
			now += 1 + random.Int64N(1e6)
			key := rowKey(t, &plainShape, []byte{byte(random.IntN(20))}, random.IntN(20))
			live := record.Liveness{Timestamp: now}
			switch kind := random.IntN(40); {
			case kind < 20:
				write(key, record.Row{Liveness: live, Cells: []record.Cell{record.PlaceCell(nil, now, live)}})
			case kind < 26: // what was written elsewhere a while ago comes late
				live.Timestamp -= random.Int64N(1e8)
				write(rowKey(t, &plainShape, []byte("late"), step), record.Row{Liveness: live})
			case kind < 30:
				write(key, record.Row{Deletion: record.Deletion{Timestamp: now, Seconds: 1}})
			case kind < 32: // purged
				r := record.Row{}
				if record.DecodeRow(rows[string(key)], &r) == nil && r.Liveness.IsZero() {
					delete(rows, string(key))
					tok, _ := record.KeyToken(key)
					if err := e.Rewrite(t.Context(), e.CommitterOf(tok.Range()), func(b *Batch) error { b.Delete(key); return nil }); err != nil {
						t.Fatal(err)
					}
				}
			case kind < 35:
				if err := e.rows.Flush(); err != nil {
					t.Fatal(err)
				}
			case kind < 36:
				if err := e.rows.Compact(t.Context(), []byte{0}, []byte{0xff}, false); err != nil {
					t.Fatal(err)
				}
			case kind < 37:
				if err := e.Close(); err != nil {
					t.Fatal(err)
				}
				e = mustOpen(t, cfg, fs)
			default:
				after := now - random.Int64N(2e8)
				to := after + random.Int64N(now-after+1)
				var want []string
				for key, fragment := range rows {
					var r record.Row
					if err := record.DecodeRow(fragment, &r); err != nil {
						t.Fatal(err)
					}
					if place := r.LastPlace(to); place > after && r.LiveAt(record.NoShadow, 0) {
						want = append(want, fmt.Sprintf("%x at %d", key, place))
					}
				}
				slices.Sort(want)
				if got, _ := changesSince(t, e, &plainShape, after, to, 1+random.IntN(30)); !slices.Equal(got, want) {
					t.Fatalf("seed %d, step %d, from %d to %d:\ngot  %v\nwant %v", seed, step, after, to, got, want)
				}
			}
		}
		// So that no compaction is left to do, whose files would be as new as the last row.
		if err := errors.Join(e.rows.Flush(), e.rows.Compact(t.Context(), []byte{0}, []byte{0xff}, false)); err != nil {
			t.Fatal(err)
		}
		key := rowKey(t, &plainShape, []byte("last"), 1)
		mark := now + int64(2*time.Minute/time.Microsecond)
		put(t, e, key, liveRow(mark+1))
		if got, looked := changesSince(t, e, &plainShape, mark, mark+1, 10); len(got) != 1 || looked > 1 || len(rows) < 100 {
			t.Errorf("seed %d: %d rows looked at for %v, beside %d", seed, looked, got, len(rows))
		}
		if err := e.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// BenchmarkFollow is what a row costs that is followed live, beside many that are older. One
// operation is a row; only reading is measured.
func BenchmarkFollow(b *testing.B) { benchmarkFollow(b, benchEngine(b), 0) }

// BenchmarkFollowOldTimestamps shows the cost of readWhole, which every row with an age of an hour needs.
func BenchmarkFollowOldTimestamps(b *testing.B) {
	for _, age := range []time.Duration{0, time.Hour} {
		b.Run(age.String(), func(b *testing.B) {
			e := benchEngine(b)
			logRows(b, e)
			benchmarkFollow(b, e, age)
		})
	}
}

func benchmarkFollow(b *testing.B, e *Engine, age time.Duration) {
	shape := record.Shape{Table: 1, Window: 7 * 24 * time.Hour, Clustering: []record.Component{{Type: types.TimeUUID}}}
	random := rand.New(rand.NewPCG(1, 7))
	data := make([]byte, 256)
	write := func(rows int) (last int64) {
		for range rows / 100 {
			group := make([][2][]byte, 100)
			last = time.Now().UnixMicro()
			for i := range group {
				pk := fmt.Appendf(nil, "device/%07d", random.IntN(1000))
				var id [16]byte
				for j := range id {
					id[j] = byte(random.Uint32())
				}
				at := uint64(last)*10 + 122192928000000000
				copy(id[:], []byte{byte(at >> 24), byte(at >> 16), byte(at >> 8), byte(at), byte(at >> 40), byte(at >> 32), byte(at>>56)&0xf | 0x10, byte(at >> 48), 0x80})
				suffix, err := shape.AppendSuffix(nil, id[:])
				if err != nil {
					b.Fatal(err)
				}
				key, err := shape.AppendRowKey(nil, token.Of(pk), pk, suffix)
				if err != nil {
					b.Fatal(err)
				}
				for j := range data {
					data[j] = byte(random.Uint32())
				}
				live := record.Liveness{Timestamp: last - age.Microseconds()}
				row := record.Row{Liveness: live, Cells: []record.Cell{record.PlaceCell(nil, last, live), {Column: 4, Timestamp: live.Timestamp, Value: data}}}
				group[i] = [2][]byte{key, row.Append(nil)}
			}
			slices.SortFunc(group, func(x, y [2][]byte) int { return bytes.Compare(x[0], y[0]) })
			item := &markGroupItem{group: group, done: make(chan error, 1)}
			if err := e.Submit(0, item); err != nil {
				b.Fatal(err)
			}
			if err := <-item.done; err != nil {
				b.Fatal(err)
			}
		}
		return last
	}
	mark := write(300_000)
	found, looked := 0, 0
	b.ResetTimer()
	for found < b.N {
		b.StopTimer()
		to := write(5000)
		b.StartTimer()
		rows, n := changesSince(b, e, &shape, mark, to, 10_000)
		found, looked, mark = found+len(rows), looked+n, to
	}
	b.ReportMetric(float64(looked)/float64(found), "looked/row")
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(found), "ns/row")
}

// TestWalksEndAtNoNameOfOthers: readers are told where a walk has ended, and may have the right to
// a prefix alone.
func TestWalksEndAtNoNameOfOthers(t *testing.T) {
	e := mustOpen(t, testConfig(), vfs.NewMem())
	for i := range 300 {
		put(t, e, rowKey(t, &plainShape, fmt.Append(nil, []string{"mine/", "secret/", "secret/"}[i%3], i%60), i), liveRow(5))
	}
	for most := 1; most < 9; most++ {
		came := 0
		q := ChangesRequest{
			Shape: &plainShape, Ranges: token.AllRanges(), Prefix: []byte("mine/"), To: 9, MaxRows: 100, MaxBytes: 1 << 20, MaxLooked: most,
			HasHeads: func(token.RangeID) bool { return false }, Take: func(_, _ []byte, _ int64) { came++ },
		}
		for more := true; more; {
			a, err := e.Changes(t.Context(), &q)
			if _, bad := record.ParseKey(a.Last); err != nil || a.More && (bad != nil || bytes.Contains(a.Last, []byte("secret")) || bytes.Compare(a.Last, q.From) <= 0) {
				t.Fatalf("from %q to %q: %v", q.From, a.Last, err)
			}
			more, q.From = a.More, a.Last
		}
		if came != 100 {
			t.Errorf("%d at a time: %d rows of 100 came", most, came)
		}
	}
}
