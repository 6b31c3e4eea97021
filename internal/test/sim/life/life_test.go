package life

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
)

var (
	seedFlag    = flag.Uint64("seed", 0, "the seed of TestSeed")
	erasFlag    = flag.Int("eras", 4, "the eras of TestSeed's life")
	faultFlag   = flag.String("fault", "", "the only fault of TestSeed's life, by its name in actions.go, or \"pause machines\"; by default all")
	historyFlag = flag.String("history", "", "the file for a life's history; by default a temporary file, which is kept if the life fails")
)

// era is shorter than the five minutes after which a node applies retention, so it takes the first
// healing to age a cluster.
const era = 4 * time.Minute

func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	runtime.GOMAXPROCS(1) // one thing happens at a time; handing over between cores costs as much again
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// warmCodecs uses the process's shared zstd codecs outside a bubble. They make channels at their
// first use, and a channel belongs to the bubble that made it.
func warmCodecs(t *testing.T) {
	var encoder rowchunk.Encoder
	encoder.Add(&rowchunk.Record{})
	chunk, err := encoder.Finish(nil)
	must(t, err)
	must(t, new(rowchunk.Decoder).Reset(chunk))
	repo := backup.Open(objstore.Dir(t.TempDir()))
	for range 2 { // the second reads the index of the first
		writer, err := repo.Begin(t.Context(), backup.Options{})
		must(t, err)
		must(t, writer.Add(t.Context(), backup.Segment{}))
		must(t, writer.Flush(t.Context()))
	}
}

func beat(ctx context.Context, beats *atomic.Int64) {
	for ctx.Err() == nil {
		beats.Add(1)
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// watch ends the process with all stacks when a goroutine spins, which stops virtual time. It goes by
// CPU time, so that a busy machine raises no false alarm.
func watch(beats *atomic.Int64) (stop func()) {
	const patience = 20 * time.Second
	done := make(chan struct{})
	go func() {
		last, since := int64(-1), cpuTime()
		for {
			select {
			case <-done:
				return
			case <-time.After(time.Second):
			}
			if now := beats.Load(); now != last {
				last, since = now, cpuTime()
			}
			if cpuTime()-since > patience {
				debug.SetTraceback("all")
				panic("violation: a goroutine spins, and virtual time stands still")
			}
		}
	}()
	return func() { close(done) }
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// simulate runs a life in virtual time, and fails the test if the life has violations.
func simulate(t *testing.T, o Options, run func(Options) Report) (r Report) {
	t.Helper()
	warmCodecs(t)
	cryptotest.SetGlobalRandom(t, o.Seed)
	path := cmp.Or(*historyFlag, filepath.Join(os.TempDir(), fmt.Sprintf("dunlin-life-%d-%d.log", o.Seed, os.Getpid())))
	history, err := os.Create(path)
	must(t, err)
	defer history.Close()
	o.History = history
	o.Backups = t.TempDir()
	beats := new(atomic.Int64)
	defer watch(beats)()
	synctest.Test(t, func(t *testing.T) {
		go beat(t.Context(), beats)
		r = run(o)
	})
	t.Logf("seed %d: %s", o.Seed, r.Settings)
	// scripts/soak.sh reads the next line.
	t.Logf("%d of %d requests had to succeed (%d %%); %d steps, %d rows judged and %d excused, healed within %s",
		r.HadToSucceed(), r.Requests, 100*r.HadToSucceed()/max(r.Requests, 1), r.Steps, r.Judged, r.Excused, r.Healing.Round(time.Second))
	t.Logf("excuses: %v", r.Excuses)
	t.Logf("events: %v", r.Happened)
	for _, v := range r.Violations {
		t.Errorf("violation: %s", v)
	}
	if t.Failed() {
		t.Logf("the history is in %s", path)
	} else if *historyFlag == "" {
		must(t, os.Remove(path))
	}
	return r
}

// Seeds for scenarios, by the shape of their cluster.
const (
	threeReplicas = 1
	oneNode       = 2
	fiveNodes     = 3
	oneReplica    = 5 // on three nodes
)

// scenario founds a cluster, and runs a story in place of random eras.
func scenario(t *testing.T, seed uint64, story func(*world)) Report {
	t.Helper()
	return simulate(t, Options{Seed: seed, Eras: 1}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() { story(w) })
	})
}

func TestSeed(t *testing.T) {
	if *seedFlag == 0 {
		t.Skip("give -seed; make soak does")
	}
	simulate(t, Options{Seed: *seedFlag, Eras: *erasFlag, Era: era, OnlyFault: *faultFlag}, Run)
}

// checkNotIdle fails a life whose model has excused too much, or in which timers have not fired.
func checkNotIdle(t *testing.T, r Report) {
	t.Helper()
	if t.Failed() {
		return
	}
	if r.Judged < 200 {
		t.Errorf("only %d rows were judged, and %d excused", r.Judged, r.Excused)
	}
	for _, event := range []string{"healing", "seal", "scrub", "event found by a query", "exact point"} {
		if r.Happened[event] == 0 {
			t.Errorf("this life had no %s", event)
		}
	}
}

// TestLives has clusters of three nodes and of one, and of five unless it is short.
func TestLives(t *testing.T) {
	lives := []Options{{Seed: 1, Eras: 2}, {Seed: 2, Eras: 2}, {Seed: 3, Eras: 2}, {Seed: 7, Eras: 2}}
	if testing.Short() {
		lives = []Options{{Seed: 1, Eras: 1}, {Seed: 2, Eras: 2}}
	}
	for _, o := range lives {
		t.Run(fmt.Sprint("seed=", o.Seed), func(t *testing.T) {
			o.Era = era
			checkNotIdle(t, simulate(t, o, Run))
		})
	}
}
