package turns

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// fakeNodes use a tenth of a core when they are idle.
type fakeNodes struct {
	servers.Group
	started time.Time
	work    time.Duration
}

func (n *fakeNodes) Usage() servers.Usage {
	return servers.Usage{CPU: n.work + time.Since(n.started)/10}
}

// newContender has turns of 100 ms, in which 10 requests take 40 ms of CPU. It settles for a minute, with 300 ms of CPU.
func newContender(t *testing.T, onTurn func() error) Contender {
	nodes := &fakeNodes{started: time.Now()}
	idle, err := IdleCores(t.Context(), nodes)
	if err != nil {
		t.Fatal(err)
	}
	return Contender{
		Nodes: nodes, IdleCores: idle,
		Turn: func(context.Context) (loop.Result, error) {
			time.Sleep(100 * time.Millisecond)
			nodes.work += 40 * time.Millisecond
			return loop.Result{Latencies: make([]time.Duration, 10)}, onTurn()
		},
		Settle: func(ctx context.Context) error {
			nodes.work += 300 * time.Millisecond
			return servers.Sleep(ctx, time.Minute)
		},
	}
}

func TestLaterWorkCountsAndIdleCPUDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		succeed := func() error { return nil }
		contenders := []Contender{newContender(t, succeed), newContender(t, succeed)}
		began := time.Now()
		for _, m := range Round(t.Context(), contenders, 10) {
			// 400 ms for requests, 100 ms of idle CPU in its own turns, and 300 ms later.
			r := m.Result("system", Load{Batch: 100, Writes: true})
			if m.Err != nil || r.Count != 10_000 || math.Round(r.CPU) != 80 || math.Round(r.Deferred*1e3) != 300 {
				t.Errorf("error %v, and %+v; want 10,000 events of 80 µs, and 0.3 s deferred", m.Err, r)
			}
			if r.Burst != 10_000 || r.PerSecond >= r.Burst {
				t.Errorf("a burst of %.0f and a sustained rate of %.0f, want 10,000 and less", r.Burst, r.PerSecond)
			}
		}
		if took := time.Since(began); took >= 2*time.Minute {
			t.Errorf("the round took %s: the contenders did not settle at the same time", took)
		}
	})
}

func TestTurnsAreShuffledAndGoOnAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var order []int
		var contenders []Contender
		failure := errors.New("no leader")
		for i, err := range []error{nil, nil, failure} {
			contenders = append(contenders, newContender(t, func() error {
				order = append(order, i)
				return err
			}))
		}
		const turns = 64
		got := Round(t.Context(), contenders, turns)
		if got[0].Err != nil || got[1].Err != nil || !errors.Is(got[2].Err, failure) || len(order) != 2*turns+1 {
			t.Errorf("errors %v, %v and %v after %d turns", got[0].Err, got[1].Err, got[2].Err, len(order))
		}
		if len(slices.Compact(order)) == 2*turns+1 {
			t.Error("the order of the turns never changed")
		}
	})
}
