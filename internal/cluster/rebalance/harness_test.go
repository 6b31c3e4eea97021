package rebalance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// world is a cluster as one Driver sees it: layouts, and what the others answer.
type world struct {
	t       *testing.T
	d       *Driver
	catalog kit.Catalog
	view    *schema.View // of it

	down     map[ring.NodeID]bool
	answers  map[ring.NodeID]State // by who was asked; absent: it is as far as it can be
	verified func(id token.RangeID, peer ring.NodeID) bool
	damaged  map[token.RangeID]bool // in quarantine at this member
	held     int64
	lagging  bool // the catalog is behind the view, so Advance decides nothing
}

// newWorld is a cluster of so many members with three replicas, seen by member self.
func newWorld(t *testing.T, members, self int) *world {
	t.Helper()
	w := &world{
		t: t, down: map[ring.NodeID]bool{}, answers: map[ring.NodeID]State{},
		verified: func(token.RangeID, ring.NodeID) bool { return false },
	}
	w.adopt(kit.Cluster(t, kit.Members(members), 3))
	w.d = New(DefaultConfig(), Env{
		Self: kit.Node(self), View: w.View, FrozenFence: w.FrozenFence, CleanUp: w.CleanUp, InQuarantine: w.InQuarantine,
		Engine: kit.Engine(t), Catalog: w, Call: w.ask,
		Alive:    func(id ring.NodeID) bool { return !w.down[id] },
		Verified: func(_ *schema.View, _ string, id token.RangeID, peer ring.NodeID) bool { return w.verified(id, peer) },
		Moved:    func(uint64) (rows, bytes uint64) { return 0, 0 },
		Held:     func() int64 { return w.held }, Logger: kit.Logger(), Registerer: prometheus.NewRegistry(),
	})
	return w
}

// adopt has all serve by a version of the catalog.
func (w *world) adopt(c kit.Catalog) {
	w.t.Helper()
	w.catalog, w.view = c, c.View()
}

func (w *world) announce(p ring.Plan) {
	w.t.Helper()
	w.adopt(w.catalog.Announce(p))
}

// replicate has the change that is announced next give the built-in keyspace so many replicas.
func (w *world) replicate(factor int) {
	r := &w.catalog.Schema.Keyspaces[0].Replication
	r.Next = &ring.Placement{Strategy: r.Strategy, Factors: map[string]int{"dc1": factor}}
}

// step lets the driver do one step.
func (w *world) step() (idle bool) {
	w.t.Helper()
	idle, err := w.d.Step(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	return idle
}

// whole is what a member answers that has done all it has to.
func (w *world) whole(id ring.NodeID) State {
	s := State{Version: w.catalog.Version}
	me, _ := w.view.Ring.Index(id)
	all := w.view.Ring.Transfers(0)
	for i := range all {
		s.Ranges += len(all[i].Sources(me))
	}
	s.Done = s.Ranges
	return s
}

func (w *world) ask(_ context.Context, id ring.NodeID, kind string, _ []byte) ([]byte, error) {
	switch s, told := w.answers[id]; {
	case kind != Call:
		return nil, errors.New("no pages here")
	case w.down[id]:
		return nil, errors.New("down")
	case told:
		return json.Marshal(s)
	}
	return json.Marshal(w.whole(id))
}

func (w *world) View() *schema.View { return w.view }

// frozen is the fence of all.
const frozen hlc.Timestamp = 7

func (w *world) FrozenFence(context.Context) (hlc.Timestamp, error) { return frozen, nil }

func (w *world) CleanUp(context.Context, token.RangeID) (token.RangeID, bool, error) {
	return token.Ranges, false, nil
}

func (w *world) Advance(_ context.Context, change uint64, from ring.Phase, fence hlc.Timestamp) error {
	if c := w.catalog.Layout.Change; c == nil || c.ID != change || c.Phase != from || from == ring.Announced && fence != frozen {
		return fmt.Errorf("advance %d from %s", change, from)
	}
	if !w.lagging {
		w.adopt(w.catalog.Advance())
	}
	return nil
}

func (w *world) Abort(context.Context, uint64) error {
	w.adopt(w.catalog.WithLayout(w.catalog.Layout.Abort(w.catalog.Version.Number+1, w.catalog.Schema.Placements())))
	return nil
}

func (w *world) Confirm(context.Context) error { return nil }

func (w *world) InQuarantine(id token.RangeID) bool { return w.damaged[id] }
