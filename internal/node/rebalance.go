package node

import (
	"context"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/rebalance"
)

// rebalanceEvery is how often it is looked whether a change of the layout can go on.
const rebalanceEvery = time.Second

// openRebalance builds what carries changes of the layout out. Without anti-entropy
// nothing can be moved.
func (n *Node) openRebalance() {
	if n.Healing.antientropy == nil {
		return
	}
	cluster := n.cluster
	cluster.View = n.replica.View
	n.rebalance = rebalance.New(n.cfg.rebalance(), rebalance.Env{
		Cluster: cluster, FrozenFence: n.replica.Fence.Frozen, CleanUp: n.replica.Ownership.CleanUp, InQuarantine: n.replica.Quarantine.Has,
		Engine: n.engine, Stored: n.rowBytes, Catalog: n.catalog,
		Verified: n.Healing.antientropy.VerifiedBy, Moved: n.Healing.antientropy.Incoming.Moved, Held: n.custody.Owed, Abstains: n.replica.Abstentions.Until,
		Logger: n.log, Registerer: n.env.Registry,
	})
}

// moving reports whether a change of the layout is on its way.
func (n *Node) moving() bool {
	v := n.View()
	return v != nil && v.Ring.Change() != nil
}

// keepPace tells the coordinator whether data moves, or a backup reads.
func (n *Node) keepPace(context.Context) (idle bool, err error) {
	n.coordinator.KeepPace(n.backupSource.Active() || n.moving())
	return true, nil
}

// pace is which part of its ordinary speed urgent work may have.
func (n *Node) pace() float64 {
	if !n.moving() {
		return 1
	}
	return n.coordinator.Pace()
}

// onGone hears that this node is no member any more: Run ends with why.
func (n *Node) onGone(why error) {
	select {
	case n.gone <- why:
	default:
	}
}

// awaitGone ends the node when it is no member any more.
func (n *Node) awaitGone(ctx context.Context) error {
	select {
	case why := <-n.gone:
		return why
	case <-ctx.Done():
		return nil
	}
}

// errNoJoin refuses to join, and those that ask to: a new node gets its data by anti-entropy.
var errNoJoin = errors.New("node: cannot join while anti-entropy is turned off: set antientropy.enabled to true, on the members too")
