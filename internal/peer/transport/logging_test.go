package transport

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// warnings counts the lines that a node logs at level WARN or above.
type warnings struct{ atomic.Int64 }

func (w *warnings) Write(line []byte) (int, error) {
	w.Add(1)
	return len(line), nil
}

func countWarnings(n *node) *warnings {
	w := &warnings{}
	n.env.Logger = slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn}))
	return w
}

func TestWhichRefusalsWarn(t *testing.T) {
	starting := wire.Refuse("starting", "wait")
	refuse := func(n *node, err error) { n.env.Admit = func(wire.Hello) error { return err } }
	for name, c := range map[string]struct {
		change            func(dialler, listener *node)
		dialler, listener bool // warns within the grace period
	}{
		"starting":        {func(_, l *node) { refuse(l, starting) }, false, false},
		"a copy":          {func(_, l *node) { refuse(l, wire.Refuse("copy", "no")) }, true, true},
		"without a kind":  {func(_, l *node) { refuse(l, errors.New("no")) }, false, true},
		"by the dialler":  {func(d, _ *node) { refuse(d, errors.New("no")) }, true, false},
		"another cluster": {func(_, l *node) { l.hello.Cluster[0]++ }, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			cluster(t, func(x *fixture) {
				a, b := x.add(1), x.add(2)
				dialler, listener := countWarnings(a), countWarnings(b)
				for _, n := range x.nodes {
					n.env.Transient = func(err error) bool { return wire.RefusalKind(err) == "starting" }
				}
				c.change(a, b)
				x.run(a)
				x.run(b)
				a.SetPeers([]Peer{{id(2), address(2)}})
				time.Sleep(startupGrace - time.Second)
				if d, l := dialler.Load(), listener.Load(); d > 0 != c.dialler || l > 0 != c.listener {
					x.Errorf("%d warnings of the dialler and %d of the listener, want any: %t and %t", d, l, c.dialler, c.listener)
				}
				time.Sleep(startupGrace)
				if dialler.Load() == 0 {
					x.Error("a refusal that lasts causes no warning")
				}
			})
		})
	}
}

func TestAStoppedPeerIsAWarningOnlyIfItStaysDown(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.add(1), x.add(2)
		warned := countWarnings(a)
		x.run(a)
		x.run(b)
		a.SetPeers([]Peer{{id(2), address(2)}})
		synctest.Wait()
		x.expectConnected(a, 2, true)
		b.stop(x.T)
		time.Sleep(startupGrace - time.Second)
		if n := warned.Load(); n > 0 {
			x.Errorf("%d warnings after a graceful stop", n)
		}
		time.Sleep(startupGrace)
		if warned.Load() == 0 {
			x.Error("no warning of a peer that stays down")
		}
	})
}

// A peer that took a planned stop for a failure would warn at each rolling restart.
func TestPlannedStopIsKnownByItsCode(t *testing.T) {
	for _, c := range []struct {
		arg      uint32
		text     string
		stopping bool
	}{{endStopping, "goodbye", true}, {0, "the node is stopping", false}, {0, "frame refused", false}} {
		if got := peerIsStopping(endedBy(wire.Item{Arg: c.arg, Payload: []byte(c.text)})); got != c.stopping {
			t.Errorf("an end with the argument %d and %q is a stop: %v", c.arg, c.text, got)
		}
	}
}
