package antientropy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Reception stores the sealed packs of other replicas as one run: *replica.Reception.
type Reception interface {
	Add(ctx context.Context, pack []byte) (rows int, err error)
	Full() bool
	Pending() []byte
	Install(ctx context.Context) error
	Close() error
}

// headStartKey holds the packPlan of the last head start, in the meta store.
const headStartKey = "antientropy/head-start"

// headStart copies sealed packs from the sources of the ranges that this node gains, before the sessions
// of those ranges begin (ADR 72). It verifies nothing, so it may leave out any pack.
type headStart struct {
	a      *AntiEntropy
	view   *schema.View // in which it began
	change schema.Version
	cancel context.CancelFunc

	over atomic.Bool // sessions may begin; plan no longer changes
	plan packPlan

	streams atomic.Int32 // that hold pages of packs

	saving chan struct{} // one slot, held while the layers of plan are used or stored
}

// packPlan is what a head start copies, and how far it has come. It is stored, so that a restart
// copies no pack twice.
type packPlan struct {
	Change  schema.Version `json:"change"`
	Sources []*packSource  `json:"sources"`
	// Layer k is the k-th run of each source. Sources have disjoint ranges, so it makes one run here.
	Layers []packLayer `json:"layers"`
}

type packSource struct {
	Peer   ring.NodeID          `json:"peer"`
	Ranges map[string]token.Set `json:"ranges"` // by the name of a placement
	Runs   []uint32             `json:"runs"`

	silent atomic.Bool // it was given up
}

type packLayer struct {
	From []byte `json:"from,omitempty"` // the bound of a leaf, which names no partition
	Done bool   `json:"done,omitempty"`
}

// wantsLeaf reports whether a leaf's table is in a view, and its range among some.
func wantsLeaf(v *schema.View, ranges map[string]token.Set, l record.Leaf) bool {
	t := v.Table(l.Table)
	return t != nil && ranges[v.Ring.PlacementName(t.Placement)].Has(l.Range)
}

// updateHeadStart begins the head start of a view's topology change, and ends that of another. work owns it.
func (a *AntiEntropy) updateHeadStart(ctx context.Context, work *sync.WaitGroup, v *schema.View) *headStart {
	change, streaming := streamingChange(v)
	if h := a.headStart.Load(); h != nil {
		if streaming && h.change == change {
			return h
		}
		h.cancel()
		a.headStart.Store(nil)
	}
	if !streaming {
		return nil
	}
	h := &headStart{a: a, view: v, change: change, saving: make(chan struct{}, 1)}
	ctx, h.cancel = context.WithCancel(ctx)
	a.headStart.Store(h)
	work.Go(func() {
		defer a.Wake()
		defer h.over.Store(true)
		if err := h.run(ctx); err != nil && ctx.Err() == nil {
			a.env.Logger.Warn("anti-entropy: cannot copy sealed packs; the remaining rows are streamed one by one", "error", err)
		}
	})
	return h
}

// sourceOf returns the peer from which a range has got packs. The head start is over.
func (h *headStart) sourceOf(r shared) (peer ring.NodeID, ok bool) {
	for _, s := range h.plan.Sources {
		if len(s.Runs) > 0 && s.Ranges[r.placement].Has(r.id) {
			return s.Peer, true
		}
	}
	return peer, false
}

// packsCameFrom reports whether a head start has asked a peer for the packs of a range.
func (a *AntiEntropy) packsCameFrom(r shared, peer ring.NodeID) bool {
	h := a.headStart.Load()
	if h == nil || !h.over.Load() {
		return false
	}
	source, ok := h.sourceOf(r)
	return ok && source == peer
}

// currentHeadStart is that of the topology change that is streaming; nil: there is none.
type currentHeadStart struct{ atomic.Pointer[headStart] }

// copiesPacks reports whether it may yet add to the windows of new ranges.
func (c *currentHeadStart) copiesPacks() bool {
	h := c.Load()
	return h != nil && !h.over.Load()
}

func (h *headStart) run(ctx context.Context) error {
	if !h.load() {
		if err := h.makePlan(ctx); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(h.plan.Layers, func(l packLayer) bool { return !l.Done }) {
		return nil
	}
	if err := h.update(func() {}); err != nil {
		return err
	}
	var holding sync.WaitGroup
	defer holding.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	holding.Go(func() { h.holdRuns(ctx) })
	err := h.copyLayers(ctx)
	if err != nil && ctx.Err() == nil {
		return errors.Join(err, h.giveUp())
	}
	return err
}

// giveUp ends all layers. Sessions bring their rows now, so packs after a restart would be duplicates.
func (h *headStart) giveUp() error {
	return h.update(func() {
		for k := range h.plan.Layers {
			h.plan.Layers[k] = packLayer{Done: true}
		}
	})
}

// load takes up the plan that was stored for this change, if there is one.
func (h *headStart) load() bool {
	var plan packPlan
	stored, _, err := h.a.env.Engine.Meta().Get(headStartKey)
	if err != nil || json.Unmarshal(stored, &plan) != nil || plan.Change != h.change {
		return false
	}
	h.plan = plan
	return true
}

// update changes the layers of the plan, and stores it.
func (h *headStart) update(change func()) error {
	h.saving <- struct{}{}
	defer func() { <-h.saving }()
	change()
	encoded, err := json.Marshal(&h.plan)
	if err == nil {
		err = h.a.env.Engine.Meta().Set(headStartKey, encoded)
	}
	if err != nil {
		return fmt.Errorf("store how far packs were copied: %w", err)
	}
	return nil
}

// layers returns a copy of the plan's.
func (h *headStart) layers() []packLayer {
	h.saving <- struct{}{}
	defer func() { <-h.saving }()
	return slices.Clone(h.plan.Layers)
}

// makePlan chooses a source for each range, and lists the runs of all sources.
func (h *headStart) makePlan(ctx context.Context) error {
	sources, err := h.chooseSources(ctx)
	if err != nil {
		return err
	}
	peers := slices.Collect(maps.Keys(sources))
	lists := members.Ask(ctx, members.Poll{Timeout: h.a.cfg.CallTimeout}, peers, h.listRuns)
	h.plan = packPlan{Change: h.change}
	for i, peer := range peers {
		runs, err := lists[i].Get()
		if err != nil && ctx.Err() == nil {
			h.a.env.Logger.Warn("anti-entropy: a source does not list its sealed runs; its rows are streamed one by one", "peer", peer, "error", err)
		}
		h.plan.Sources = append(h.plan.Sources, &packSource{Peer: peer, Ranges: sources[peer], Runs: runs})
		if len(runs) > len(h.plan.Layers) {
			h.plan.Layers = make([]packLayer, len(runs))
		}
	}
	return ctx.Err()
}

// chooseSources divides the ranges that this node gains among their live sources.
func (h *headStart) chooseSources(ctx context.Context) (map[ring.NodeID]map[string]token.Set, error) {
	a, v := h.a, h.view
	chosen := map[ring.NodeID]map[string]token.Set{}
	me, member := v.Ring.Index(a.env.Self)
	for placement := range v.Ring.Placements() {
		name := overlap.Name(v, placement)
		transfers := v.Ring.Transfers(placement)
		for i := 0; member && name != "" && i < len(transfers); i++ {
			id := transfers[i].Range
			alive := slices.DeleteFunc(slices.Clone(transfers[i].Sources(me)), func(m uint16) bool { return !a.env.Alive(v.Ring.Member(m).ID) })
			if len(alive) == 0 || !a.Incoming.awaits(v, shared{name, id}) {
				continue
			}
			begun, err := h.hasOldRows(ctx, overlap.Range{Placement: placement, ID: id})
			if err != nil {
				return nil, err
			}
			if begun {
				continue
			}
			peer := v.Ring.Member(alive[i%len(alive)]).ID
			if chosen[peer] == nil {
				chosen[peer] = map[string]token.Set{}
			}
			ranges := chosen[peer][name]
			ranges.Add(id)
			chosen[peer][name] = ranges
		}
	}
	return chosen, nil
}

// hasOldRows reports whether a range has more here than what clients have just written. It was then
// streamed before, such as for the change that a recovery has replaced, and packs would be duplicates.
func (h *headStart) hasOldRows(ctx context.Context, t overlap.Range) (bool, error) {
	leaves, err := h.a.env.Leaves.InRange(ctx, t.ID)
	old := func(l record.LeafState) bool {
		return l.Space == record.SpaceWindows && !l.Recent && overlap.Covers(h.view, t, l.Leaf)
	}
	return slices.ContainsFunc(leaves, old), err
}

// listRuns asks a source, which may hear of the change's phase a moment after this node.
func (h *headStart) listRuns(ctx context.Context, peer ring.NodeID) ([]uint32, error) {
	m := message.RunsRequest{Change: h.change}
	for retries := 0; ; retries++ {
		body, err := h.a.call(ctx, peer, message.Runs, m.Encode())
		if err == nil {
			return message.DecodeRuns(body)
		}
		if reasonOf(err) != reasonStale || conc.Sleep(ctx, conc.Backoff(soon/8, soon, retries)) != nil {
			return nil, err
		}
	}
}

// holdRuns has the sources keep the runs that are yet to be copied, until ctx ends. A run that is
// merged meanwhile has to come as rows.
func (h *headStart) holdRuns(ctx context.Context) {
	var peers []ring.NodeID
	runs := map[ring.NodeID][]uint32{}
	for _, s := range h.plan.Sources {
		peers, runs[s.Peer] = append(peers, s.Peer), s.Runs
	}
	for ctx.Err() == nil {
		began, layers := time.Now(), h.layers()
		members.Ask(ctx, members.Poll{Timeout: h.a.cfg.CallTimeout}, peers, func(ctx context.Context, peer ring.NodeID) ([]byte, error) {
			m := message.RunsRequest{Change: h.change}
			for k, id := range runs[peer] {
				if k < len(layers) && !layers[k].Done {
					m.Runs = append(m.Runs, id)
				}
			}
			if len(m.Runs) == 0 {
				return nil, nil
			}
			return h.a.call(ctx, peer, message.Runs, m.Encode())
		})
		_ = conc.Sleep(ctx, h.a.cfg.CallTimeout-time.Since(began))
	}
}
