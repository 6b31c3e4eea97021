package coordinator

import (
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
)

// A sick replica responds to reads, but stores no writes: its disk is full or hangs, or it sheds
// writes. It soon lacks all new rows, and a blocking read that counts it would have to repair it.
// Skipping that repair is not allowed: with the row on A alone, a read of A and sick B would return
// the row, and a later read of B and C would not. So the read discards what it has merged, and starts
// again without B (ADR 12):
//
//	what the repair meets            the next attempt          if the level needs the replica
//	a refusal                        leaves the replica out    Unavailable, with the refusal
//	silence, from a replica that     leaves the replica out    Unavailable: its disk may hang
//	  is not alive (see Patience)
//	other silence                    asks the replica last     the read goes on waiting
//
// In each case the other reads of this coordinator ask the replica last for a while, so that few
// of them need a second attempt.

// sickReplica is a replica that a request leaves out, because it has not stored a read repair.
type sickReplica struct {
	node ring.NodeID
	why  wire.Verdict
}

// sickReplicas has each node at most once. It is never changed in place.
type sickReplicas []sickReplica

func (all sickReplicas) has(node ring.NodeID) bool {
	return slices.ContainsFunc(all, func(s sickReplica) bool { return s.node == node })
}

// with adds replicas, and keeps the first reason for each node.
func (all sickReplicas) with(more ...sickReplica) sickReplicas {
	for _, s := range more {
		if !all.has(s.node) {
			all = append(slices.Clip(all), s)
		}
	}
	return all
}

// hangs is the verdict on a replica that is reachable, but not alive.
var hangs = wire.Verdict{Code: wire.Timeout, Detail: fmt.Sprintf("it has acknowledged no write for over %s, so its disk may hang", Patience)}

// describe names a node together with the reason why it has failed.
func describe(node ring.NodeID, v wire.Verdict) string {
	if v.Detail == "" {
		return fmt.Sprintf("node %s: %s", node, v.Code)
	}
	return fmt.Sprintf("node %s: %s", node, v.Detail)
}

// sickError is an Unavailable whose level needs replicas that could not be repaired.
type sickError struct {
	*quorum.UnavailableError
	sick sickReplicas
}

func (e *sickError) Unwrap() error { return e.UnavailableError }

// blameSick adds the sick ones among a range's replicas to the error that too few are left.
func (e *execution) blameSick(err *quorum.UnavailableError, replicas []uint16) error {
	var sick sickReplicas
	for _, s := range e.sick {
		member, isMember := e.view.Ring.Index(s.node)
		if !isMember || !slices.Contains(replicas, member) {
			continue
		}
		sick = append(sick, s)
		if !err.DiskFull {
			err.Detail = "the read must first repair " + describe(s.node, s.why)
			err.DiskFull = s.why.DiskFull()
		}
	}
	if len(sick) == 0 {
		return err
	}
	return &sickError{UnavailableError: err, sick: sick}
}

// blameHanging names a replica that is connected, but not alive, in the error of a write. Without
// that, the error would only count it among the dead.
func (c *Coordinator) blameHanging(err *quorum.UnavailableError, r *ring.Ring, replicas []uint16) {
	for _, member := range replicas {
		id := r.Member(member).ID
		if c.reachable(id) && !c.alive(id) {
			err.Detail = describe(id, hangs)
		}
	}
}

// avoids reports whether reads ask a reachable member last.
func (c *Coordinator) avoids(id ring.NodeID, now time.Time) bool {
	_, refuses := c.latencies.Replica(id, now)
	return refuses || !c.alive(id)
}

// noteRefusedWrite lets reads avoid a replica that is falling behind the others.
func (c *Coordinator) noteRefusedWrite(id ring.NodeID, v wire.Verdict) {
	switch {
	case v.DiskFull():
		c.latencies.Avoid(id, time.Now(), avoidFullDisk)
	case v.Code == wire.Overloaded:
		c.latencies.Refused(id, time.Now())
	}
}

// stalledReads says why this node coordinates no reads, or is nil.
func (c *Coordinator) stalledReads() error {
	if c.env.StalledReads == nil {
		return c.stalled()
	}
	return c.env.StalledReads()
}

// stalled says why this node's disk keeps it from coordinating writes, or is nil.
func (c *Coordinator) stalled() error {
	if c.env.Stalled == nil {
		return nil
	}
	return c.env.Stalled()
}
