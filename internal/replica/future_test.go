package replica

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/replica/order"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

const farAhead = 12 * time.Hour

// startAhead starts a replica whose clock is ahead by some time. It needs a synctest bubble.
func startAhead(t *testing.T, fs vfs.FS, committers int, level schema.FeatureLevel, ahead time.Duration) *fixture {
	store := kit.Store()
	store.Committers = committers
	f := &fixture{engine: kit.Open(t, fs, store), first: kit.Cluster(t, kit.Members(1), 1, kit.Rows, kit.Days)}
	view := *f.first.View()
	view.Features = level
	var err error
	f.Replica, err = New(DefaultConfig(), Env{
		Engine: f.engine, Self: self, View: func() *schema.View { return &view },
		Clock:   hlc.New(func() time.Time { return time.Now().Add(ahead) }, 0, 5*time.Second),
		CatchUp: func(context.Context, ring.NodeID, uint64) error { return errors.New("not expected") },
		Logger:  kit.Logger(), Registerer: prometheus.NewRegistry(),
	})
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Minute)
	return f
}

// survey runs the watch until it is idle, and calls between after each step.
func (f *fixture) survey(t *testing.T, between func()) {
	t.Helper()
	time.Sleep(time.Minute)
	for idle := false; !idle; {
		var err error
		if idle, err = f.Future.Step(t.Context()); err != nil {
			t.Fatal(err)
		}
		between()
	}
	time.Sleep(2 * time.Second)
}

// checkedOfOthers writes a block, and rows of thousands of partitions. It returns how many were read back.
func (f *fixture) checkedOfOthers(t *testing.T) int {
	t.Helper()
	time.Sleep(time.Second)
	before := testutil.ToFloat64(f.metrics.checkedRows)
	entries := kit.Event{Stream: fmt.Sprint("other", nowMicros()), Timestamp: nowMicros(), Data: "1"}.Entries(blockRows)
	f.mustApply(t, packed(appended(entries...)))
	for i := range 4 * token.Ranges {
		time.Sleep(time.Microsecond)
		f.mustApply(t, appended(kit.Rows.Entry(fmt.Sprint("other", i), 1, nowMicros(), "v")))
	}
	return int(testutil.ToFloat64(f.metrics.checkedRows) - before)
}

// futureWrites make the entries of the partition p with a timestamp. The first of each supersedes the second.
var futureWrites = map[string]func(future, now int64) (held [][]byte, later []byte){
	"a row": func(future, now int64) ([][]byte, []byte) {
		return [][]byte{kit.Rows.Entry("p", 1, future, "v")}, kit.Rows.Entry("p", 1, now, "w")
	},
	"a tombstone": func(future, now int64) ([][]byte, []byte) {
		head := record.Head{Deletion: record.Deletion{Timestamp: future, Seconds: 1}}
		return [][]byte{kit.Days.HeadEntry("p", head)}, kit.Days.Entry("p", 1, now, "w")
	},
	"more events than slots": func(future, now int64) ([][]byte, []byte) {
		return kit.Event{Stream: "p", Timestamp: future, Data: "1"}.Entries(order.Slots + 1), kit.Event{Stream: "p", Timestamp: now}.StreamDeletion()
	},
}

func TestFutureTimestampSlowsNoOtherPartition(t *testing.T) {
	for name, write := range futureWrites {
		for _, ownClock := range []time.Duration{0, farAhead} {
			t.Run(fmt.Sprintf("%s, with a clock %s ahead", name, ownClock), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					fs := vfs.NewMem()
					f := startAhead(t, fs, 4, schema.FeatureRelease09, ownClock)
					defer func() { f.stop(t) }()
					restart := func(committers int) {
						f.stop(t)
						f = startAhead(t, fs, committers, schema.FeatureRelease09, 0)
					}
					future := time.Now().Add(farAhead).UnixMicro()
					held, later := write(future, nowMicros())
					f.mustApply(t, packed(group(held...)))
					check := func(when string) {
						t.Helper()
						if n := f.checkedOfOthers(t); n > 0 {
							t.Errorf("%s, %d rows of other partitions are read back", when, n)
						}
						if got := f.newerThan(t, later); got != hlc.Timestamp(future) {
							t.Errorf("%s, the acknowledgement names %d, want %d", when, got, future)
						}
					}
					if ownClock > 0 { // only a survey can find the partition
						restart(2)
						f.survey(t, func() {})
					}
					check("at first")
					restart(3)
					check("after a restart")
					f.survey(t, func() {})
					check("after a survey")
					if found := f.Future.Findings(); found.Partitions != 1 || found.Newest != hlc.Timestamp(future) || string(found.Named[0].Partition) != "p" {
						t.Errorf("the survey has found %+v", found)
					}

					time.Sleep(farAhead)
					f.survey(t, func() {})
					restart(2)
					check("after that time")
					for _, c := range f.committers {
						if _, partitions := c.bounds.Outlook(); partitions > 0 {
							t.Error("after that time, the partition still has a bound of its own")
						}
					}
				})
			})
		}
	}
}

// Release 0.8 knows only the committers' bounds, and its directories have nothing else.
func TestBoundsSurviveARollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		f := startAhead(t, fs, 2, schema.FeatureRelease09-1, 0)
		future := time.Now().Add(farAhead).UnixMicro()
		f.mustApply(t, group(kit.Rows.Entry("p", 1, future, "v")))
		f.survey(t, func() {})
		err := f.engine.Rewrite(t.Context(), 0, func(b *storage.Batch) error {
			b.DeleteRange([]byte("\x00\x00\x00\x00future/"), []byte("\x00\x00\x00\x00future0"))
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		f.stop(t)

		f = startAhead(t, fs, 2, schema.FeatureRelease09, 0)
		defer f.stop(t)
		for _, when := range []string{"before", "after"} {
			if got := f.newerThan(t, entry("p", 1)); got != hlc.Timestamp(future) {
				t.Errorf("%s a survey, the acknowledgement names %d, want %d", when, got, future)
			}
			f.survey(t, func() {})
		}
		if n := f.checkedOfOthers(t); n > 0 {
			t.Errorf("%d rows of other partitions are read back", n)
		}
	})
}

func TestSurveyKeepsWhatIsWrittenMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		f := startAhead(t, fs, 2, schema.FeatureRelease09, farAhead)
		f.mustApply(t, group(kit.Rows.Entry("p", 1, time.Now().Add(farAhead).UnixMicro(), "v"), dayEntry("p", 1)))
		f.stop(t)

		f = startAhead(t, fs, 2, schema.FeatureRelease09, 0)
		defer f.stop(t)
		written := map[string]int64{}
		write := func() {
			for _, ahead := range []time.Duration{5 * time.Second, time.Hour} {
				name, timestamp := fmt.Sprint("q", len(written)), time.Now().Add(ahead).UnixMicro()
				f.mustApply(t, group(kit.Rows.Entry(name, 1, timestamp, "v")))
				written[name] = timestamp
			}
			time.Sleep(time.Millisecond)
		}
		for range 2 { // a whole survey, and one of the known partitions
			f.survey(t, write)
			for name, timestamp := range written {
				if got := f.newerThan(t, kit.Rows.Entry(name, 1, timestamp-1, "w")); got != hlc.Timestamp(timestamp) {
					t.Errorf("for %s, the acknowledgement names %d, want %d", name, got, timestamp)
				}
			}
		}
	})
}
