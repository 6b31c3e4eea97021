package antientropy

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// patienceCalls is for how many times Config.CallTimeout the two sides of a head start wait for each
// other: a source holds its runs, and a new replica repeats a request.
const patienceCalls = 6

// streamingChange names the topology change of a view; ok is false unless its ranges are being streamed.
func streamingChange(v *schema.View) (change schema.Version, ok bool) {
	if v == nil || v.Ring.Change() == nil || v.Ring.Change().Phase != ring.Streaming {
		return change, false
	}
	return schema.Version{Generation: v.Version.Generation, Number: v.ChangeNumber()}, true
}

// streaming returns the view that this node serves by, if it streams the ranges of a change.
func (a *AntiEntropy) streaming(change schema.Version) (*schema.View, error) {
	v := a.env.Replica.View()
	if own, ok := streamingChange(v); !ok || own != change {
		return nil, refusal(reasonStale, "this node is not streaming the ranges of topology change %s", change)
	}
	return v, nil
}

func (a *AntiEntropy) serveRuns(body []byte) ([]byte, error) {
	m, err := message.DecodeRunsRequest(body)
	if err != nil {
		return nil, err
	}
	if _, err := a.streaming(m.Change); err != nil {
		return nil, err
	}
	hold := patienceCalls * a.cfg.CallTimeout
	if len(m.Runs) == 0 {
		return message.EncodeRuns(a.env.Engine.Sealed.Offer(hold)), nil
	}
	a.env.Engine.Sealed.Hold(m.Runs, hold)
	return message.EncodeRuns(nil), nil
}

func (a *AntiEntropy) servePacks(ctx context.Context, from ring.NodeID, body []byte) ([]byte, error) {
	m, err := message.DecodePacksRequest(body)
	if err != nil {
		return nil, err
	}
	v, err := a.streaming(m.Change)
	if err != nil {
		return nil, err
	}
	size, release := a.grantPage(m.Bytes)
	defer release()
	page, err := a.env.Engine.Sealed.ReadPacks(m.Run, m.From, size, func(l record.Leaf) bool {
		return wantsLeaf(v, m.Ranges, l) && a.sendsPacks(v, from, l)
	})
	if err != nil {
		return nil, err
	}
	// Damage may have been found, and dropped with a tombstone in it, while the page was read.
	page.Packs = slices.DeleteFunc(page.Packs, func(pack []byte) bool {
		first, _ := storage.FirstKeyOfPack(pack) // ReadPacks has read it
		leaf, _ := record.LeafOf(first)
		return a.env.Gaps.Has(leaf.Range)
	})
	answer := message.PacksAnswer{Packs: page.Packs, Next: page.Next, Unfinished: page.Unfinished}
	encoded := answer.Encode()
	if err := a.throttle.spend(ctx, true, moveCost*len(encoded)); err != nil {
		return nil, err
	}
	for _, pack := range page.Packs {
		a.metrics.packsSent.Inc()
		a.metrics.packBytesSent.Add(float64(len(pack)))
	}
	return encoded, nil
}

// sendsPacks reports whether a leaf's packs may go to a peer as they are. The leaf's table is in the view.
//
// A pack does not show what tombstones and expired cells elsewhere shadow of it. Once the GC horizon
// has passed those, they do not travel as rows either, and the shadowed data would come back.
func (a *AntiEntropy) sendsPacks(v *schema.View, to ring.NodeID, l record.Leaf) bool {
	table := v.Table(l.Table)
	t := overlap.Range{Placement: table.Placement, ID: l.Range}
	switch {
	case len(table.Indexes) > 0 || !overlap.Covers(v, t, l):
		return false
	case !overlap.Gains(v, t, to) || !overlap.Holds(v, t, a.env.Self) || overlap.Gains(v, t, a.env.Self):
		return false
	case a.env.Gaps.Has(l.Range) || a.withholds(v, t, to):
		return false
	}
	expired := max(time.Now().Unix(), a.purge.Horizon(l.Range), v.Ring.Change().Fence.Seconds())
	return !a.env.Leaves.MayHaveGarbage(l, expired)
}
