package antientropy

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/ledger"
	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/antientropy/internal/purge"
	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// keepAt is how many hashed leaves are recorded at once: recording waits for the
// disk. keepWithin is how long one may wait for others.
const (
	keepAt     = 256
	keepWithin = time.Second

	corruptMax = 1024 // leaves that are remembered not to be reported twice
)

// hasher finds leaves that were written and have settled, hashes them, and drops their garbage on the
// way. It belongs to one goroutine of Run, except for copying and endCooldowns.
type hasher struct {
	cfg         *Config
	env         *Env
	metrics     *metrics
	purge       *purge.Keeper
	ledger      *ledger.Ledger
	reader      *leafReader
	summaries   *summaryCache
	links       *links
	copiesPacks func() bool

	mu     sync.Mutex                 // guards copied
	copied map[token.RangeID]struct{} // ranges of which leaves are being copied whole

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
	alone   int       // leaves after the urgent ones that must be hashed one at a time
	full    bool      // the disk was full when the piece of work began
	// hot is when leaves of a range may be read again that do not settle: what may
	// go of them goes all the same.
	hot [token.Ranges]time.Time

	cooldowns    cooldowns
	unsaved      uint64                    // rows of the leaves that were read since cooldowns were saved
	endCooldowns [token.Ranges]atomic.Bool // any goroutine may set them
	// awaited says that a comparison has asked for a range's hashes, and not all are there yet. Its leaves
	// then wait for no seal.
	awaited [token.Ranges]bool
	waits   [token.Ranges]sealWait
}

// hotCooldown is how much longer a range's hot leaves are left alone than the last of
// them took; plainCooldown is for how many times Pace if it had nothing that may ever go.
const (
	hotCooldown   = 20
	plainCooldown = 5
)

// step does one piece of what is to be done without any peer: hashing, and now and then
// something that begins a new period. idle is how long there is nothing to do.
func (h *hasher) step(ctx context.Context) (idle time.Duration, err error) {
	v, now := h.env.Replica.View(), time.Now()
	switch {
	case v == nil:
		return h.cfg.Settle / 10, nil
	case !now.Before(h.rotate):
		h.rotate = now.Add(h.cfg.Settle)
		h.setGauges(v)
		return 0, errors.Join(h.env.Leaves.Rotate(ctx), h.saveCooldowns())
	}
	h.full = h.env.Engine.Disk.Shortfall() > 0
	worked, err := h.hash(ctx, v)
	if worked || err != nil {
		return 0, err
	}
	return h.cfg.Settle / 10, nil
}

// hash does one piece of hashing; worked is false if there is nothing to do.
func (h *hasher) hash(ctx context.Context, v *schema.View) (worked bool, err error) {
	if len(h.hashed) >= keepAt || len(h.hashed) > 0 && time.Since(h.since) >= keepWithin {
		return true, h.keep(ctx)
	}
	if h.current == nil && len(h.todo) == 0 {
		looked, err := h.findDirty(ctx, v)
		if err != nil {
			return true, err
		}
		if len(h.todo) == 0 {
			if !looked && len(h.hashed) > 0 {
				return true, h.keep(ctx)
			}
			return looked, nil
		}
	}
	if h.current == nil {
		if tried, err := h.hashAdjacent(ctx, v); tried {
			return true, err
		}
		leaf, err := h.nextLeaf(ctx, v)
		if err != nil {
			return true, err
		}
		if !h.wanted(v, leaf) || h.isCopied(leaf.Range) {
			return true, nil // not any more, or its hash comes with its rows
		}
		if !h.full && h.env.Engine.Sealed.IsSealing(leaf) {
			return true, nil // the next pass finds the seal's sum, and need not hash the rows a second time
		}
		ticket, err := h.env.Leaves.BeginHash(ctx, leaf)
		if err != nil {
			return true, err
		}
		h.current, h.after, h.sweep = &record.LeafCut{Leaf: leaf, Ticket: ticket}, nil, sweep{}
		h.current.Oldest, h.current.Expires, h.begun = record.Never, record.Never, time.Now()
		h.form = tree.Form{PurgeForm: h.purgeForm(v, leaf)}
		h.current.Dropped = uint64(len(h.form.Dropped))
		if ended, err := h.hashBySums(ctx); ended {
			return true, h.unreadable(err)
		}
	}
	if len(h.sweep.heads) > 0 {
		err = h.sweepPiece(ctx)
	} else {
		err = h.hashPiece(ctx)
	}
	return true, h.unreadable(err)
}

// nextLeaf takes one from todo, which is not empty. A pass over a large store can take hours, and
// deleted partitions must not wait for it. So the urgent leaves that are due go first now and then.
func (h *hasher) nextLeaf(ctx context.Context, v *schema.View) (record.Leaf, error) {
	if h.ahead == 0 && time.Now().After(h.heads) {
		h.heads = h.nextInterruption()
		due, err := h.urgentLeaves(ctx, v)
		if err != nil {
			return record.Leaf{}, err
		}
		h.todo, h.ahead = append(due, h.todo...), len(due)
	}
	if h.ahead > 0 {
		h.ahead--
		h.heads = h.nextInterruption() // rows get their turn too
	} else if h.alone > 0 {
		h.alone--
	}
	leaf := h.todo[0]
	h.todo = h.todo[1:]
	return leaf, nil
}

// nextInterruption is when a long pass is next interrupted for urgent leaves.
func (h *hasher) nextInterruption() time.Time {
	if h.full {
		return time.Now().Add(min(h.cfg.Settle, h.cfg.Purge.Every))
	}
	return time.Now().Add(h.cfg.Purge.Every)
}

// urgentLeaves lists the due leaves of all ranges that must not wait for a long pass: those of
// partition headers, and on a full disk those whose rows these headers may shadow.
func (h *hasher) urgentLeaves(ctx context.Context, v *schema.View) (due []record.Leaf, err error) {
	for id := range token.RangeID(token.Ranges) {
		leaves, err := h.env.Leaves.InRange(ctx, id)
		if err != nil {
			return nil, err
		}
		var heads []record.Leaf // they precede the other leaves of their table
		for i := range leaves {
			l := &leaves[i]
			isHeads := l.Space == record.SpaceHeads
			urgent := isHeads || (h.full && slices.ContainsFunc(heads, l.HasRowsOf))
			if !urgent || !h.due(v, l, false) {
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
func (h *hasher) due(v *schema.View, l *record.LeafState, hot bool) bool {
	due := hot || !l.Recent
	if l.Clean {
		due = h.purgeableLeaf(v, l)
	}
	return due && h.wanted(v, l.Leaf) && h.worthReading(v, l)
}

// unreadable leaves a leaf that cannot be read or purged as it was; it is tried
// again in the next pass.
func (h *hasher) unreadable(err error) error {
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
		h.env.Logger.Error("anti-entropy: skipped an unreadable Merkle leaf", "table", c.Table, "range", c.Range, "error", err)
	}
	return nil
}

// hashPiece reads one piece of the current leaf, and drops what may go of it.
func (h *hasher) hashPiece(ctx context.Context) error {
	c := h.current
	at, err := h.reader.walk(ctx, false, tree.Span{Leaf: c.Leaf, After: h.after}, h.form, func(key, fragment []byte, sum record.Digest, counts bool) bool {
		addKey(&c.LeafContent, key, fragment, sum, counts)
		return true
	})
	if err != nil {
		return err
	}
	delete(h.corrupt, c.Leaf)
	if c.Space == record.SpaceWindows {
		h.metrics.sealedRead.Add(float64(at.Rows))
	}
	c.Oldest, c.Expires = min(c.Oldest, at.Oldest), min(c.Expires, at.Expires)
	h.after = at.Through
	if c.Space == record.SpaceHeads {
		if h.sweep = (sweep{keys: at.Purgeable, heads: at.Heads}); len(at.Heads) > 0 {
			return nil // first the rows that they hide
		}
	} else if err := h.purgeRows(ctx, c, at.Purgeable); err != nil {
		return err
	}
	h.hashedPiece()
	return nil
}

// addKey adds what a tree.Visit is shown to the content of its leaf.
func addKey(c *record.LeafContent, key, fragment []byte, sum record.Digest, counts bool) {
	c.Bytes += uint64(len(key) + len(fragment))
	if counts {
		c.Add(sum)
	}
}

// hashedPiece ends a piece, and the leaf if it was the last.
func (h *hasher) hashedPiece() {
	if h.after != nil {
		return
	}
	if len(h.hashed) == 0 {
		h.since = time.Now()
	}
	if now, id := time.Now(), h.current.Range; now.Before(h.hot[id]) {
		h.hot[id] = h.hot[id].Add(hotCooldown * now.Sub(h.begun))
		if h.current.Oldest == record.Never {
			h.hot[id] = h.hot[id].Add(plainCooldown * h.cfg.Purge.Pace)
		}
	}
	if h.summed != nil {
		h.reader.recounts.judge(h.current, h.summed)
	}
	h.cooldowns.begin(time.Now(), h.current)
	h.unsaved += h.current.Keys
	h.hashed, h.current = append(h.hashed, *h.current), nil
	h.metrics.leaves.Inc()
}

// isCopied reports whether leaves of a range are being copied whole. To hash one meanwhile would be in
// vain, and end what is known of the copy.
func (h *hasher) isCopied(id token.RangeID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, copied := h.copied[id]
	return copied
}

// copying begins the copy of a range's leaves; what it returns ends it.
func (h *hasher) copying(id token.RangeID) (end func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.copied[id] = struct{}{}
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.copied, id)
	}
}

// keep records what was hashed.
func (h *hasher) keep(ctx context.Context) error {
	_, err := h.env.Leaves.RecordHashes(ctx, h.hashed)
	if err == nil || len(h.hashed) >= 4*keepAt {
		h.hashed = nil // else once more, when the committers have room
	}
	return err
}

// wanted reports whether this node compares a leaf with anybody.
func (h *hasher) wanted(v *schema.View, l record.Leaf) bool {
	table := v.Table(l.Table)
	if table == nil {
		return false
	}
	t := overlap.Range{Placement: table.Placement, ID: l.Range}
	return overlap.Covers(v, t, l) && overlap.Holds(v, t, h.env.Self) && !h.awaitsPacks(v, t, l)
}

// hashBySums ends the current leaf, which has just been cut, unless the leaf must be read.
func (h *hasher) hashBySums(ctx context.Context) (ended bool, err error) {
	c := h.current
	sum, usable, err := h.reader.sumLeaf(ctx, false, c.Leaf)
	h.summed = nil
	switch {
	case err != nil:
		return true, err
	case sum.Busy && !h.full: // on a full disk no seal comes, and the leaf's garbage must go
		h.current = nil // the next pass comes back to the leaf
	case !usable:
		return false, nil
	case h.reader.recounts.isMiscounted(c.Leaf):
		h.summed = &sum.LeafContent
		return false, nil
	default:
		c.LeafContent = sum.LeafContent
		h.hashedPiece()
		h.metrics.summed.Inc()
	}
	// The cooldown follows what was read, and not the size of the leaf.
	read := record.LeafCut{Leaf: c.Leaf}
	read.Keys, read.Dropped = uint64(sum.Read+sum.Runs), sum.Dropped
	h.cooldowns.begin(time.Now(), &read)
	return true, nil
}

// awaitsPacks reports whether a head start may yet add to a leaf, whose hash would then be in vain.
func (h *hasher) awaitsPacks(v *schema.View, t overlap.Range, l record.Leaf) bool {
	return h.copiesPacks() && l.Space == record.SpaceWindows && overlap.Gains(v, t, h.env.Self)
}

// setGauges exports how far hashing and verification are.
func (h *hasher) setGauges(v *schema.View) {
	_, all := h.ledger.CountAll(v)
	h.metrics.oldest.Set(all.Oldest.Seconds())
	h.metrics.never.Set(float64(all.Never))
	clean, dirty := 0, 0
	for _, t := range h.summaries.leafCounts() {
		clean, dirty = clean+t.clean, dirty+t.dirty
	}
	h.metrics.clean.Set(float64(clean))
	h.metrics.dirty.Set(float64(dirty))
	h.metrics.waiting.Set(0)
	if oldest := h.summaries.oldestDeletion(v); oldest < record.Never {
		h.metrics.waiting.Set(max(0, h.env.Clock.Physical().Sub(time.Unix(oldest, 0)).Seconds()))
	}
}
