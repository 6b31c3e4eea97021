package coordinator

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
)

// refuseOnFirstNode makes the first replica refuse requests until the next catalog arrives by itself,
// after a delay. The coordinator cannot fetch that catalog.
func (cl *cluster) refuseOnFirstNode(t *testing.T, code wire.Code, delay time.Duration) {
	first := cl.nodes[0]
	next := *cl.current()
	next.Version.Number++
	first.refuses = &wire.Verdict{Code: code, Version: next.Version.Number}
	first.coordinator.env.CatchUp = func(context.Context, ring.NodeID, uint64) error {
		return errors.New("no member supplies the catalog")
	}
	arrival := time.AfterFunc(delay, func() {
		cl.adopt(&next)
		first.behave(func(n *node) { n.refuses = nil })
	})
	t.Cleanup(func() { arrival.Stop() })
}

// The first replica refuses, the second acknowledges, and the third is slow or silent.
func TestWriteRetriesWithoutASilentReplica(t *testing.T) {
	const (
		timeout = 2 * time.Second
		check   = timeout / 10
		soon    = timeout / 4
		slow    = timeout * 3 / 4
		never   = 2 * timeout
	)
	for _, test := range []struct {
		name                 string
		refusal              wire.Code
		catalog, third, took time.Duration
		sends                int
		change               func(*Write)
	}{
		{"the third replica is silent", wire.StaleCatalog, soon, never, 3 * check, 2, nil},
		{"the third replica is in time", wire.StaleCatalog, check / 4, check / 2, check / 2, 1, nil},
		{"less than half of the time is left", wire.StaleCatalog, timeout/2 + check/2, slow, slow, 1, nil},
		{"the catalog does not arrive", wire.StaleCatalog, never, slow, slow, 1, nil},
		{"the append is late", wire.Late, soon, slow, slow, 1, nil},
		{"no try is left", wire.StaleCatalog, soon, slow, slow, 1, func(w *Write) { w.tries = retriesMax }},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl := newCluster(t, 3, 3, nil)
				first := cl.nodes[0]
				cl.refuseOnFirstNode(t, test.refusal, test.catalog)
				cl.nodes[2].delay = test.third
				start := time.Now()
				res, err := first.write(t, WriteOptions{Level: quorum.Quorum, Timeout: timeout}, func(w *Write) {
					put(t, w, "p", 1, "v")
					if test.change != nil {
						test.change(w)
					}
				})
				if err = errors.Join(err, resErr(res)); err != nil {
					t.Error(err)
				}
				took := time.Since(start)
				time.Sleep(2 * never)
				first.behave(func(n *node) {
					if took != test.took || n.applies != test.sends {
						t.Errorf("took %s and %d sends, want %s and %d", took, n.applies, test.took, test.sends)
					}
				})
			})
		})
	}
}

// The replica that refused is no help to the retry, which needs more than half of the timeout.
func TestRetryHasTimeForASlowReplica(t *testing.T) {
	const (
		timeout = 2 * time.Second
		slow    = timeout * 3 / 4
	)
	for name, fault := range map[string]func(*node){
		"slow":       func(n *node) { n.delay = slow },
		"overloaded": func(n *node) { n.refuses = &wire.Verdict{Code: wire.Overloaded} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl := newCluster(t, 3, 3, nil)
				first := cl.nodes[0]
				cl.refuseOnFirstNode(t, wire.StaleCatalog, time.Millisecond)
				time.AfterFunc(2*time.Millisecond, func() { first.behave(fault) })
				cl.nodes[2].delay = slow
				res, err := first.write(t, WriteOptions{Level: quorum.Quorum, Timeout: timeout}, func(w *Write) { put(t, w, "p", 1, "v") })
				if err = errors.Join(err, resErr(res)); err != nil {
					t.Error(err)
				}
				time.Sleep(timeout)
			})
		})
	}
}

// The catalog changes again before each retry arrives.
func TestWriteFollowsSeveralCatalogs(t *testing.T) {
	for changes, succeeds := range map[uint64]bool{2: true, retriesMax: true, retriesMax + 1: false} {
		synctest.Test(t, func(t *testing.T) {
			cl := newCluster(t, 3, 3, nil)
			first := cl.nodes[0]
			last := cl.current().Version.Number + changes
			first.refuses = &wire.Verdict{Code: wire.StaleCatalog, Version: cl.current().Version.Number + 1}
			first.coordinator.env.CatchUp = func(_ context.Context, _ ring.NodeID, version uint64) error {
				next := *cl.current()
				next.Version.Number = version
				cl.adopt(&next)
				first.behave(func(n *node) {
					n.refuses = nil
					if version < last {
						n.refuses = &wire.Verdict{Code: wire.StaleCatalog, Version: version + 1}
					}
				})
				return nil
			}
			res, err := first.write(t, WriteOptions{Level: quorum.All}, func(w *Write) { put(t, w, "p", 1, "v") })
			if err = errors.Join(err, resErr(res)); (err == nil) != succeeds {
				t.Errorf("after %d changes: %v", changes, err)
			}
		})
	}
}

// A retry at the deadline would replace the first try's acknowledgements with none.
func TestNoRetryAtTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, nil)
		cl.refuseOnFirstNode(t, wire.Late, time.Hour)
		cl.nodes[2].hangs = true
		res, err := cl.nodes[0].write(t, WriteOptions{Level: quorum.Quorum}, func(w *Write) { put(t, w, "p", 1, "v") })
		err = errors.Join(err, resErr(res))
		if timeout, ok := errors.AsType[*quorum.TimeoutError](err); !ok || timeout.Got != 1 {
			t.Errorf("got %v, want a timeout with one acknowledgement", err)
		}
	})
}

func TestEveryReadRetriesWithoutASilentReplica(t *testing.T) {
	eachRead(t, func(t *testing.T, cl *cluster, _ string, read func()) {
		const arrival = 3 * staleInterval
		cl.refuseOnFirstNode(t, wire.StaleCatalog, arrival)
		cl.nodes[2].hangs = true
		start := time.Now()
		read()
		if took := time.Since(start); took > arrival+staleInterval+DefaultConfig().HedgeDelay {
			t.Errorf("took %s", took)
		}
	})
}

func TestEveryReadWaitsWithoutTheNewerCatalog(t *testing.T) {
	eachRead(t, func(t *testing.T, cl *cluster, _ string, read func()) {
		cl.refuseOnFirstNode(t, wire.StaleCatalog, time.Hour)
		cl.nodes[1].delay = 5 * staleInterval
		cl.nodes[2].delay = 5 * staleInterval
		read()
	})
}
