package replica

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/replica/order"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/storage"
)

// attempt returns the entries of an attempt at a batch: events in some streams, from a number on. Attempts
// differ only in their ingest time.
func attempt(streams, from, events int, timestamp, place int64) (entries [][]byte) {
	for i := from; i < from+events; i++ {
		e := kit.Event{Stream: fmt.Sprint("app/", i%streams), Number: i / streams % 80_000, Timestamp: timestamp}
		e.Data = fmt.Sprintf(`{"line":"GET /orders/%d took %d ms for user %x"}`, i*7919, i%97, uint64(i)*0x9e3779b97f4a7c15)
		key, fragment, _, _ := record.NextEntry(e.Entry())
		placed, _ := record.AppendPlaced(nil, fragment, place)
		entries = append(entries, record.AppendEntry(nil, key, placed))
	}
	slices.SortFunc(entries, func(x, y []byte) int { return bytes.Compare(x[1:], y[1:]) }) // after the key's length
	return entries
}

func suspectsOf(entries [][]byte) (suspects []order.Suspect) {
	for _, entry := range entries {
		key, fragment, _, _ := record.NextEntry(entry)
		suspects = append(suspects, order.Suspect{Key: key, Fragment: fragment, Doubt: order.MayBeDeleted})
	}
	return suspects
}

// countingStore counts the reads that a check begins.
type countingStore struct {
	suspectStore
	reads int
}

func (s *countingStore) Cursor(lower, upper []byte) (*storage.Cursor, error) {
	s.reads++
	return s.suspectStore.Cursor(lower, upper)
}

func (s *countingStore) Slice(ctx context.Context, q *wire.ReadRequest) wire.ReadAnswer {
	s.reads++
	return s.suspectStore.Slice(ctx, q)
}

func TestRepeatedBatchIsCheckedByTwoReads(t *testing.T) {
	const events = 2000
	for _, streams := range []int{1, 10, events} {
		t.Run(fmt.Sprint(streams, " streams"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, timestamp := forEvents(t, 2), nowMicros()
				var entries [][]byte
				for i := range 3 {
					entries = attempt(streams, 0, events, timestamp, nowMicros())
					if v := f.send(packed(appended(entries...))); v != (wire.Verdict{}) {
						t.Fatalf("attempt %d: %s, and %d bytes that name rows", i, v.Code, len(v.Newer))
					}
					time.Sleep(time.Duration(i)*time.Minute + time.Millisecond) // the last one meets sealed rows
				}

				// Only what others have written since is named: a tie, and a tombstone.
				tie := kit.Event{Stream: "app/0", Timestamp: timestamp, Data: "~ wins a tie"}
				deleted := kit.Event{Stream: fmt.Sprint("app/", streams-1), Number: (events - 1) / streams, Timestamp: timestamp + 1}
				f.mustApply(t, group(tie.Entry(), deleted.Deletion()))
				store := &countingStore{suspectStore: suspectStore{f.Replica, 1}}
				newer, err := order.Check(t.Context(), suspectsOf(entries), store, nil)
				want := map[wire.RowID]hlc.Timestamp{
					wire.RowIDOf(tie.Key()): hlc.Timestamp(timestamp), wire.RowIDOf(deleted.Key()): hlc.Timestamp(timestamp + 1),
				}
				if got := maps.Collect(newer.All()); err != nil || !maps.Equal(got, want) {
					t.Errorf("the check names %v, want %v: %v", got, want, err)
				}
				if store.reads > 2 {
					t.Errorf("%d events took %d reads", events, store.reads)
				}
			})
		})
	}
}

func TestCheckThatIsLateNamesNothing(t *testing.T) {
	f, entries := start(t, 1, nil), attempt(1, 0, blockRows, 10, 10)
	f.mustApply(t, group(entries...))
	late := &apply{r: f.Replica, view: f.View(), group: group(entries...), deadline: time.Now().Add(-time.Second)}
	if v := late.checkSuspects(suspectsOf(entries)); v.Code != wire.Failed || v.Newer != "" {
		t.Errorf("after the deadline: %+v", v)
	}
}

// TestWritesContinueInDamagedData: a sole replica would otherwise refuse each retry until its gap is closed.
func TestWritesContinueInDamagedData(t *testing.T) {
	f := start(t, 1, nil)
	f.mustApply(t, group(kit.Rows.Entry("bad", 1, 30, "v")))
	f.addGap(t, gap(storage.Dropped, rowsLeaf("bad")))
	for _, c := range []struct {
		name  string
		entry []byte
		want  hlc.Timestamp
	}{
		{"an older write", kit.Rows.Entry("bad", 1, 10, "v"), 30},
		{"an older delete", deletion(kit.Rows.ID, "bad"), 30},
		{"a first attempt", kit.Rows.Entry("bad", 2, 40, "v"), 0},
		{"its retry, which clients know by their own timestamp", kit.Rows.Entry("bad", 2, 40, "v"), 40},
	} {
		if got := f.newerThan(t, c.entry); got != c.want {
			t.Errorf("%s: the acknowledgement names %d, want %d", c.name, got, c.want)
		}
	}
}

// corruptOnce is a store whose first cursor meets damage.
type corruptOnce struct {
	suspectStore
	noted [][]byte
}

func (s *corruptOnce) Cursor(lower, upper []byte) (*storage.Cursor, error) {
	if s.noted == nil {
		return nil, storage.ErrCorrupt
	}
	return s.suspectStore.Cursor(lower, upper)
}

func (s *corruptOnce) NoteDamage(key []byte, _ error) { s.noted = append(s.noted, key) }

func TestCheckReportsDamageAndReadsOn(t *testing.T) {
	f, entries := start(t, 1, nil), attempt(1, 0, 3, 10, 10)
	f.mustApply(t, group(entries...))
	suspects := suspectsOf(entries)
	for i := range suspects {
		suspects[i].Bound = 99
	}
	store := &corruptOnce{suspectStore: suspectStore{f.Replica, 1}}
	newer, err := order.Check(t.Context(), suspects, store, nil)
	want := map[wire.RowID]hlc.Timestamp{wire.RowIDOf(suspects[0].Key): 99}
	if got := maps.Collect(newer.All()); err != nil || !maps.Equal(got, want) || len(store.noted) != 1 {
		t.Errorf("the check names %v, want %v, and has reported %d keys: %v", got, want, len(store.noted), err)
	}
}

// TestDeleteOfALongPartition: after a start, the bound of a repeated delete includes its first attempt.
func TestDeleteOfALongPartition(t *testing.T) {
	const rows = 100
	for name, c := range map[string]struct {
		row     func(number int, timestamp int64) []byte
		deleted []byte
	}{
		"events": {
			func(n int, at int64) []byte {
				return kit.Event{Stream: "p", Number: n, Timestamp: at, Data: "1"}.Entry()
			},
			kit.Event{Stream: "p", Timestamp: 20}.StreamDeletion(),
		},
		"rows": {func(n int, at int64) []byte { return kit.Rows.Entry("p", n, at, "v") }, deletion(kit.Rows.ID, "p")},
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t, 1, func(c *Config, _ *storage.Config) { c.MaxLooked = rows / 10 })
			for n := range rows {
				f.mustApply(t, group(c.row(n, 10)))
			}
			f.mustApply(t, group(c.deleted))
			err := f.engine.Between(t.Context(), 0, func() error {
				f.committers[0].bounds.NoteUnseen(1000)
				return nil
			})
			if got := f.newerThan(t, c.deleted); err != nil || got != 0 {
				t.Errorf("the repeated delete is superseded by %d: %v", got, err)
			}
			f.mustApply(t, group(c.row(rows/2, 30)))
			if got := f.newerThan(t, c.deleted); got != 30 {
				t.Errorf("the acknowledgement names %d, want 30", got)
			}
		})
	}
}

// BenchmarkRepeatedBatch applies each batch twice, and reports the time of both attempts on one replica. The
// coordinator's work, which is the same for both, is left out.
func BenchmarkRepeatedBatch(b *testing.B) {
	const events = 4000
	for _, streams := range []int{1, events} {
		b.Run(fmt.Sprint("streams=", streams), func(b *testing.B) {
			f := start(b, 1, func(_ *Config, c *storage.Config) { c.Memory = 1 << 30 })
			var took [2]time.Duration
			for i := range b.N {
				for n := range took {
					timestamp := int64(1e15) + int64(i)
					g := packed(group(attempt(streams, i*events, events, timestamp, timestamp+int64(n))...))
					g.Place, g.Ordered = 1e15, true
					began := time.Now()
					if v := f.apply(b, g); v != (wire.Verdict{}) {
						b.Fatalf("%+v", v)
					}
					took[n] += time.Since(began)
				}
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(took[0])/float64(b.N*events), "first-ns/event")
			b.ReportMetric(float64(took[1])/float64(b.N*events), "repeated-ns/event")
		})
	}
}
