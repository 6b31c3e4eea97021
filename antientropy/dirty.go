package antientropy

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

// This file finds the leaves that are to be hashed, in passes over all ranges.

const (
	looksAtAll = 16 // ranges that are looked at in one step
	// waitPasses is how many passes leave out a range that waits for a seal. Under steady writes all ranges
	// do, and reading their leaves in each pass would be most of what anti-entropy costs.
	waitPasses = 3
)

// sealWait is a range that had no leaf to hash, and one with unsealed rows.
type sealWait struct {
	passes int // that may still leave it out
	dirty  int // leaves that it had; one more, such as that of a deleted partition, ends the wait
}

// findDirty looks at some ranges for dirty leaves that have settled. looked is false when the pass is over.
func (h *hasher) findDirty(ctx context.Context, v *schema.View) (looked bool, err error) {
	if h.left == 0 {
		if time.Now().Before(h.pass) {
			return false, nil
		}
		h.left, h.pass = token.Ranges, time.Now().Add(h.cfg.Settle/2)
		h.heads = h.nextInterruption()
	}
	for looks := 0; h.left > 0 && looks < looksAtAll && len(h.todo) == 0; h.left-- {
		id := h.id
		h.id = (h.id + 1) % token.Ranges
		worth, err := h.worthALook(ctx, v, id)
		if worth {
			looks++
			err = h.findDueLeaves(ctx, v, id)
		}
		if err != nil {
			return true, err
		}
	}
	return h.left > 0 || len(h.todo) > 0, nil
}

// worthALook reports whether this pass reads the leaves of a range.
func (h *hasher) worthALook(ctx context.Context, v *schema.View, id token.RangeID) (bool, error) {
	if h.isCopied(id) {
		return false, nil // what is dirty now will be known when the copy ends
	}
	_, dirty := h.env.Leaves.Activity(id)
	if dirty == 0 {
		h.awaited[id] = false
		return h.purgeable(ctx, v, id)
	}
	wait := &h.waits[id]
	if wait.passes > 0 && wait.dirty == dirty && !h.full && !h.endCooldowns[id].Load() {
		wait.passes--
		return false, nil
	}
	*wait = sealWait{dirty: dirty}
	return true, nil
}

// candidates lists the leaves of a range that may be due. A clean leaf is due only if it has something to
// purge. The range's summary knows that, and reads the records once after each change, for comparisons too.
// The end of cooldowns concerns all leaves.
func (h *hasher) candidates(ctx context.Context, v *schema.View, id token.RangeID) ([]record.LeafState, error) {
	purgeable, err := h.purgeable(ctx, v, id)
	switch {
	case err != nil:
		return nil, err
	case purgeable || h.endCooldowns[id].Load():
		return h.env.Leaves.InRange(ctx, id)
	}
	return h.env.Leaves.DirtyInRange(id), nil
}

// findDueLeaves adds to hasher.todo, which is empty.
func (h *hasher) findDueLeaves(ctx context.Context, v *schema.View, id token.RangeID) error {
	leaves, err := h.candidates(ctx, v, id)
	if err != nil {
		return err
	}
	hot := h.hotLeavesDue(id)
	ended := h.endCooldowns[id].Swap(false)
	h.awaited[id] = h.awaited[id] || ended
	waits := false
	for i := range leaves {
		l := &leaves[i]
		if ended {
			delete(h.cooldowns, l.Leaf)
		}
		switch {
		case !h.awaited[id] && h.leftToSeal(v, l):
			waits = true
		case h.due(v, l, hot):
			h.todo = append(h.todo, l.Leaf)
		}
	}
	if waits && len(h.todo) == 0 {
		h.waits[id].passes = waitPasses
	}
	return nil
}
