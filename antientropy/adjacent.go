package antientropy

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Scattered writes to a table without windows leave many dirty leaves of a few rows each. Such a leaf's
// hash costs mostly a ticket, iterators and seeks. So adjacent leaves share one ticket and one walk.
//
// That is only a shortcut. It drops no garbage: a leaf that needs more than a hash, or cannot be read,
// stays in hasher.todo, and is read alone.
//
// A walk that ends before a gap may have finished earlier leaves. That is safe because rows without
// windows are dropped only after their leaves' tickets were replaced. It is not true of windows.

// adjacentRowsMax is the size from which a leaf gains nothing by sharing, and may not fit into a piece.
const adjacentRowsMax = 256

// hashAdjacent hashes the first leaves of hasher.todo in one walk, and removes those that it has finished.
// It reports whether it has tried.
func (h *hasher) hashAdjacent(ctx context.Context, v *schema.View) (tried bool, err error) {
	leaves := h.adjacentLeaves(v)
	if len(leaves) < 2 {
		return false, nil
	}
	ticket, err := h.env.Leaves.BeginHash(ctx, leaves...)
	if err != nil {
		return true, err
	}
	began := time.Now()
	contents := h.readAdjacent(ctx, v, leaves)
	for i, content := range contents {
		delete(h.corrupt, leaves[i])
		h.current = &record.LeafCut{Leaf: leaves[i], Ticket: ticket, LeafContent: content}
		h.after, h.summed, h.begun = nil, nil, began
		h.hashedPiece()
		began = time.Now() // the first leaf has paid for the walk
	}
	h.todo = h.todo[len(contents):]
	// The rest are hashed alone, or each large leaf would begin a walk that cannot finish it.
	h.alone = len(leaves) - len(contents)
	return true, ctx.Err()
}

// adjacentLeaves returns the first leaves of hasher.todo, as far as they may share a walk.
func (h *hasher) adjacentLeaves(v *schema.View) []record.Leaf {
	next := h.todo[0]
	isUrgentDue := h.ahead > 0 || time.Now().After(h.heads)
	if h.alone > 0 || isUrgentDue || next.Space != record.SpaceRows || !h.wanted(v, next) || h.isCopied(next.Range) {
		return nil
	}
	for i, leaf := range h.todo {
		isLarge := h.cooldowns[leaf].rows >= adjacentRowsMax
		if leaf != next || isLarge || h.env.Leaves.MayHaveGarbage(leaf, record.Never) {
			return h.todo[:i]
		}
		next = next.Advance(1)
	}
	return h.todo
}

// readAdjacent reads one piece, and returns the contents of the leaves that it has read to their end.
// It returns none if the piece has met an error, or anything that may ever be dropped.
func (h *hasher) readAdjacent(ctx context.Context, v *schema.View, leaves []record.Leaf) []record.LeafContent {
	form := tree.Form{PurgeForm: h.purgeForm(v, leaves[0])}
	contents := make([]record.LeafContent, len(leaves))
	for i := range contents {
		contents[i] = record.LeafContent{Oldest: record.Never, Expires: record.Never, Dropped: uint64(len(form.Dropped))}
	}
	reached := 0 // the leaf of the last key
	span := tree.Span{Leaf: leaves[0], Following: uint8(len(leaves) - 1)}
	at, err := h.reader.walk(ctx, false, span, form, func(key, fragment []byte, sum record.Digest, counts bool) bool {
		t, _ := record.KeyToken(key) // the walk has parsed the key
		reached = int(record.PartOf(t) - leaves[0].Part)
		addKey(&contents[reached], key, fragment, sum, counts)
		return true
	})
	switch {
	case err != nil || len(at.Purgeable) > 0 || min(at.Oldest, at.Expires) < record.Never:
		return nil
	case at.Through != nil:
		return contents[:reached]
	}
	return contents
}
