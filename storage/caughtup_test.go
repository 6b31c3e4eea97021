package storage

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// streamKey is the key of a row of hourlyShape.
func streamKey(tb testing.TB, stream string, number int) []byte {
	tb.Helper()
	at := fmt.Appendf(nil, "\x00\x00\x00\x00%c%c%c%c", number%3, 0, number/128%128, number%128) // in three windows
	suffix, err := hourlyShape.AppendSuffix(nil, at)
	succeed(tb, err)
	key, err := hourlyShape.AppendRowKey(nil, token.Of([]byte(stream)), []byte(stream), suffix)
	succeed(tb, err)
	return key
}

// readSlice reads all pages of a slice of hourlyShape.
func readSlice(t *testing.T, e *Engine, q ChangesRequest) (rows []string, looked int) {
	t.Helper()
	q.Shape, q.MaxBytes = &hourlyShape, 1<<20
	q.HasHeads = func(token.RangeID) bool { return false }
	q.Take = func(key, _ []byte, place int64) { rows = append(rows, fmt.Sprintf("%x at %d", key, place)) }
	for more := true; more; {
		a, err := e.Changes(t.Context(), &q)
		succeed(t, err)
		more, q.From, looked = a.More, a.Last, looked+a.Looked
	}
	return rows, looked
}

func TestCaughtUpTailLooksOnlyAtNewRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := mustOpen(t, testConfig(), vfs.NewMem())
		defer e.Close()
		logRows(t, e)
		now := time.Now().UnixMicro()
		stage(t, e, func(b *Batch) {
			for n := range 300 {
				b.Merge(streamKey(t, fmt.Sprint("logs/", n), n), liveRow(now+1))
			}
		})
		q := ChangesRequest{Ranges: token.AllRanges(), Prefix: []byte("orders/"), Appended: true, MaxRows: 100, MaxLooked: 1000}
		q.After, q.To = now, now+1
		if _, looked := readSlice(t, e, q); looked < 300 {
			t.Fatalf("the first poll has looked at %d rows, so the others show nothing", looked)
		}
		for n := range 5 {
			q.After, q.To = q.To, q.To+1
			put(t, e, streamKey(t, "orders/1", n), liveRow(q.To))
			if rows, looked := readSlice(t, e, q); len(rows) != 1 || looked != 1 {
				t.Errorf("poll %d has looked at %d rows, and found %v", n, looked, rows)
			}
		}
	})
}

// TestTailsSkipNoRow reads each slice twice: as a tail does, and by a walk that skips nothing. Timestamps
// precede places, as those of clients do, so a tombstone from before a slice may delete a row of the slice.
func TestTailsSkipNoRow(t *testing.T) {
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 2))
			client := rand.New(rand.NewPCG(seed, 3))
			e := mustOpen(t, testConfig(), vfs.NewMem())
			defer e.Close()
			logRows(t, e)
			stream := func() string { return fmt.Sprint("s", random.IntN(30)) }
			now, saved := time.Now().UnixMicro(), 0
			for step := range 400 {
				now += 10
				stage(t, e, func(b *Batch) {
					for range 1 + random.IntN(6) {
						key := streamKey(t, stream(), random.IntN(40))
						place := now - random.Int64N(30)
						live := record.Liveness{Timestamp: place - client.Int64N(2)*client.Int64N(2000)}
						row := record.Row{Liveness: live, Cells: []record.Cell{record.PlaceCell(nil, place, live)}}
						if client.IntN(4) == 0 {
							row = record.Row{Deletion: record.Deletion{Timestamp: live.Timestamp, Seconds: 1}}
						}
						b.Merge(key, row.Append(nil))
					}
				})
				switch random.IntN(60) {
				case 0:
					time.Sleep(time.Minute) // the rows are sealed
				case 1:
					stage(t, e, func(b *Batch) { b.DeleteTable(hourlyShape.Table) })
				}
				q := ChangesRequest{After: now - random.Int64N(200), To: now - random.Int64N(20), MaxRows: 1 + random.IntN(9), MaxLooked: 5 + random.IntN(50)}
				q.Ranges = token.Between(token.RangeID(random.IntN(300)), token.Ranges-1)
				switch random.IntN(3) {
				case 0:
					q.Prefix = []byte("s1")
				case 1:
					q.Partition = []byte(stream())
				}
				want, walked := readSlice(t, e, q)
				q.Appended = true
				got, looked := readSlice(t, e, q)
				if !slices.Equal(got, want) {
					t.Fatalf("seed %d, step %d:\ngot  %v\nwant %v", seed, step, got, want)
				}
				if looked < walked/2 {
					saved++
				}
			}
			if saved < 100 {
				t.Errorf("seed %d: only %d reads were spared work", seed, saved)
			}
		})
	}
}

// TestTailSeesReceivedPacks: their rows pass no committer.
func TestTailSeesReceivedPacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, e := mustOpen(t, testConfig(), vfs.NewMem()), mustOpen(t, testConfig(), vfs.NewMem())
		defer source.Close()
		defer e.Close()
		setFormat(t, source, formatExtended)
		setFormat(t, e, formatExtended)
		now := time.Now().UnixMicro()
		q := ChangesRequest{Ranges: token.AllRanges(), After: now, To: now + 1, Appended: true, MaxRows: 1000, MaxLooked: 1000}
		readSlice(t, e, q)
		stage(t, source, func(b *Batch) {
			for n := range 100 {
				b.Merge(streamKey(t, "orders", n), liveRow(now+1))
			}
		})
		awaitIdle(t, source)
		page, err := source.Sealed.ReadPacks(source.Sealed.Offer(time.Minute)[0], nil, 1<<20, func(record.Leaf) bool { return true })
		succeed(t, err)
		r, err := e.Sealed.Receive()
		succeed(t, err)
		for _, pack := range page.Packs {
			_, err := r.Add(pack, func(_, _, _ []byte) error { return nil })
			succeed(t, err)
		}
		succeed(t, r.Prepare())
		succeed(t, r.Install())
		succeed(t, r.Close())
		if rows, _ := readSlice(t, e, q); len(rows) != 100 {
			t.Errorf("the tail has found %d of 100 rows", len(rows))
		}
	})
}
