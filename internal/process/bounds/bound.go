package bounds

import (
	"context"
	"fmt"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Silence is how long a holder must have waited for its client before others may
// have its place.
const Silence = 500 * time.Millisecond

// Patience is how long most wait for a place.
const Patience = 2 * Silence

// FullError says that a bound is full.
type FullError struct {
	What  string
	Size  int64
	Ended bool // the holder had its place, until others needed it
}

func (e *FullError) Error() string {
	if e.Ended {
		return fmt.Sprintf("this node is at its limit of %d %s, and evicted this request because its client had been idle longest", e.Size, e.What)
	}
	return fmt.Sprintf("this node is at its limit of %d %s", e.Size, e.What)
}

// Bound is a number of places, or of bytes.
type Bound struct {
	what     string
	size     int64
	patience time.Duration // 0: any
	places   bool          // of whole requests
	strict   bool          // also with a holder that is alone
	shards   []shard       // the fast path; none on a small machine
	turn     atomic.Uint32 // spreads new holders over the shards

	mu      sync.Mutex // guards the fields below
	calm    int        // releases in a row that left the bound nearly empty, while the shards are closed
	sharded bool       // the shards are open
	used    int64
	holders map[*Holder]int64
	parties map[string]int64
	queue   []*waiter
	waiting map[string]int // of the queue, by party
	asked   int64          // by those of the queue that have some
	silent  []silent       // who had waited long enough for their clients at the last look, in the order to end them
	next    time.Time      // until then no others can have
	load    Load
}

// Load is how a bound fares.
type Load struct {
	Used           int64
	Ended, Refused int64 // holders, since the start
}

type waiter struct {
	holder  *Holder
	n       int64
	more    bool          // the holder has some, and may already use what it asks for
	granted chan struct{} // closed
}

// New makes a bound; what it counts is for errors. patience is how long anybody
// waits; 0 is as long as its context lasts.
func New(what string, size int64, patience time.Duration) *Bound {
	b := &Bound{what: what, size: size, patience: patience, holders: map[*Holder]int64{}, parties: map[string]int64{}, waiting: map[string]int{}}
	b.makeShards(shardsFor(runtime.GOMAXPROCS(0)))
	return b
}

// NewPlaces makes a bound of what requests hold from their beginning to their end.
func NewPlaces(what string, size int64, patience time.Duration) *Bound {
	b := New(what, size, patience)
	b.places = true
	return b
}

// Load tells how the bound fares.
func (b *Bound) Load() Load {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.load
	l.Used = b.used + b.usedInShards()
	return l
}

// Take takes n for a holder, and waits for it if need be; but not if all who have some
// would wait for one another. The error is a *FullError, or why ctx ended.
func (b *Bound) Take(ctx context.Context, h *Holder, n int64) error {
	if b.takeFast(h, n) {
		h.took(b)
		return nil
	}
	b.mu.Lock()
	b.closeShards()
	if b.fits(h, n) {
		b.grant(h, n)
		b.mu.Unlock()
		h.took(b)
		return nil
	}
	if b.patience > 0 && b.crowded(h, n) {
		b.load.Refused++
		b.mu.Unlock()
		return b.full()
	}
	w := b.enqueue(h, n)
	b.mu.Unlock()
	err := b.await(ctx, w)
	if err == nil {
		h.took(b)
	}
	return err
}

func (b *Bound) full() error { return &FullError{What: b.what, Size: b.size} }

// await returns when a waiter has what it asked for, or its time is up.
func (b *Bound) await(ctx context.Context, w *waiter) error {
	var late <-chan time.Time
	if b.patience > 0 {
		timer := time.NewTimer(b.patience)
		defer timer.Stop()
		late = timer.C
	}
	err := error(nil)
	for err == nil {
		var ended []*Holder
		b.mu.Lock()
		if len(b.queue) > 0 && b.queue[0] == w { // for all
			ended = b.settle(time.Now())
		}
		next := b.next
		b.mu.Unlock()
		halt(ended)
		look := time.NewTimer(max(time.Until(next), Silence/10))
		select {
		case <-w.granted:
			look.Stop()
			return nil
		case <-ctx.Done():
			err = context.Cause(ctx)
		case <-late:
			err = b.full()
		case <-look.C:
		}
		look.Stop()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.dequeue(w) {
		return nil // at the last moment
	}
	b.load.Refused++
	return err
}

// Give gives back n of what a holder has.
func (b *Bound) Give(h *Holder, n int64) {
	n -= b.giveFast(h, n)
	if n == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.release(h, n)
	b.serve()
	b.reopenShards()
}

// leave gives back all of it.
func (b *Bound) leave(h *Holder) {
	b.giveFast(h, math.MaxInt64)
	if !h.central.Load() {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if n, ok := b.holders[h]; ok {
		b.release(h, n)
		b.serve()
		b.reopenShards()
	}
}

// move counts what a holder has for another party. It must not be waiting.
func (b *Bound) move(h *Holder, party string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closeShards()
	if n := b.holders[h]; n > 0 {
		b.release(h, n)
		h.party = party
		b.grant(h, n)
	}
}

// The methods below are called with the mutex held.

func (b *Bound) enqueue(h *Holder, n int64) *waiter {
	w := &waiter{h, n, b.holders[h] > 0, make(chan struct{})}
	b.queue = append(b.queue, w)
	b.waiting[h.party]++
	if w.more {
		b.asked += n
	}
	return w
}

// dequeue ends a wait; true: it was granted before.
func (b *Bound) dequeue(w *waiter) bool {
	i := slices.Index(b.queue, w)
	if i < 0 {
		return true
	}
	b.queue = slices.Delete(b.queue, i, i+1)
	if b.waiting[w.holder.party]--; b.waiting[w.holder.party] == 0 {
		delete(b.waiting, w.holder.party)
	}
	if w.more {
		b.asked -= w.n
	}
	return false
}

// fits reports whether a holder may have n more now. A holder may have more than
// the size if it is alone.
func (b *Bound) fits(h *Holder, n int64) bool {
	return (b.used+n <= b.size || b.used == b.holders[h] && !b.strict) && !b.barred(h.party, n) && !b.reserved(h, n)
}

// reserved reports whether a user would take of the last eighth of a strict bound. That is left to
// other users: what the node is at work for cannot be taken back, and may last longer than they wait.
func (b *Bound) reserved(h *Holder, n int64) bool {
	if !b.strict || h.party == h.address {
		return false
	}
	has := b.parties[h.party]
	return has > 0 && has+n > b.size-max(b.size/8, 1)
}

// barred reports whether a party would have more than half while others wait.
func (b *Bound) barred(party string, n int64) bool {
	has := b.parties[party]
	return has > 0 && has+n > b.size/2 && len(b.queue) > b.waiting[party]
}

// crowded reports whether a holder should not even wait: too many do, or all who have
// some would wait for one another.
func (b *Bound) crowded(h *Holder, n int64) bool {
	if b.holders[h] == 0 {
		return int64(len(b.queue)+b.waiting[h.party]) >= b.size // a party leaves as much room as it takes
	}
	waiting := 1
	for _, w := range b.queue {
		if w.more {
			waiting++
		}
	}
	return waiting == len(b.holders) || b.asked > 0 && b.asked+n > b.size/2
}

func (b *Bound) grant(h *Holder, n int64) {
	h.central.Store(true)
	b.used += n
	b.holders[h] += n
	b.parties[h.party] += n
}

func (b *Bound) release(h *Holder, n int64) {
	n = min(n, b.holders[h]) // less than it thinks if it was ended
	b.used -= n
	if b.holders[h] -= n; b.holders[h] == 0 {
		delete(b.holders, h)
	}
	if b.parties[h.party] -= n; b.parties[h.party] == 0 {
		delete(b.parties, h.party)
	}
}

// serve grants what there is, in the order in which it was asked for. It returns the
// first waiter for whom there is no room.
func (b *Bound) serve() (short *waiter) {
	var barred *waiter // the last one; there may be thousands like it
	for i := 0; i < len(b.queue); {
		w := b.queue[i]
		switch {
		case barred != nil && w.holder.party == barred.holder.party && w.n >= barred.n:
			i++
		case b.barred(w.holder.party, w.n):
			barred = w
			i++
		case !b.fits(w.holder, w.n):
			return w
		default:
			b.grant(w.holder, w.n)
			b.dequeue(w)
			close(w.granted)
			i, barred = 0, nil // others may be barred no more
		}
	}
	return nil
}

// settle serves the queue, and makes room for it where holders wait for their
// clients. Who is returned was ended: halt must follow.
func (b *Bound) settle(now time.Time) (ended []*Holder) {
	for w := b.serve(); w != nil; w = b.serve() {
		h := b.nextSilent(now, w.holder.party, w.n)
		if h == nil {
			h = b.nextEndless(w.holder.party)
		}
		if h == nil {
			break
		}
		if h.end(&FullError{What: b.what, Size: b.size, Ended: true}) {
			b.release(h, b.holders[h])
			b.load.Ended++
			ended = append(ended, h)
		}
	}
	return ended
}

// nextEndless finds an endless holder of another party that has more than half; nil: there is none.
func (b *Bound) nextEndless(party string) *Holder {
	for h := range b.holders {
		if h.endless.Load() && h.party != party && b.parties[h.party] > (b.size+1)/2 && h.running() {
			return h
		}
	}
	return nil
}

// silent is a holder that waits for its client.
type silent struct {
	holder *Holder
	since  time.Time
}

// due tells when a holder that waits for its client has waited long enough, for a party
// that wants n. Of places, where a party has more than that one would have, all waits of a
// request count together: who sends a byte now and then does not keep them.
func (b *Bound) due(h *Holder, since time.Time, before time.Duration, party string, n int64) time.Time {
	if b.places && b.parties[h.party] > b.parties[party]+n {
		since = since.Add(-before)
	}
	return since.Add(Silence)
}

// nextSilent finds the holder to end for a party that wants n: the one that has waited
// longest for its client. nil: nobody has waited long enough.
func (b *Bound) nextSilent(now time.Time, party string, n int64) *Holder {
	onlyOwn := b.used+n <= b.size // there is room, but it is reserved: to end others would not help
	for {
		for len(b.silent) > 0 {
			s := b.silent[0]
			b.silent = b.silent[1:]
			if onlyOwn && s.holder.party != party {
				continue
			}
			since, before, waits := s.holder.waits()
			if waits && since.Equal(s.since) && b.holders[s.holder] > 0 && !b.due(s.holder, since, before, party, n).After(now) {
				return s.holder
			}
		}
		if now.Before(b.next) {
			return nil
		}
		b.look(now, party, n)
	}
}

// look lists the holders that have waited long enough for their clients, and notes
// when the next one will have. While a party has more than half only its holders
// count, and while there are connections that never made a request only these.
func (b *Bound) look(now time.Time, party string, n int64) {
	b.silent, b.next = nil, now.Add(Silence)
	lowest := 4
	for h := range b.holders {
		since, before, waits := h.waits()
		if !waits {
			continue
		}
		rank := 0
		if b.parties[h.party] <= b.size/2 {
			rank += 2
		}
		if h.asked.Load() {
			rank++
		}
		if rank > lowest {
			continue
		}
		if rank < lowest {
			b.silent, b.next, lowest = b.silent[:0], now.Add(Silence), rank
		}
		if due := b.due(h, since, before, party, n); !due.After(now) {
			b.silent = append(b.silent, silent{h, since})
		} else if due.Before(b.next) {
			b.next = due
		}
	}
	slices.SortFunc(b.silent, func(x, y silent) int { return x.since.Compare(y.since) })
}

func halt(ended []*Holder) {
	for _, h := range ended {
		h.halt()
	}
}
