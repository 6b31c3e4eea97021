package storage

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

const scatteredEvents, scatteredStreams = 6000, 1500

func scatteredKey(n int) []byte {
	stream := fmt.Append(nil, "stream-", n%scatteredStreams)
	key, _ := searchedShape.AppendRowKey(nil, token.Of(stream), stream, searchedSuffix(n))
	return key
}

// withScatteredRows runs a test on several evicted generations, in which no row is its key's neighbor.
// calls counts the reads of logs.
func withScatteredRows(t *testing.T, test func(t *testing.T, e *Engine, calls *atomic.Int64)) {
	newRunsConfig = func(_ int64, cores int) runs.Config {
		cfg := runs.NewConfig(8<<20, cores)
		cfg.EarlyBytes, cfg.Buffer, cfg.SealFanIn, cfg.AheadAfter = 0, 256<<10, 100, 20
		return cfg
	}
	t.Cleanup(func() { newRunsConfig = runs.NewConfig })
	liveHeap() // Pebble's pools must let go of what belongs to an earlier test's virtual time
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		fs := newFaultyFS(vfs.NewMem(), func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileReadAt && isLog(op.Path) {
				calls.Add(1)
			}
			return nil
		})
		env := testEnv(fs)
		env.Simulated = false // a simulated store has sizes of its own
		e, err := Open(testConfig(), env)
		succeed(t, err)
		defer e.Close()
		succeed(t, e.Format.KeepSynopses([]uint32{searchedShape.Table}))
		succeed(t, e.Format.LogRows())
		fs.armed.Store(true)
		writeScattered(t, e, 0, scatteredEvents, 1)
		writeScattered(t, e, 1000, 2000, 2) // these rows lie in two generations
		test(t, e, &calls)
	})
}

func writeScattered(t *testing.T, e *Engine, from, to int, at int64) {
	for ; from < to; from += 200 {
		stage(t, e, func(b *Batch) {
			for n := from; n < from+200; n++ {
				data := fmt.Appendf(nil, "event %d of %d %s", n, at, strings.Repeat("x", 100+n%50))
				row := record.Row{Liveness: record.Live(at, 0, 0), Cells: []record.Cell{{Column: runs.DataColumn, Timestamp: at, Value: data}}}
				b.Merge(scatteredKey(n), row.Append(nil))
			}
		})
		synctest.Wait()
	}
}

// gaugedFinder makes a search read ahead.
type gaugedFinder struct{ *rowFinder }

func (f gaugedFinder) Fullness(work int) float64 { return float64(work) / float64(f.limit) }

// searchInRounds returns what a search finds, and how often it has read the logs.
func searchInRounds(t *testing.T, e *Engine, calls *atomic.Int64, q SearchRequest, finder rowFinder, ahead bool) ([]string, int64) {
	var visitor SearchVisitor = &finder
	if ahead {
		visitor = gaugedFinder{&finder}
	}
	calls.Store(0)
	for {
		result, err := e.Search(t.Context(), &q, visitor)
		succeed(t, err)
		if q.From = result.End; q.From == nil {
			return finder.found, calls.Load()
		}
	}
}

func TestReadingAheadChangesOnlyTheCost(t *testing.T) {
	withScatteredRows(t, func(t *testing.T, e *Engine, calls *atomic.Int64) {
		found, alone := searchInRounds(t, e, calls, searchForAll(), rowFinder{limit: 2000}, false)
		_, together := searchInRounds(t, e, calls, searchForAll(), rowFinder{limit: 2000}, true)
		if len(found) != scatteredEvents || together > alone/8 {
			t.Errorf("%d events are found with %d calls, and with %d without reading ahead", len(found), together, alone)
		}
		for seed := range uint64(40) {
			rng := rand.New(rand.NewPCG(seed, 3))
			q := drawSearch(rng)
			if rng.IntN(2) == 0 {
				q.Ranges = token.Set{}
				for range token.Ranges / 2 {
					q.Ranges.Add(token.RangeID(rng.IntN(token.Ranges)))
				}
			}
			if rng.IntN(3) == 0 {
				q.Until = scatteredKey(rng.IntN(scatteredEvents))
			}
			finder := rowFinder{words: q.WordSet, limit: 100 + rng.IntN(5000)}
			want, _ := searchInRounds(t, e, calls, q, finder, false)
			if got, _ := searchInRounds(t, e, calls, q, finder, true); !slices.Equal(got, want) {
				t.Fatalf("seed %d: %d events, and %d without reading ahead", seed, len(got), len(want))
			}
		}
	})
}

func TestManyWindowsCloseNoBuffer(t *testing.T) {
	withScatteredRows(t, func(t *testing.T, e *Engine, _ *atomic.Int64) {
		const windows, rows = 400, 2000
		stream := []byte("backfill")
		keyOf := func(n int) []byte {
			key, _ := searchedShape.AppendRowKey(nil, token.Of(stream), stream, searchedSuffix(n%windows*int(time.Hour/time.Second)+n/windows))
			return key
		}
		row := record.Row{Liveness: record.Live(1, 0, 0)}
		before := e.rows.Metrics().Flush.Count
		for from := 0; from < rows; from += 25 {
			stage(t, e, func(b *Batch) {
				for n := from; n < from+25; n++ {
					b.Merge(keyOf(n), row.Append(nil))
				}
			})
			synctest.Wait()
		}
		if flushes := e.rows.Metrics().Flush.Count - before; flushes > 3 {
			t.Errorf("%d small rows have cost %d flushes", rows, flushes)
		}
		stored := contents(t, e)
		for n := range rows {
			if stored[string(keyOf(n))] == nil {
				t.Fatalf("row %d is missing", n)
			}
		}
	})
}
