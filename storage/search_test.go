package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/internal/format/words"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

var searchedShape = record.Shape{Table: 9, Window: time.Hour, Clustering: []record.Component{{Type: types.TimeUUID}}}

// searchedEvents are written a second apart, so they lie in two windows. Half of them are in one stream.
const searchedEvents = 6000

func searchedStream(n int) string { return fmt.Sprint("stream-", n%2*(n%23)) }

func searchedSuffix(n int) []byte {
	id := event.FirstID(time.Unix(modelEpoch/3600*3600+int64(n), 0))
	suffix, _ := searchedShape.AppendSuffix(nil, id[:])
	return suffix
}

func searchedKey(n int) []byte {
	stream := []byte(searchedStream(n))
	key, _ := searchedShape.AppendRowKey(nil, token.Of(stream), stream, searchedSuffix(n))
	return key
}

func writeSearched(t *testing.T, e *Engine, from, to int, at int64) {
	for ; from < to; from += 250 {
		stage(t, e, func(b *Batch) {
			for n := from; n < min(from+250, to); n++ {
				data := fmt.Appendf(nil, "event %d of %d", n, at)
				if n%7 == 0 && at != 2 { // the second version of an event lacks the word
					data = append(append(data, " needle "...), sealedText(n)...)
				}
				row := record.Row{Liveness: record.Live(at, 0, 0), Cells: []record.Cell{{Column: runs.DataColumn, Timestamp: at, Value: data}}}
				b.Merge(searchedKey(n), row.Append(nil))
			}
		})
		synctest.Wait()
	}
}

func fillSearched(t *testing.T, fs FS) *Engine {
	e := mustOpen(t, testConfig(), fs)
	succeed(t, e.Format.KeepSynopses([]uint32{searchedShape.Table}))
	writeSearched(t, e, 0, searchedEvents, 1)
	awaitIdle(t, e)
	return e
}

func searchForAll() SearchRequest {
	return SearchRequest{Shape: &searchedShape, Ranges: token.AllRanges(), Span: record.Span{Start: searchedSuffix(0), End: searchedSuffix(2 * searchedEvents)}}
}

// rowFinder collects the data of visible events.
type rowFinder struct {
	words    *words.Set
	unwanted string
	limit    int // of work
	found    []string
}

func (f *rowFinder) Wants(stream []byte) bool { return string(stream) != f.unwanted }

func (f *rowFinder) Full(work int) bool { return work >= f.limit }

func (f *rowFinder) Row(_, fragment []byte, shadow int64) error {
	var row record.Row
	if err := record.DecodeRow(fragment, &row); err != nil || !row.Visible(shadow, 0) {
		return err
	}
	if data := row.Value(runs.DataColumn, types.Text); f.words == nil || f.words.MayOccurIn(data) {
		f.found = append(f.found, string(data))
	}
	return nil
}

// columnFinder is a rowFinder that takes batches too.
type columnFinder struct {
	rowFinder
	onlyRows bool
	batched  int
	onBatch  func()
}

func (f *columnFinder) Plan() columns.Plan {
	return columns.Plan{OnlyRows: f.onlyRows, AllStreams: f.unwanted == "", RecentFrom: math.MaxInt64}
}

func (f *columnFinder) Batch(b columns.Batch) (int, error) {
	if f.onBatch != nil {
		f.onBatch()
	}
	data, err := b.Data()
	if err != nil {
		return 0, err
	}
	for _, row := range b.Rows() {
		f.found = append(f.found, string(data[row]))
	}
	f.batched += len(b.Rows())
	return 1, nil
}

func drawSearch(rng *rand.Rand) SearchRequest {
	q := searchForAll()
	q.Backward = rng.IntN(2) == 0
	switch rng.IntN(5) {
	case 0:
		q.Partitions = []string{searchedStream(0), searchedStream(1), "absent"}
	case 1:
		q.Ranges = token.Set{}
		for range token.Ranges / 8 {
			q.Ranges.Add(token.Of([]byte(searchedStream(rng.IntN(8)))).Range() + token.RangeID(rng.IntN(2)))
		}
	}
	if from := rng.IntN(searchedEvents); rng.IntN(3) == 0 {
		q.Span = record.Span{Start: searchedSuffix(from), End: searchedSuffix(from + 1 + rng.IntN(2000))}
	}
	if rng.IntN(2) == 0 {
		q.WordSet = words.New([][]words.Word{{{Text: []byte([]string{"needle", "4242", "event"}[rng.IntN(3)])}}})
	}
	return q
}

// compareRounds requires that each round by columns finds what a walk and a follower find up to its end.
func compareRounds(t *testing.T, e *Engine, rng *rand.Rand, q SearchRequest) (batched int) {
	template := rowFinder{words: q.WordSet, unwanted: []string{"", "", searchedStream(0), searchedStream(1)}[rng.IntN(4)], limit: math.MaxInt}
	onlyRows, limit := rng.IntN(3) == 0, []int{60, 500, 20_000}[rng.IntN(3)]
	for {
		leader, follower, walker := columnFinder{rowFinder: template, onlyRows: onlyRows}, columnFinder{rowFinder: template}, template
		leader.limit = limit
		round, err := e.Search(t.Context(), &q, &leader)
		succeed(t, err)
		if round.End != nil && bytes.Equal(round.End, q.From) {
			t.Fatalf("a round has not advanced from %x", q.From)
		}
		same := q
		same.Until = round.End
		followed, err := e.Search(t.Context(), &same, &follower)
		succeed(t, err)
		filtered := template
		_, err = e.Search(t.Context(), &same, &filtered)
		succeed(t, err)
		same.WordSet = nil
		walked, err := e.Search(t.Context(), &same, &walker)
		succeed(t, err)
		if q.WordSet == nil && (round.Examined != walked.Examined || followed.Examined != walked.Examined) {
			t.Fatalf("the leader has examined %d rows, the follower %d, and the walk %d", round.Examined, followed.Examined, walked.Examined)
		}
		if onlyRows && !slices.Equal(leader.found, walker.found) || !sameSet(leader.found, walker.found) || !sameSet(follower.found, walker.found) {
			t.Fatalf("from %x to %x the leader has found %d events, the follower %d, and the walk %d", q.From, round.End, len(leader.found), len(follower.found), len(walker.found))
		}
		if !slices.Equal(filtered.found, walker.found) {
			t.Fatalf("a walk with the words has found %d events, want %d", len(filtered.found), len(walker.found))
		}
		batched += leader.batched
		if q.From = round.End; q.From == nil {
			return batched
		}
	}
}

func sameSet(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

func TestRoundsByColumnsEqualWalks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := fillSearched(t, vfs.NewMem())
		defer e.Close()
		writeSearched(t, e, 1000, 1700, 2) // the search walks among these
		deleted := record.Head{Deletion: record.Deletion{Timestamp: 1, Seconds: 1}}
		stream := []byte(searchedStream(3))
		put(t, e, searchedShape.AppendHeadKey(nil, token.Of(stream), stream), deleted.Append(nil))
		awaitIdle(t, e)
		writeSearched(t, e, 2000, 2300, 2)
		awaitIdle(t, e)
		writeSearched(t, e, searchedEvents-20, searchedEvents+50, 3)

		searches, batched := 120, 0
		if testing.Short() {
			searches = 24
		}
		for seed := range uint64(searches) {
			rng := rand.New(rand.NewPCG(seed, 1))
			batched += compareRounds(t, e, rng, drawSearch(rng))
		}
		if batched == 0 {
			t.Error("no event was in a batch")
		}
	})
}

func TestRoundsByColumnsEndOnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := fillSearched(t, vfs.NewMem())
		defer e.Close()
		q := searchForAll()
		q.Partitions = []string{searchedStream(0)} // one leaf

		finder := columnFinder{rowFinder: rowFinder{limit: 1}}
		if round, err := e.Search(t.Context(), &q, &finder); err != nil || round.End == nil || finder.batched == 0 || finder.batched > 400 {
			t.Errorf("a round without room has taken %d events up to %x (%v)", finder.batched, round.End, err)
		}

		// The matches of a step are not lost because the work of finding them has filled the round.
		q.WordSet = words.New([][]words.Word{{{Text: []byte("needle")}}})
		finder = columnFinder{rowFinder: rowFinder{limit: 150}, onlyRows: true}
		if round, err := e.Search(t.Context(), &q, &finder); err != nil || round.End == nil || len(finder.found) < 20 {
			t.Errorf("a round has found %d events up to %x (%v)", len(finder.found), round.End, err)
		}

		ctx, cancel := context.WithCancel(t.Context())
		q, finder = searchForAll(), columnFinder{rowFinder: rowFinder{limit: math.MaxInt}, onBatch: cancel}
		if _, err := e.Search(ctx, &q, &finder); !errors.Is(err, context.Canceled) || finder.batched > searchedEvents/2 {
			t.Errorf("a canceled search has taken %d events (%v)", finder.batched, err)
		}
	})
}

func TestSearchByColumnsReportsDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		succeed(t, fillSearched(t, fs).Close())
		const damaged = 7 * 301
		rot(t, fs, sealedText(damaged)[50:70])
		e := mustOpen(t, testConfig(), fs)
		defer e.Close()
		for _, onlyRows := range []bool{false, true} {
			q := searchForAll()
			q.WordSet = words.New([][]words.Word{{{Text: []byte("needle")}}})
			_, err := e.Search(t.Context(), &q, &columnFinder{rowFinder: rowFinder{limit: math.MaxInt}, onlyRows: onlyRows})
			corrupt, ok := errors.AsType[*CorruptError](err)
			if want := token.Of([]byte(searchedStream(damaged))); !ok || SearchFailedAt(err) != want || !strings.Contains(string(corrupt.At), searchedStream(damaged)) {
				t.Errorf("the search has failed at %d with %v, want damage at %d", SearchFailedAt(err), err, want)
			}
		}
	})
}
