package antientropy

import (
	"bytes"
	"context"
	"sync"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/internal/model/record"
)

// A session reads a leaf on both sides if its hashes differ. If they differ only because the sums of
// runs count a row twice, the session changes nothing, and every round would bring another. So each
// side hashes a summed leaf while the session reads it, and records that hash instead.

const (
	recountsMax   = 256     // those of sessions that broke off stay until there are so many
	miscountedMax = 1 << 16 // about 2 MiB
)

// recount is the hash of a leaf so far. It belongs to the read that has taken it.
type recount struct {
	record.LeafCut
	summed  record.LeafContent // that it replaces
	through []byte             // all keys up to and with this one are counted
	begun   bool               // it has a ticket
	taken   bool               // recounts.mu guards it
}

// recounts is safe for concurrent use.
type recounts struct {
	mu   sync.Mutex // guards the fields below
	open map[record.Leaf]*recount
	// miscounted are the leaves whose sums were not their hash. They are hashed by reading, and so have cooldowns.
	// Otherwise each write to them would cost a session that reads all of the leaf.
	miscounted map[record.Leaf]struct{}
}

// take lends a leaf's recount to a read after a key, and release must follow. It returns nil if another
// read has the recount, or if the read would leave keys out. A new recount has not begun.
//
// Two replicas may open their sessions at once. Their reads then share one recount, which the last to
// have it completes: a second recount would void the ticket of the first.
func (rs *recounts) take(l record.Leaf, after []byte) *recount {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r := rs.open[l]
	if r == nil && after == nil {
		if rs.open == nil || len(rs.open) >= recountsMax {
			rs.open = map[record.Leaf]*recount{}
		}
		r = &recount{LeafCut: record.LeafCut{Leaf: l}}
		rs.open[l] = r
	}
	if r == nil || r.taken || bytes.Compare(after, r.through) > 0 {
		return nil
	}
	r.taken = true
	return r
}

// release ends take. The recount is forgotten unless it goes on.
func (rs *recounts) release(r *recount, goesOn bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r.taken = false
	if !goesOn && rs.open[r.Leaf] == r {
		delete(rs.open, r.Leaf)
	}
}

// judge notes whether the sums of a leaf were its hash.
func (rs *recounts) judge(read *record.LeafCut, summed *record.LeafContent) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if read.Equal(summed) {
		delete(rs.miscounted, read.Leaf)
		return
	}
	if rs.miscounted == nil || len(rs.miscounted) >= miscountedMax {
		rs.miscounted = map[record.Leaf]struct{}{}
	}
	rs.miscounted[read.Leaf] = struct{}{}
}

func (rs *recounts) isMiscounted(l record.Leaf) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	_, found := rs.miscounted[l]
	return found
}

// beginRecount does nothing unless the leaf is clean by its sums, and has nothing to purge at a horizon.
func (lr *leafReader) beginRecount(ctx context.Context, r *recount, horizon int64) {
	l := r.Leaf
	state := func() *record.LeafState {
		leaves, _ := lr.env.Leaves.InRange(ctx, l.Range) // without them there is no recount
		if s := findLeaf(leaves, l); s != nil && s.Clean && s.Summed && s.Oldest > horizon {
			return s
		}
		return nil
	}
	if state() == nil { // the cut of a dirty leaf would spoil that of hashing
		return
	}
	ticket, err := lr.env.Leaves.BeginHash(ctx, l)
	s := state() // a write may have come before the cut
	if err != nil || s == nil {
		return
	}
	r.Ticket, r.summed, r.begun = ticket, s.LeafContent, true
	r.Oldest, r.Expires, r.Dropped = s.Oldest, s.Expires, s.Dropped
}

// readAndRecount is read for a comparison, which goes through a leaf in order and may step back.
func (lr *leafReader) readAndRecount(ctx context.Context, urgent bool, p message.Part, f tree.Form, see tree.Visit) (through []byte, err error) {
	if p.Leaf.Space != record.SpaceWindows || f.Since != 0 || f.Past != tree.NoGap || lr.env.Replica.View() == nil {
		return lr.read(ctx, urgent, p, f, see)
	}
	r := lr.recounts.take(p.Leaf, p.After)
	if r == nil {
		return lr.read(ctx, urgent, p, f, see)
	}
	goesOn := false
	defer func() { lr.recounts.release(r, goesOn) }()
	if !r.begun {
		lr.beginRecount(ctx, r, f.Horizon)
	}
	if !r.begun || r.Oldest <= f.Horizon {
		return lr.read(ctx, urgent, p, f, see)
	}
	through, err = lr.read(ctx, urgent, p, f, func(key, fragment []byte, sum record.Digest, counts bool) bool {
		if bytes.Compare(key, r.through) > 0 {
			r.through = append(r.through[:0], key...)
			r.Bytes += uint64(len(key) + len(fragment))
			if counts {
				r.Add(sum)
			}
		}
		return see(key, fragment, sum, counts)
	})
	if err != nil {
		return nil, err
	}
	if through == nil && p.Through == nil {
		return nil, lr.keepRecount(ctx, r)
	}
	if through == nil && bytes.Compare(p.Through, r.through) > 0 {
		r.through = append(r.through[:0], p.Through...)
	}
	goesOn = true
	return through, nil
}

// keepRecount records the hash, unless the leaf was written meanwhile. A failure only costs another read.
func (lr *leafReader) keepRecount(ctx context.Context, r *recount) error {
	if kept, _ := lr.env.Leaves.RecordHashes(ctx, []record.LeafCut{r.LeafCut}); kept > 0 {
		lr.recounts.judge(&r.LeafCut, &r.summed)
		lr.metrics.recounted.Inc()
	}
	return ctx.Err()
}
