package antientropy

import (
	"context"
	"math"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/storage"
)

// This file has what differs for the gaps of a replica that has started with a damaged log (ADR 77).

// horizonOnly is the table after which a request for leaves lists none. A peer sends such a request before
// it takes this node's word that rows were deleted: see check.
const horizonOnly = math.MaxUint32

// checkHorizonRequest refuses that request while this node may lack rows for which it has no gap. The peer would take
// them for deleted, and may have their last copy.
func (a *AntiEntropy) checkHorizonRequest(m *message.LeavesRequest) error {
	if m.After == nil || m.After.Table != horizonOnly || a.env.LostLog == nil || !a.env.LostLog(m.ID) {
		return nil
	}
	return refusal(reasonLostLog, "range %d may lack rows on this node, which has started with a damaged log", m.ID)
}

// keepUnchecked reports whether the doubt about rows may end although no replica could check them.
func (p *pass) keepUnchecked(ctx context.Context, g storage.Gap) bool {
	if !g.LostLog || !p.holds(p.view, g.Leaf) {
		return true
	}
	if !p.mayGiveUp(ctx, g) {
		return false
	}
	p.reportUnchecked(g)
	return true
}

// reportUnchecked warns, once for each range, that rows of a damaged log stay although no replica could check them.
func (p *pass) reportUnchecked(g storage.Gap) {
	if p.unchecked.Has(g.Leaf.Range) {
		return
	}
	if p.unchecked.Len() == 0 {
		p.a.env.Logger.Error("no healthy replica can check some rows of this node. It keeps and serves every readable row: "+
			"deleted rows may return, and writes that no replica can read are lost", "error", g.Reason)
	}
	p.unchecked.Add(g.Leaf.Range)
	p.a.atRisk.Add(1)
	p.a.metrics.atRisk.Inc()
}
