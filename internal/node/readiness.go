package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/copyguard"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
	"github.com/dunlindb/dunlin/internal/diagnose/nospace"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node/fitness"
	"github.com/dunlindb/dunlin/internal/node/roster"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// Readiness decides whether this node should be sent requests, and which of them it may coordinate.
type Readiness struct {
	catalog   *catalog.Catalog
	transport *transport.Transport
	peers     *roster.Roster
	fitness   *fitness.Monitor
	ceiling   *fitness.Ceiling
	outlier   *fitness.Outlier
	diskWatch *diskwatch.Watch
	log       *slog.Logger

	serving   atomic.Bool           // clients are served; Unready adds what else must hold
	hadQuorum atomic.Bool           // at some time since the node began to serve
	refusal   atomic.Pointer[error] // why most peers refuse this node; nil: they do not
}

// Serving reports whether the node has started, as a member of a cluster, and is not stopping.
// It may still lack a quorum: see Unready.
func (r *Readiness) Serving() bool { return r.serving.Load() }

// Unready lists why the node should not be sent requests; none: it is ready. Only what is
// true of this node counts: for what a part of the cluster lacks, all nodes would say so at
// once, and a balancer would take all of them away.
func (r *Readiness) Unready() []string {
	if err := r.catalog.AwaitsUpgrade(); err != nil {
		return []string{err.Error()}
	}
	var reasons []string
	if r.catalog.View() == nil {
		reasons = append(reasons, "this node has not joined a cluster yet")
	}
	if !r.serving.Load() {
		reasons = append(reasons, "this node is starting or stopping")
	}
	if err := r.stalledReads(); err != nil {
		reasons = append(reasons, err.Error())
	}
	if err := r.unfit(); err != nil {
		reasons = append(reasons, err.Error())
	}
	if err := r.peers.Unresolved(); err != nil {
		reasons = append(reasons, err.Error())
	}
	if err := r.checkQuorum(); err != nil {
		reasons = append(reasons, err.Error())
		if moved := r.catalog.Moved(); moved != nil {
			reasons = append(reasons, moved.Advice())
		}
	}
	return reasons
}

// LocallyReady reports whether the node would be ready if it reached a quorum.
func (r *Readiness) LocallyReady() bool {
	return r.serving.Load() && r.stalledReads() == nil && r.unfit() == nil && r.peers.Unresolved() == nil
}

// HadQuorum reports whether the node has reached a quorum since its start.
func (r *Readiness) HadQuorum() bool { return r.hadQuorum.Load() }

// checkQuorum says why this node reaches no quorum now. If it reaches one, that is remembered.
func (r *Readiness) checkQuorum() error {
	member := r.serving.Load() // first, because a node that has not joined is not isolated either
	err := r.peers.Isolation()
	if member && err == nil {
		r.hadQuorum.Store(true)
	}
	return err
}

// watchForQuorum is a job, so that a node remembers its first quorum even if nothing probes it then.
func (r *Readiness) watchForQuorum(context.Context) (idle bool, err error) {
	if !r.HadQuorum() {
		_ = r.checkQuorum() // Unready reports the lack of one
	}
	return true, nil
}

var errHeldBack = fmt.Errorf("%w: this node has no space for the newest catalog, so its own is outdated; use another node", nospace.ErrNoSpace)

// stalled says why this node's disk keeps it from coordinating writes; nil if it does not.
func (r *Readiness) stalled() error {
	if r.catalog.HeldBack() {
		return errHeldBack
	}
	return r.ceiling.Stalled()
}

// stalledReads says why this node's disk keeps it from coordinating reads too, and from being ready;
// nil if it does not.
func (r *Readiness) stalledReads() error {
	if r.catalog.HeldBack() {
		return errHeldBack
	}
	return r.outlier.Err()
}

// stalledReplica says why this node stores no writes of other nodes; nil if it does. A disk that is
// slow, but no worse than its peers', takes them: a read may need its repair.
func (r *Readiness) stalledReplica() error {
	err := r.ceiling.Stalled()
	if err != nil && r.outlier.Err() == nil && r.diskWatch.Oldest().Took < diskwatch.HangsAfter {
		return nil
	}
	return err
}

// unfit says why this node coordinates no writes; nil if it does.
func (r *Readiness) unfit() error {
	if err := r.fitness.Fault(); err != nil {
		return err
	}
	if p := r.refusal.Load(); p != nil {
		return *p
	}
	return nil
}

// checkRefused is a job that keeps what unfit says, since asking costs a lock a
// peer. It also acts on refusals that tell of a recovery.
func (r *Readiness) checkRefused(context.Context) (idle bool, err error) {
	peers := r.transport.Status()
	r.learnOfRecovery(peers)
	refused := refusedByMost(peers)
	before := r.refusal.Load()
	switch {
	case refused == nil:
		r.refusal.Store(nil)
	default:
		r.refusal.Store(&refused)
		if before == nil {
			r.log.Error("this node serves no requests", "error", refused)
		}
	}
	return true, nil
}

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

// learnOfRecovery has the catalog ask each peer that refuses this node because of a recovery.
// Its answer ends the node.
//
// The catalog's periodic pull is not enough: it picks any member, and most were given up too.
// Meanwhile these would form quorums with each other, and acknowledge writes that are lost.
func (r *Readiness) learnOfRecovery(peers []transport.PeerStatus) {
	for _, p := range peers {
		// A survivor's own refusal of that peer has the same kind, but is no RefusedError.
		refusal, byPeer := errors.AsType[*transport.RefusedError](p.Err)
		if !byPeer || refusal.Reason.Kind != kindRecovered {
			continue
		}
		at, _ := r.catalog.Durable()
		r.catalog.Learner.LearnOf(p.ID, schema.Version{Generation: at.Generation + 1}, document.Hash{})
	}
}
