package batchlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/storage"
)

// holder is a log on a disk that can crash. Batches are known by when they were born.
type holder struct {
	*Log
	fs       *crashfs.FS
	registry *prometheus.Registry
	stop     func() // of Run
	close    func() error

	mu    sync.Mutex // guards tried
	tried []hlc.Timestamp
	fails map[hlc.Timestamp]error
}

func (h *holder) open(t *testing.T) {
	engine := kit.Open(t, h.fs, kit.Store())
	h.registry, h.close = prometheus.NewRegistry(), engine.Close
	var err error
	h.Log, err = New(Config{Batches: 3, Bytes: 1000, BufferBytes: 300}, Env{Store: engine.Hints(), Finish: h.finish, Logger: kit.Logger(), Registerer: h.registry})
	if err != nil {
		t.Fatal(err)
	}
}

func (h *holder) run(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := h.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	h.stop = func() { cancel(); running.Wait() }
}

func (h *holder) end(t *testing.T) {
	h.stop()
	if err := h.close(); err != nil {
		t.Error(err)
	}
}

func (h *holder) finish(_ context.Context, g *wire.Group) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tried = append(h.tried, g.Born)
	return h.fails[g.Born]
}

func group(born hlc.Timestamp, bytes int) *wire.Group {
	return &wire.Group{Born: born, Batch: wire.Batch{ID: 7}, Count: 1, Entries: make([]byte, cmp.Or(bytes, 2))}
}

// do carries out a line of a story: a verb and up to two numbers.
func (h *holder) do(t *testing.T, line string) (said any) {
	var verb string
	var n hlc.Timestamp
	var bytes int
	_, _ = fmt.Sscan(line, &verb, &n, &bytes)
	switch verb {
	case "hold":
		heard := make(wire.Verdicts, 1)
		h.Hold(group(n, bytes), time.Now().Add(2*time.Second), heard, 0)
		return (<-heard).Code
	case "forget":
		h.Forget(group(n, 0))
	case "fail", "fence", "mend":
		h.fails[n] = map[string]error{"fail": errors.New("no quorum"), "fence": wire.Verdict{Code: wire.Fenced}.Err()}[verb]
	case "damage":
		_ = h.env.Store.Write([]storage.HintPair{{Key: nameOf(group(n, 0)).key(), Value: []byte{version, 0}}}, true)
	case "wait":
		h.tried = nil
		for range n {
			time.Sleep(Grace)
			_, _ = h.Step(t.Context())
		}
		slices.Sort(h.tried)
		return fmt.Sprintf("tried %d", h.tried)
	case "promise":
		promised, err := h.Promise(n)
		return cmp.Or[any](err, int64(promised))
	case "holds":
		return h.HoldsUntil(n)
	case "crash":
		h.fs = h.fs.CrashClone(vfs.CrashCloneCfg{})
		h.end(t)
		h.open(t)
		h.run(t)
	case "stop":
		h.stop()
	case "count":
		count := func(outcome string) float64 {
			return kit.Metric(t, h.registry, "dunlin_batchlog_batches_total", outcome)
		}
		return fmt.Sprint(h.Held(), " held, ", count("forgotten"), " forgotten, ", count("finished"), " finished, ", count("given_up"), " given up")
	default:
		t.Errorf("%q is no step", line)
	}
	return nil
}

func TestStories(t *testing.T) {
	datadriven.RunTest(t, "testdata/stories", func(t *testing.T, d *datadriven.TestData) (out string) {
		synctest.Test(t, func(t *testing.T) {
			h := &holder{fs: crashfs.New(), fails: map[hlc.Timestamp]error{}}
			h.open(t)
			h.run(t)
			defer h.end(t)
			for line := range strings.SplitSeq(d.Input, ", ") {
				if said := h.do(t, line); said != nil {
					out += fmt.Sprintf("%s: %v\n", line, said)
				}
				synctest.Wait()
			}
		})
		return out
	})
}

// TestBeforeTheDisk: what waits for the disk is bounded, is not acknowledged, and holds the promise back.
func TestBeforeTheDisk(t *testing.T) {
	h := &holder{fs: crashfs.New()}
	h.open(t)
	heard := make(wire.Verdicts, 2)
	h.Hold(group(10, 400), time.Now(), heard, 0)
	h.Hold(group(5, 0), time.Now(), heard, 0)
	if v := <-heard; v.Code != wire.Overloaded || len(heard) > 0 {
		t.Errorf("heard %v, and %d more", v, len(heard))
	}
	if promised, err := h.Promise(100); promised != 9 {
		t.Errorf("promised %d, %v", promised, err)
	}
	h.run(t)
	defer h.end(t)
	if v := <-heard; v.Code != wire.OK {
		t.Error(v)
	}
}
