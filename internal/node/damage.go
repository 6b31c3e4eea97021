package node

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// quarantined lists the ranges of which something is missing or cannot be read, each with
// the gap that is lost, or else furthest from being whole.
func (n *Node) quarantined() []admin.Quarantined {
	phases := map[storage.Stage]string{storage.Dropped: "filling", storage.Doubted: "checking", storage.Undecodable: "kept"}
	byRange := map[token.RangeID]admin.Quarantined{}
	for _, g := range n.replica.Gaps() {
		phase := cmp.Or(phases[g.Stage], "waiting")
		if n.antientropy != nil && n.antientropy.Lost(g) {
			phase = admin.PhaseLost
		}
		for _, id := range g.Ranges {
			if byRange[id].Phase != admin.PhaseLost {
				byRange[id] = admin.Quarantined{Range: int(id), Since: g.Since, Phase: phase, Reason: g.Reason}
			}
		}
	}
	return slices.SortedFunc(maps.Values(byRange), func(a, b admin.Quarantined) int { return cmp.Compare(a.Range, b.Range) })
}

// AcceptLoss gives up the damaged rows that no replica can read. Rows that the damaged blocks had
// deleted or overwritten may then reappear.
func (n *Node) AcceptLoss(ctx context.Context) error {
	if n.antientropy == nil {
		return errors.New("anti-entropy is turned off: set antientropy.enabled to true")
	}
	return n.antientropy.AcceptLoss(ctx)
}
