package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// Recovery begins a new generation of the document, without votes, after the loss of a majority.
type Recovery struct {
	cfg     Config
	self    ring.NodeID
	local   *localCopy
	learner *Learner
	caller  Caller
	entropy io.Reader
	log     *slog.Logger

	arbitrating slot // guards the decision on a recovery
}

// Recover makes survivors, of which this node is one, the only voters of a cluster
// that has lost its majority for good, and begins to fill up what the others held.
// All survivors have to answer, and the newest document that one of them has is what is
// recovered; none of the others may be alive. A change on its way is aborted, or
// finished if reads ask the next replicas already. The survivor with the smallest id decides
// which recovery it is if there are several at once. Calls may be repeated, at any
// survivor.
func (r *Recovery) Recover(ctx context.Context, survivors []ring.NodeID, reason string, now time.Time, alive func(ring.NodeID) bool) error {
	survivors = sorted(survivors)
	cur, raw, err := r.prepare(ctx, survivors, reason, now, alive)
	switch {
	case errors.Is(err, document.ErrUnchanged):
		return r.notifySurvivors(ctx, survivors) // who has missed it
	case err != nil:
		return err
	}
	if m, _ := cur.doc.Member(survivors[0]); m.ID == r.self {
		err = r.arbitrate(ctx, r.self, r.cfg.Addresses.Internode, raw)
	} else {
		_, err = control(ctx, r.caller, m, callRecover, raw)
	}
	if err != nil {
		return document.Conflictf("survivor %s, which arbitrates recoveries, refused or did not respond: repeat the command (%v)", survivors[0], err)
	}
	r.log.Warn("RECOVERY: a majority of the members is declared dead", "generation", cur.doc.Generation+1, "survivors", survivors, "reason", reason)
	if err := r.learner.adopt(context.WithoutCancel(ctx), raw, ""); err != nil {
		return err
	}
	return r.notifySurvivors(ctx, survivors)
}

// adoptStored completes a member's adoption for which OnAdopt has failed. A stored version is decided,
// and this node may have the only copy of a stored recovery, so no message would bring that again.
func (r *Recovery) adoptStored(ctx context.Context) error {
	if r.local.current() == nil {
		return nil
	}
	return r.learner.adopt(context.WithoutCancel(ctx), r.local.stored().raw, "")
}

// Check returns what would keep Recover from its work. It decides no recovery, but
// catches up with the versions that are decided already.
func (r *Recovery) Check(ctx context.Context, survivors []ring.NodeID, reason string, now time.Time, alive func(ring.NodeID) bool) error {
	if _, _, err := r.prepare(ctx, sorted(survivors), reason, now, alive); !errors.Is(err, document.ErrUnchanged) {
		return err
	}
	return nil
}

// prepare returns what is recovered, and what it becomes: ErrUnchanged if it was recovered
// already.
func (r *Recovery) prepare(ctx context.Context, survivors []ring.NodeID, reason string, now time.Time, alive func(ring.NodeID) bool) (cur *decided, raw []byte, err error) {
	if err := r.adoptStored(ctx); err != nil {
		return nil, nil, err
	}
	if cur, err = r.newestOf(ctx, survivors); err != nil {
		return nil, nil, err
	}
	raw, err = r.encode(cur, document.Recovery{At: now.UTC(), By: r.self, Survivors: survivors, Reason: reason}, alive)
	return cur, raw, err
}

// sorted is a sorted copy, each once.
func sorted(ids []ring.NodeID) []ring.NodeID {
	ids = slices.Clone(ids)
	slices.SortFunc(ids, func(a, b ring.NodeID) int { return bytes.Compare(a[:], b[:]) })
	return slices.Compact(ids)
}

// newestOf asks all survivors what they have, and returns the newest of it.
func (r *Recovery) newestOf(ctx context.Context, survivors []ring.NodeID) (*decided, error) {
	cur := r.local.current()
	if cur == nil {
		return nil, ErrNoCatalog
	}
	for _, id := range survivors {
		m, ok := cur.doc.Member(id)
		if !ok || id == r.self {
			continue // an id that is no member is refused later
		}
		if err := r.catchUpWith(ctx, m); err != nil {
			return nil, err
		}
	}
	return r.local.current(), nil
}

func (r *Recovery) catchUpWith(ctx context.Context, m ring.Member) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	at := r.caller.Where(m)
	h, err := r.caller.Probe(ctx, at)
	if err != nil || h.Node != m.ID {
		return document.Conflictf("survivor %s does not respond at %s: all survivors must be running (%v)", m.ID, at, err)
	}
	theirs := versionOf(h)
	if !theirs.After(r.local.current().at()) {
		return nil
	}
	if err := r.learner.pull(ctx, m); err != nil {
		return document.Conflictf("survivor %s has the newer catalog version %s, which this node could not fetch: run the recovery on that node (%v)", m.ID, theirs, err)
	}
	return nil
}

// encode returns the encoded document of a recovery.
func (r *Recovery) encode(cur *decided, record document.Recovery, alive func(ring.NodeID) bool) ([]byte, error) {
	d, err := cur.doc.Recovered(record, alive)
	if err != nil {
		return nil, err
	}
	cur.doc.Precede(&d, cur.hash)
	d.Generation = cur.doc.Generation + 1
	cur.doc.TrackCompleteness(&d, record.At)
	if err := renewKey(r.entropy, cur.doc, &d); err != nil {
		return nil, err
	}
	if d.Proposal, err = uuid.NewRandomFromReader(r.entropy); err != nil {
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

// arbitrate decides on a recovery, as the survivor with the smallest id: the first
// one of a generation is the one, if this node knows nothing that it leaves out.
func (r *Recovery) arbitrate(ctx context.Context, from ring.NodeID, address string, raw []byte) error {
	next, err := r.learner.read(ctx, raw, address)
	if err != nil {
		return err
	}
	if err := r.arbitrating.acquire(ctx); err != nil {
		return fmt.Errorf("catalog: waiting for another recovery: %w", err)
	}
	defer r.arbitrating.release()
	if err := r.adoptStored(ctx); err != nil {
		return err
	}
	cur := r.local.current()
	if cur == nil {
		return ErrNoCatalog
	}
	if _, ok := cur.doc.Member(from); !ok || next.doc.Cluster != cur.doc.Cluster || next.doc.Generation == 0 {
		return document.Invalidf("node %s is recovering another cluster", from)
	}
	if cur.hash != next.hash && cur.at().After(schema.Version{Generation: next.doc.Generation - 1, Number: next.doc.Number - 1}) {
		return document.Conflictf("node %s already has catalog version %s, from another recovery or change",
			r.self, cur.doc.Version)
	}
	return r.learner.adopt(context.WithoutCancel(ctx), raw, address)
}

// notifySurvivors has the other survivors of a recovery hear of it, and returns who has not.
func (r *Recovery) notifySurvivors(ctx context.Context, survivors []ring.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	e := r.local.current()
	others := slices.DeleteFunc(slices.Clone(e.doc.Layout.Members), func(m ring.Member) bool {
		return m.ID == r.self || !slices.Contains(survivors, m.ID)
	})
	tell := func(ctx context.Context, m ring.Member) ([]byte, error) {
		return control(ctx, r.caller, m, callLearn, e.raw)
	}
	var errs []error
	for got := range askAll(ctx, others, tell) {
		if got.err != nil {
			errs = append(errs, fmt.Errorf("catalog: the cluster is recovered, but survivor %s could not be notified, and will catch up later: %w", got.from.ID, got.err))
		}
	}
	return errors.Join(errs...)
}
