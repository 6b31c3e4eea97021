package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
)

func mustStop(t *testing.T, w *fakeWorker) {
	t.Helper()
	if err := w.stop(); err != nil {
		t.Errorf("the worker ends with %v", err)
	}
}

func oneOf(data ...string) func(string) bool {
	return func(d string) bool { return slices.Contains(data, d) }
}

func TestConsumeHalvesAfterATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeGroup(t, 1, 3000)
		l := &ledger{cost: 400 * time.Millisecond}
		w := g.start(ConsumeOptions{BatchTimeout: 5 * time.Minute}, l.handle)
		time.Sleep(30 * time.Minute)
		mustStop(t, w)
		if events, repeats := l.count(); events != 3000 || repeats > 750 || g.part(1).After != "3000" {
			t.Errorf("%d events, %d repeats, cursor %s", events, repeats, g.part(1).After)
		}
		if w.logged("in batches of 500") != 1 {
			t.Errorf("the log is %q", w.log)
		}
	})
}

func TestConsumeRepeatsOneBatchAfterACrash(t *testing.T) {
	for _, crashAt := range []time.Duration{16 * time.Second, 29 * time.Second, 92 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			g := newFakeGroup(t, 1, 1000)
			l := &ledger{cost: 310 * time.Millisecond}
			w := g.start(ConsumeOptions{BatchSize: 50, StopTimeout: time.Millisecond}, l.handle)
			time.Sleep(crashAt)
			w.cutOff.Store(true)
			if w.stop() == nil {
				t.Error("a worker that could not commit reports success")
			}
			events, _ := l.count()
			if committed, _ := strconv.Atoi(g.part(1).After); events-committed >= 50 || l.largest != 50 {
				t.Errorf("after %s: %d events handled, %d committed, batches of %d", crashAt, events, committed, l.largest)
			}
		})
	}
}

// Older nodes keep no budget of dead letters, so a broken handler could drain the backlog.
func TestConsumeRefusesAnOlderCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeGroup(t, 1, 20)
		g.old = true
		l := &ledger{}
		w := g.start(withDeadLetters, l.handle)
		time.Sleep(time.Minute)
		err := w.stop()
		if events, _ := l.count(); !errors.Is(err, errOldCluster) || events != 0 || g.part(1).After != "0" {
			t.Errorf("%d events, cursor %s: %v", events, g.part(1).After, err)
		}
	})
}

func TestConsumeNamesABadEventAndStaysThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeGroup(t, 1, 100)
		l := &ledger{bad: oneOf("37")}
		began := time.Now()
		w := g.start(ConsumeOptions{Attempts: 3}, l.handle)
		time.Sleep(time.Minute)
		mustStop(t, w)
		first := g.part(1)
		if s := first.Stall; first.After != "37" || s == nil || s.Reason != groupsync.StallBadEvent ||
			s.ID != "id37" || s.Stream != "s" || s.Events != 1 || s.Error != errBadEvent.Error() || s.Since.Before(began) {
			t.Fatalf("cursor %s, stall %+v", first.After, s)
		}
		if w.logged(`event id37 of stream "s" has failed`) < 3 {
			t.Errorf("the log is %q", w.log)
		}

		w = g.start(ConsumeOptions{}, l.handle)
		time.Sleep(time.Minute)
		mustStop(t, w)
		if s := g.part(1).Stall; !s.Since.Equal(first.Stall.Since) || s.Attempts <= first.Stall.Attempts {
			t.Errorf("the next owner reports %+v after %+v", s, first.Stall)
		}

		w = g.start(ConsumeOptions{}, new(ledger).handle)
		time.Sleep(time.Minute)
		mustStop(t, w)
		if p := g.part(1); p.After != "100" || p.Stall != nil {
			t.Errorf("after the repair: %+v", p)
		}
	})
}

func TestConsumeReportsAHandlerThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeGroup(t, 1, 10)
		g.warnings = []string{"retention is ahead"}
		w := g.start(ConsumeOptions{}, (&ledger{cost: 4 * time.Second}).handle)
		time.Sleep(30 * time.Second)
		if s := g.part(1).Stall; s == nil || s.Reason != groupsync.StallRunning || w.logged("has been running") != 1 {
			t.Errorf("stall %+v, log %q", s, w.log)
		}
		time.Sleep(30 * time.Second)
		mustStop(t, w)
		if g.part(1).Stall != nil || w.logged("retention is ahead") != 1 {
			t.Errorf("stall %+v, log %q", g.part(1).Stall, w.log)
		}
	})
}

func TestConsumeRunsAsManyHandlersAsParallelSays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeGroup(t, 8, 10)
		var running atomic.Int32
		w := g.start(ConsumeOptions{Parallel: 3, BatchSize: 1}, func(ctx context.Context, _ Batch) error {
			running.Add(1)
			defer running.Add(-1)
			return sleep(ctx, time.Second)
		})
		time.Sleep(500 * time.Millisecond)
		for range 20 {
			if n := running.Load(); n != 3 {
				t.Errorf("%d handlers run", n)
			}
			time.Sleep(time.Second)
		}
		mustStop(t, w)
	})
}

func TestConsumeJoinsWhatArrivesDuringABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeGroup(t, 1, 240)
		g.trickle = 250 * time.Millisecond
		l := new(ledger)
		w := g.start(ConsumeOptions{BatchSize: 10}, func(ctx context.Context, b Batch) error {
			time.Sleep(2 * time.Second)
			return l.handle(ctx, b)
		})
		time.Sleep(65 * time.Second)
		mustStop(t, w)
		if events, repeats := l.count(); events != 240 || repeats != 0 || l.largest > 10 || g.part(1).After != "240" {
			t.Errorf("%d events, %d repeats, batches of %d, cursor %s", events, repeats, l.largest, g.part(1).After)
		}
	})
}

func TestConsumeRefusesWrongOptions(t *testing.T) {
	for _, o := range []ConsumeOptions{{BatchSize: 1001}, {BatchSize: -1}, {Parallel: -1}, {DeadLetterLimit: 3}, {DeadLetter: "failed/*"}} {
		err := virtual(t, nil).Consume(t.Context(), "g", o, nil)
		if !strings.HasPrefix(fmt.Sprint(err), "client: ") {
			t.Errorf("%+v: %v", o, err)
		}
	}
}
