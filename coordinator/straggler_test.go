package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// TestStragglers: the answer does not wait for the slow replica, which is heard
// and counted later; Run ends when the last has been.
func TestStragglers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, nil)
		n := cl.nodes[0]
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- n.coordinator.Run(ctx) }()
		cl.nodes[2].behave(func(n *node) { n.hangs = true })
		const writes = 10
		for i := range writes {
			res, err := n.write(t, WriteOptions{}, func(w *Write) { put(t, w, "p", i, "v") })
			if err = errors.Join(err, resErr(res)); err != nil {
				t.Fatal(err)
			}
		}
		stop()
		synctest.Wait()
		select {
		case err := <-ended:
			t.Fatalf("Run has ended with stragglers open: %v", err)
		default:
		}
		if _, err := n.write(t, WriteOptions{}, func(w *Write) { put(t, w, "p", 0, "v") }); !errors.Is(err, ErrStopping) {
			t.Errorf("a write while stopping: %v", err)
		}
		if _, err := n.read(t, quorum.One, "p"); !errors.Is(err, ErrStopping) {
			t.Errorf("a read while stopping: %v", err)
		}
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if got := testutil.ToFloat64(n.coordinator.metrics.missedCodes[wire.Timeout]); got != writes {
			t.Errorf("%v replica writes counted as missed, want %d", got, writes)
		}
	})
}

// TestOneHungReplicaStopsNoWrites: under load, one of many nodes stops answering. No
// write is refused, whether it concerns that node or not, neither before it is found
// out nor later.
func TestOneHungReplicaStopsNoWrites(t *testing.T) {
	for _, nodes := range []int{3, 12} {
		synctest.Test(t, func(t *testing.T) {
			cl := newCluster(t, nodes, 3, func(cfg *Config, env *Env) { cfg.InFlightBytes, cfg.StragglerBytes = 1<<20, 1<<20 })
			first, hung := cl.nodes[0], cl.nodes[nodes-1]
			value := strings.Repeat("x", 250)
			missed := 0 // rows of the hung node
			const each, pause = 40, 3 * time.Millisecond
			for i := range 1500 {
				switch time.Duration(i) * pause {
				case 300 * time.Millisecond:
					hung.behave(func(n *node) { n.hangs = true })
				case 300*time.Millisecond + Patience:
					hung.behave(func(n *node) { n.stuck = true })
				}
				res, err := first.write(t, WriteOptions{}, func(w *Write) {
					for j := range each {
						partition := fmt.Sprint("p", i*each+j)
						put(t, w, partition, 1, value)
						if hung.hangs && slices.Contains([]*node{cl.replica(partition, 0), cl.replica(partition, 1), cl.replica(partition, 2)}, hung) {
							missed++
						}
					}
				})
				if err = errors.Join(err, resErr(res)); err != nil {
					t.Fatalf("%d nodes, %s after the beginning: %v", nodes, time.Duration(i)*pause, err)
				}
				time.Sleep(pause)
			}
			time.Sleep(time.Minute)
			got := 0
			first.behave(func(n *node) { got = n.kept[hung.id] })
			if got != missed {
				t.Errorf("%d nodes: %d rows were missed, %d are hinted", nodes, missed, got)
			}
		})
	}
}

// TestWhatAHungReplicaOwesIsHintedSoon: not when the writes' deadline comes. And reads
// still ask it, where nobody else is left: they need no more than a connection.
func TestWhatAHungReplicaOwesIsHintedSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, nil)
		n, hung := cl.nodes[0], cl.nodes[2]
		write := func() error {
			res, err := n.write(t, WriteOptions{}, func(w *Write) { put(t, w, "p", 1, "v") })
			return errors.Join(err, resErr(res))
		}
		hung.behave(func(n *node) { n.hangs = true })
		if err := write(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(Patience + time.Millisecond)
		hung.behave(func(n *node) { n.stuck = true })
		if err := write(); err != nil {
			t.Fatal(err)
		}
		if got := n.kept[hung.id]; got != 2 {
			t.Errorf("%d of 2 missed rows are hinted", got)
		}
		hung.behave(func(n *node) { n.hangs = false })
		cl.nodes[1].behave(func(n *node) { n.dead = true })
		wantUnavailable(t, write(), 2, 1)
		if got, err := n.read(t, quorum.Quorum, "p"); err != nil || got[1] != "v" {
			t.Errorf("read %v, %v", got, err)
		}
	})
}
