package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// Recover makes survivors, of which this node is one, the only voters of a cluster
// that has lost its majority for good, and begins to fill up what the others held.
// All survivors have to answer, and the newest document that one of them has is what is
// recovered; none of the others may be alive. A change on its way is aborted, or
// finished if reads ask the next replicas already. The survivor with the smallest id decides
// which recovery it is if there are several at once. Calls may be repeated, at any
// survivor.
func (c *Catalog) Recover(ctx context.Context, survivors []ring.NodeID, reason string, now time.Time, alive func(ring.NodeID) bool) error {
	survivors = sorted(survivors)
	cur, raw, err := c.prepared(ctx, survivors, reason, now, alive)
	switch {
	case errors.Is(err, document.ErrUnchanged):
		return c.spread(ctx, survivors) // who has missed it
	case err != nil:
		return err
	}
	if m, _ := cur.doc.Member(survivors[0]); m.ID == c.self {
		err = c.handleRecover(ctx, c.Hello(), raw)
	} else {
		_, err = control(ctx, c.env.Caller, m, callRecover, raw)
	}
	if err != nil {
		return document.Conflictf("survivor %s, which arbitrates recoveries, refused or did not respond: repeat the command (%v)", survivors[0], err)
	}
	c.log.Warn("RECOVERY: a majority of the members is declared dead", "generation", cur.doc.Generation+1, "survivors", survivors, "reason", reason)
	if err := c.Learner.adopt(context.WithoutCancel(ctx), raw, ""); err != nil {
		return err
	}
	return c.spread(ctx, survivors)
}

// adoptStored completes a member's adoption for which OnAdopt has failed. A stored version is decided,
// and this node may have the only copy of a stored recovery, so no message would bring that again.
func (c *Catalog) adoptStored(ctx context.Context) error {
	if c.local.current() == nil {
		return nil
	}
	return c.Learner.adopt(context.WithoutCancel(ctx), c.local.stored().raw, "")
}

// CheckRecovery returns what would keep Recover from its work. It decides no recovery, but
// catches up with the versions that are decided already.
func (c *Catalog) CheckRecovery(ctx context.Context, survivors []ring.NodeID, reason string, now time.Time, alive func(ring.NodeID) bool) error {
	if _, _, err := c.prepared(ctx, sorted(survivors), reason, now, alive); !errors.Is(err, document.ErrUnchanged) {
		return err
	}
	return nil
}

// ClearRecoveryLoss removes the record of the ranges that recoveries have lost, and counts them.
func (c *Catalog) ClearRecoveryLoss(ctx context.Context) (ranges int, err error) {
	err = c.Proposer.Propose(ctx, func(d document.Document) (document.Document, error) {
		if d.RecoveryLoss == nil {
			return d, document.ErrUnchanged
		}
		ranges = d.RecoveryLoss.Ranges.Len()
		d.RecoveryLoss = nil
		return d, nil
	})
	return ranges, err
}

// prepared is what is recovered, and what it becomes: ErrUnchanged if it was recovered
// already.
func (c *Catalog) prepared(ctx context.Context, survivors []ring.NodeID, reason string, now time.Time, alive func(ring.NodeID) bool) (cur *decided, raw []byte, err error) {
	if err := c.adoptStored(ctx); err != nil {
		return nil, nil, err
	}
	if cur, err = c.newestOf(ctx, survivors); err != nil {
		return nil, nil, err
	}
	raw, err = c.recovered(cur, document.Recovery{At: now.UTC(), By: c.self, Survivors: survivors, Reason: reason}, alive)
	return cur, raw, err
}

// sorted is a sorted copy, each once.
func sorted(ids []ring.NodeID) []ring.NodeID {
	ids = slices.Clone(ids)
	slices.SortFunc(ids, func(a, b ring.NodeID) int { return bytes.Compare(a[:], b[:]) })
	return slices.Compact(ids)
}

// newestOf asks all survivors what they have, and returns the newest of it.
func (c *Catalog) newestOf(ctx context.Context, survivors []ring.NodeID) (*decided, error) {
	cur := c.local.current()
	if cur == nil {
		return nil, ErrNoCatalog
	}
	for _, id := range survivors {
		m, ok := cur.doc.Member(id)
		if !ok || id == c.self {
			continue // strangers are refused later, for what they are
		}
		if err := c.catchUpWith(ctx, m); err != nil {
			return nil, err
		}
	}
	return c.local.current(), nil
}

func (c *Catalog) catchUpWith(ctx context.Context, m ring.Member) error {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.CallTimeout)
	defer cancel()
	at := c.env.Caller.Where(m)
	h, err := c.env.Caller.Probe(ctx, at)
	if err != nil || h.Node != m.ID {
		return document.Conflictf("survivor %s does not respond at %s: all survivors must be running (%v)", m.ID, at, err)
	}
	theirs := versionOf(h)
	if !theirs.After(c.local.current().at()) {
		return nil
	}
	if err := c.Learner.pull(ctx, m); err != nil {
		return document.Conflictf("survivor %s has the newer catalog version %s, which this node could not fetch: run the recovery on that node (%v)", m.ID, theirs, err)
	}
	return nil
}

// recovered is the encoded document of a recovery.
func (c *Catalog) recovered(cur *decided, r document.Recovery, alive func(ring.NodeID) bool) ([]byte, error) {
	d, err := cur.doc.Recovered(r, alive)
	if err != nil {
		return nil, err
	}
	cur.doc.Precede(&d, cur.hash)
	d.Generation = cur.doc.Generation + 1
	cur.doc.TrackCompleteness(&d, r.At)
	if err := renewKey(c.env.Entropy, cur.doc, &d); err != nil {
		return nil, err
	}
	if d.Proposal, err = uuid.NewRandomFromReader(c.env.Entropy); err != nil {
		return nil, fmt.Errorf("catalog: generate a proposal id: %w", err)
	}
	e, err := document.Encode(&d, cur.encoded)
	if err != nil {
		return nil, err
	}
	raw := e.Bundle(cur.encoded, 0)
	_, err = decode(raw, cur)
	return raw, err
}

// handleRecover decides on a recovery, as the survivor with the smallest id: the first
// one of a generation is the one, if this node knows nothing that it leaves out.
func (c *Catalog) handleRecover(ctx context.Context, from wire.Hello, raw []byte) error {
	next, err := c.Learner.read(ctx, raw, from.Addresses.Internode)
	if err != nil {
		return err
	}
	if err := c.recovering.acquire(ctx); err != nil {
		return fmt.Errorf("catalog: waiting for another recovery: %w", err)
	}
	defer c.recovering.release()
	if err := c.adoptStored(ctx); err != nil {
		return err
	}
	cur := c.local.current()
	if cur == nil {
		return ErrNoCatalog
	}
	if _, ok := cur.doc.Member(from.Node); !ok || next.doc.Cluster != cur.doc.Cluster || next.doc.Generation == 0 {
		return document.Invalidf("node %s is recovering another cluster", from.Node)
	}
	if cur.hash != next.hash && cur.at().After(schema.Version{Generation: next.doc.Generation - 1, Number: next.doc.Number - 1}) {
		return document.Conflictf("node %s already has catalog version %s, from another recovery or change",
			c.self, cur.doc.Version)
	}
	return c.Learner.adopt(context.WithoutCancel(ctx), raw, from.Addresses.Internode)
}

// spread has the other survivors of a recovery hear of it, and returns who has not.
func (c *Catalog) spread(ctx context.Context, survivors []ring.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.CallTimeout)
	defer cancel()
	e := c.local.current()
	others := slices.DeleteFunc(slices.Clone(e.doc.Layout.Members), func(m ring.Member) bool {
		return m.ID == c.self || !slices.Contains(survivors, m.ID)
	})
	tell := func(ctx context.Context, m ring.Member) ([]byte, error) {
		return control(ctx, c.env.Caller, m, callLearn, e.raw)
	}
	var errs []error
	for got := range askAll(ctx, others, tell) {
		if got.err != nil {
			errs = append(errs, fmt.Errorf("catalog: the cluster is recovered, but survivor %s could not be notified, and will catch up later: %w", got.from.ID, got.err))
		}
	}
	return errors.Join(errs...)
}
