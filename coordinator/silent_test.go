package coordinator

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/wire"
)

// refuseOnFirstNode makes the first replica refuse requests until its coordinator has caught up.
func (cl *cluster) refuseOnFirstNode(code wire.Code) {
	first := cl.nodes[0]
	next := *cl.current()
	next.Version.Number++
	first.refuses = &wire.Verdict{Code: code, Version: next.Version.Number}
	first.coordinator.env.CatchUp = func(context.Context, ring.NodeID, uint64) error {
		cl.adopt(&next)
		first.behave(func(n *node) { n.refuses = nil })
		return nil
	}
}

// The first replica refuses for a moment, the second acknowledges, and the third is slow or silent.
func TestWriteRetriesWithoutASilentReplica(t *testing.T) {
	const timeout = 2 * time.Second
	for _, test := range []struct {
		name        string
		refusal     wire.Code
		third, took time.Duration
		sends       int
	}{
		{"stale", wire.StaleCatalog, 2 * timeout, timeout / 2, 2},
		{"late", wire.Late, 2 * timeout, timeout / 2, 2},
		{"the third replica is in time", wire.Late, timeout / 4, timeout / 4, 1},
		{"no retry would help", wire.Overloaded, timeout * 3 / 4, timeout * 3 / 4, 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl := newCluster(t, 3, 3, nil)
				first := cl.nodes[0]
				cl.refuseOnFirstNode(test.refusal)
				cl.nodes[2].delay = test.third
				time.AfterFunc(time.Millisecond, func() { first.behave(func(n *node) { n.refuses = nil }) })
				start := time.Now()
				res, err := first.write(t, WriteOptions{Level: quorum.Quorum, Timeout: timeout}, func(w *Write) { put(t, w, "p", 1, "v") })
				if err = errors.Join(err, resErr(res)); err != nil {
					t.Error(err)
				}
				took := time.Since(start)
				time.Sleep(3 * timeout)
				first.behave(func(n *node) {
					if took != test.took || n.applies != test.sends {
						t.Errorf("took %s and %d sends, want %s and %d", took, n.applies, test.took, test.sends)
					}
				})
			})
		})
	}
}

// A write without further tries gives the slow replica all the remaining time.
func TestLastTryWaitsForASlowReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, nil)
		first := cl.nodes[0]
		cl.refuseOnFirstNode(wire.StaleCatalog)
		cl.nodes[2].delay = 1500 * time.Millisecond
		res, err := first.write(t, WriteOptions{Level: quorum.Quorum, Timeout: 2 * time.Second}, func(w *Write) {
			put(t, w, "p", 1, "v")
			w.tries = triesStale
		})
		if err = errors.Join(err, resErr(res)); err != nil {
			t.Error(err)
		}
	})
}

func TestEveryReadRetriesWithoutASilentReplica(t *testing.T) {
	eachRead(t, func(t *testing.T, cl *cluster, _ string, read func()) {
		cl.refuseOnFirstNode(wire.StaleCatalog)
		cl.nodes[2].hangs = true
		start := time.Now()
		read()
		if took := time.Since(start); took > DefaultConfig().HedgeDelay {
			t.Errorf("took %s", took)
		}
	})
}
