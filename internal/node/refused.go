package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/internal/cluster/copyguard"
	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
	"github.com/dunlindb/dunlin/internal/diagnose/nospace"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// refusedByMost says why most peers do not let this node in, such as that its directory
// is an older copy of itself; nil if they do.
func refusedByMost(peers []transport.PeerStatus) error {
	count := 0
	var reason *transport.RefusedError
	for _, p := range peers {
		if !p.Connected && wire.RefusalKind(p.Err) != copyguard.KindStarting && errors.As(p.Err, &reason) {
			count++
		}
	}
	if 2*count <= len(peers) {
		return nil
	}
	return fmt.Errorf("%d of %d peers refuse this node: %w", count, len(peers), reason)
}

var errHeldBack = fmt.Errorf("%w: this node has no space for the newest catalog, so its own is outdated; use another node", nospace.ErrNoSpace)

// stalled says why this node's disk keeps it from coordinating writes; nil if it does not.
func (n *Node) stalled() error {
	if n.catalog.HeldBack() {
		return errHeldBack
	}
	return n.ceiling.Stalled()
}

// stalledReads says why this node's disk keeps it from coordinating reads too, and from being ready;
// nil if it does not.
func (n *Node) stalledReads() error {
	if n.catalog.HeldBack() {
		return errHeldBack
	}
	return n.outlier.Err()
}

// stalledReplica says why this node stores no writes of other nodes; nil if it does. A disk that is
// slow, but no worse than its peers', takes them: a read may need its repair.
func (n *Node) stalledReplica() error {
	err := n.ceiling.Stalled()
	if err != nil && n.outlier.Err() == nil && n.diskWatch.Oldest().Took < diskwatch.HangsAfter {
		return nil
	}
	return err
}

// unfit says why this node coordinates no writes; nil if it does.
func (n *Node) unfit() error {
	if err := n.fitness.Fault(); err != nil {
		return err
	}
	if p := n.outcast.Load(); p != nil {
		return *p
	}
	return nil
}

// checkRefused is a job that keeps what unfit says, since asking costs a lock a
// peer. It also acts on refusals that tell of a recovery.
func (n *Node) checkRefused(context.Context) (idle bool, err error) {
	peers := n.transport.Status()
	n.learnOfRecovery(peers)
	refused := refusedByMost(peers)
	before := n.outcast.Load()
	switch {
	case refused == nil:
		n.outcast.Store(nil)
	default:
		n.outcast.Store(&refused)
		if before == nil {
			n.log.Error("this node serves no requests", "error", refused)
		}
	}
	return true, nil
}
