package antientropy

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// keepAt is how many hashed leaves are recorded at once: recording waits for the
// disk. keepWithin is how long one may wait for others.
const (
	keepAt     = 64
	keepWithin = time.Second

	corruptMax = 1024 // leaves that are remembered not to be reported twice
)

// hashing finds leaves that were written and have settled, and hashes them.
type hashing struct {
	id      token.RangeID // that comes next
	left    int           // ranges, of this pass
	pass    time.Time     // when the next one may begin
	todo    []record.Leaf
	current *record.LeafCut
	form    tree.Form
	after   []byte
	summed  *record.LeafContent // of the current leaf, if it is read because its sums once miscounted it
	sweep   sweep               // of the current leaf, if it has heads that may go
	hashed  []record.LeafCut    // not recorded
	since   time.Time           // when the first of them was hashed
	corrupt map[record.Leaf]struct{}
	begun   time.Time // the current leaf was
	rotate  time.Time // when the next period of settling begins
	heads   time.Time // when a long pass is next interrupted for urgent leaves
	ahead   int       // such leaves at the front of todo
	full    bool      // the disk was full when the piece of work began
	// hot is when leaves of a range may be read again that do not settle: what may
	// go of them goes all the same.
	hot [token.Ranges]time.Time

	rests    rests
	unsaved  uint64                    // rows of the leaves that were read since rests were saved
	endRests [token.Ranges]atomic.Bool // any goroutine may set them
	// awaited says that a comparison has asked for a range's hashes, and not all are there yet. Its leaves
	// then wait for no seal.
	awaited [token.Ranges]bool
	waits   [token.Ranges]sealWait
}

// hotRest is how much longer a range's hot leaves are left alone than the last of
// them took; plainRest is for how many times Pace if it had nothing that may ever go.
const (
	hotRest   = 20
	plainRest = 5
)

// tend does one piece of what is to be done without any peer: hashing, and now and then
// something that begins a new period. idle is how long there is nothing to do.
func (a *AntiEntropy) tend(ctx context.Context) (idle time.Duration, err error) {
	h, v, now := &a.hashing, a.env.Replica.View(), time.Now()
	switch {
	case v == nil:
		return a.cfg.Settle / 10, nil
	case !now.Before(h.rotate):
		h.rotate = now.Add(a.cfg.Settle)
		a.refresh(v)
		return 0, errors.Join(a.env.Marks.Rotate(ctx), a.saveRests(v))
	}
	h.full = a.env.Engine.Disk.Shortfall() > 0
	worked, err := a.hash(ctx, v)
	if worked || err != nil {
		return 0, err
	}
	return a.cfg.Settle / 10, nil
}

// hash does one piece of hashing; worked is false if there is nothing to do.
func (a *AntiEntropy) hash(ctx context.Context, v *schema.View) (worked bool, err error) {
	h := &a.hashing
	if len(h.hashed) >= keepAt || len(h.hashed) > 0 && time.Since(h.since) >= keepWithin {
		return true, a.keep(ctx)
	}
	if h.current == nil && len(h.todo) == 0 {
		looked, err := a.findDirty(ctx, v)
		if err != nil {
			return true, err
		}
		if len(h.todo) == 0 {
			if !looked && len(h.hashed) > 0 {
				return true, a.keep(ctx)
			}
			return looked, nil
		}
	}
	if h.current == nil {
		leaf, err := a.nextLeaf(ctx, v)
		if err != nil {
			return true, err
		}
		if !a.wanted(v, leaf) || a.isCopied(leaf.Range) {
			return true, nil // not any more, or its hash comes with its rows
		}
		if !h.full && a.env.Engine.Sealed.IsSealing(leaf) {
			return true, nil // the next pass finds the seal's sum, and need not hash the rows a second time
		}
		ticket, err := a.env.Marks.BeginHash(ctx, leaf)
		if err != nil {
			return true, err
		}
		h.current, h.after, h.sweep = &record.LeafCut{Leaf: leaf, Ticket: ticket}, nil, sweep{}
		h.current.Oldest, h.current.Expires, h.begun = record.Never, record.Never, time.Now()
		h.form = tree.Form{PurgeForm: a.purgeForm(v, leaf)}
		h.current.Dropped = uint64(len(h.form.Dropped))
		if ended, err := a.hashBySums(ctx); ended {
			return true, a.unreadable(err)
		}
	}
	if len(h.sweep.heads) > 0 {
		err = a.sweepPiece(ctx)
	} else {
		err = a.hashPiece(ctx)
	}
	return true, a.unreadable(err)
}

// nextLeaf takes one from todo, which is not empty. A pass over a large store can take hours, and
// deleted partitions must not wait for it. So the urgent leaves that are due go first now and then.
func (a *AntiEntropy) nextLeaf(ctx context.Context, v *schema.View) (record.Leaf, error) {
	h := &a.hashing
	if h.ahead == 0 && time.Now().After(h.heads) {
		h.heads = a.nextInterruption()
		due, err := a.urgentLeaves(ctx, v)
		if err != nil {
			return record.Leaf{}, err
		}
		h.todo, h.ahead = append(due, h.todo...), len(due)
	}
	if h.ahead > 0 {
		h.ahead--
		h.heads = a.nextInterruption() // rows get their turn too
	}
	leaf := h.todo[0]
	h.todo = h.todo[1:]
	return leaf, nil
}

// nextInterruption is when a long pass is next interrupted for urgent leaves.
func (a *AntiEntropy) nextInterruption() time.Time {
	if a.hashing.full {
		return time.Now().Add(min(a.cfg.Settle, a.cfg.Purge.Every))
	}
	return time.Now().Add(a.cfg.Purge.Every)
}

// urgentLeaves lists the due leaves of all ranges that must not wait for a long pass: those of
// partition headers, and on a full disk those whose rows these headers may shadow.
func (a *AntiEntropy) urgentLeaves(ctx context.Context, v *schema.View) (due []record.Leaf, err error) {
	for id := range token.RangeID(token.Ranges) {
		leaves, err := a.env.Marks.InRange(ctx, id)
		if err != nil {
			return nil, err
		}
		var heads []record.Leaf // they precede the other leaves of their table
		for i := range leaves {
			l := &leaves[i]
			isHeads := l.Space == record.SpaceHeads
			urgent := isHeads || a.hashing.full && slices.ContainsFunc(heads, l.HasRowsOf)
			if !urgent || !a.due(v, l, false) {
				continue
			}
			due = append(due, l.Leaf)
			if isHeads {
				heads = append(heads, l.Leaf)
			}
		}
	}
	return due, nil
}

// due reports whether a leaf is to be read now. hot says that it need not have settled.
func (a *AntiEntropy) due(v *schema.View, l *record.LeafState, hot bool) bool {
	due := hot || !l.Recent
	if l.Clean {
		due = a.purgeableLeaf(v, l)
	}
	return due && a.wanted(v, l.Leaf) && a.worthReading(v, l)
}

// unreadable leaves a leaf that cannot be read or purged as it was; it is tried
// again in the next pass.
func (a *AntiEntropy) unreadable(err error) error {
	h := &a.hashing
	if err == nil {
		return nil
	}
	c := h.current
	h.current = nil
	if errors.Is(err, storage.ErrGap) {
		return nil
	}
	if !errors.Is(err, storage.ErrCorrupt) {
		return err
	}
	if _, told := h.corrupt[c.Leaf]; !told && len(h.corrupt) < corruptMax {
		h.corrupt[c.Leaf] = struct{}{}
		a.env.Logger.Error("anti-entropy: skipped an unreadable Merkle leaf", "table", c.Table, "range", c.Range, "error", err)
	}
	return nil
}

// hashPiece reads one piece of the current leaf, and drops what may go of it.
func (a *AntiEntropy) hashPiece(ctx context.Context) error {
	h := &a.hashing
	c := h.current
	at, err := a.reader.walk(ctx, false, tree.Span{Leaf: c.Leaf, After: h.after}, h.form, func(key, fragment []byte, sum record.Digest, counts bool) bool {
		c.Bytes += uint64(len(key) + len(fragment))
		if counts {
			c.LeafContent.Add(sum)
		}
		return true
	})
	if err != nil {
		return err
	}
	delete(h.corrupt, c.Leaf)
	if c.Space == record.SpaceWindows {
		a.metrics.sealedRead.Add(float64(at.Rows))
	}
	c.Oldest, c.Expires = min(c.Oldest, at.Oldest), min(c.Expires, at.Expires)
	h.after = at.Through
	if c.Space == record.SpaceHeads {
		if h.sweep = (sweep{keys: at.Purgeable, heads: at.Heads}); len(at.Heads) > 0 {
			return nil // first the rows that they hide
		}
	} else if err := a.purgeRows(ctx, c, at.Purgeable); err != nil {
		return err
	}
	a.hashedPiece()
	return nil
}

// hashedPiece ends a piece, and the leaf if it was the last.
func (a *AntiEntropy) hashedPiece() {
	h := &a.hashing
	if h.after != nil {
		return
	}
	if len(h.hashed) == 0 {
		h.since = time.Now()
	}
	if now, id := time.Now(), h.current.Range; now.Before(h.hot[id]) {
		h.hot[id] = h.hot[id].Add(hotRest * now.Sub(h.begun))
		if h.current.Oldest == record.Never {
			h.hot[id] = h.hot[id].Add(plainRest * a.cfg.Purge.Pace)
		}
	}
	if h.summed != nil {
		a.reader.recounts.judge(h.current, h.summed)
	}
	h.rests.begin(time.Now(), h.current)
	h.unsaved += h.current.Keys
	h.hashed, h.current = append(h.hashed, *h.current), nil
	a.metrics.leaves.Inc()
}

// isCopied reports whether leaves of a range are being copied whole. To hash one meanwhile would be in
// vain, and end what is known of the copy.
func (a *AntiEntropy) isCopied(id token.RangeID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, copied := a.copied[id]
	return copied
}

// copying begins the copy of a range's leaves; what it returns ends it.
func (a *AntiEntropy) copying(id token.RangeID) (end func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.copied[id] = struct{}{}
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.copied, id)
	}
}

// keepCopies records leaves that were copied whole.
func (a *AntiEntropy) keepCopies(ctx context.Context, c copies) error {
	cuts := make([]record.LeafCut, 0, len(c.leaves))
	for l, content := range c.leaves {
		cuts = append(cuts, record.LeafCut{Leaf: l, LeafContent: *content, Ticket: c.ticket})
	}
	_, err := a.env.Marks.RecordHashes(ctx, cuts)
	return err
}

// keep records what was hashed.
func (a *AntiEntropy) keep(ctx context.Context) error {
	h := &a.hashing
	_, err := a.env.Marks.RecordHashes(ctx, h.hashed)
	if err == nil || len(h.hashed) >= 4*keepAt {
		h.hashed = nil // else once more, when the committers have room
	}
	return err
}

// wanted reports whether this node compares a leaf with anybody.
func (a *AntiEntropy) wanted(v *schema.View, l record.Leaf) bool {
	table := v.Table(l.Table)
	if table == nil {
		return false
	}
	t := overlap.Range{Placement: table.Placement, ID: l.Range}
	return overlap.Covers(v, t, l) && overlap.Holds(v, t, a.env.Self) && !a.awaitsPacks(v, t, l)
}
