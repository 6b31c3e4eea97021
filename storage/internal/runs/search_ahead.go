package runs

import (
	"bytes"
	"slices"
	"sort"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
)

// A search goes through the rows in the order of their keys, and the logs have them in the order of their
// arrival. With many streams each row then needs a system call, which is most of the search's cost.
//
// So a search reads ahead, as a seal does. But a search ends after a limited amount of work, and the next
// one begins with a new snapshot. Rows that were read beyond that end are wasted. And if a search reads too
// few, it must call once more for each commit. The search therefore measures how many bytes of logged rows
// it has met on its way so far, and reads as many as the rest of its way will have.

// Reach says how far a search expects to come. It only affects the cost.
type Reach struct {
	Ranges token.Set // that the search visits
	Until  []byte    // the search ends before this key; nil is open
	// Progress returns how near the search is to its end: 0 at its start, and 1 at its limit.
	Progress func() float64
}

const (
	// searchAheadMax limits the memory of one Iter. It holds the log events of a query's round.
	searchAheadMax = 8 << 20
	// aheadMargin lets most generations do with one read, although their rows are not spread quite evenly.
	aheadMargin = 1.15
	// keptShare limits the pointer blocks that are kept, as a divisor of the memory for their rows.
	keptShare = 8
	// leastProgress and leastRest keep the estimate finite, and above zero for a search that exceeds its limit.
	leastProgress, leastRest = 0.001, 0.05
)

// searchAhead reads ahead for one Iter. The zero value does not.
type searchAhead struct {
	reach *Reach
	calls int // for rows that were read alone
	met   int // bytes of the logged rows that the Iter has stood at

	space *rowlog.Space // nil until the search reads ahead
	parts map[*source]*aheadPart
}

// aheadPart is what a search has read ahead of one generation.
type aheadPart struct {
	rows *rowlog.ReadAhead
	// blocks has the pointer blocks of those rows, in order. That saves a seek in Pebble for each.
	blocks []keptBlock
	memory []byte
}

// keptBlock is the first pointer block that ends at or after each key in (previous, key].
type keptBlock struct{ previous, key, encoded []byte }

// ReadAhead lets the iterator read ahead in the logs during forward walks.
func (it *Iter) ReadAhead(reach *Reach) { it.search.reach = reach }

// hasLogs reports whether a child reads its rows through pointers.
func (it *Iter) hasLogs(c *child) bool {
	if !c.isLogged() || it.moment.find(c.source) != nil {
		return false
	}
	state := c.source.logged.evicted.Load()
	return state != nil && len(state.logs) > 0
}

// noteBounds follows SetBounds, when no child uses a part. The memory is divided anew if a child has none.
func (a *searchAhead) noteBounds(it *Iter) {
	lacksPart := func(c *child) bool { return it.hasLogs(c) && a.parts[c.source] == nil }
	if a.parts != nil && slices.ContainsFunc(it.children, lacksPart) {
		a.parts = nil
	}
}

// divide gives each child with logs an equal part of the memory, since generations have about one size.
func (a *searchAhead) divide(it *Iter) (err error) {
	if a.space == nil {
		s := it.store
		size := min(2*s.cfg.ReadAhead, searchAheadMax)
		if a.space, err = s.spareSpace.take(int(size), s.env.Charge); err != nil {
			return err
		}
	}
	a.parts = map[*source]*aheadPart{}
	children := slices.DeleteFunc(slices.Clone(it.children), func(c *child) bool { return !it.hasLogs(c) })
	for i, c := range children {
		a.parts[c.source] = &aheadPart{rows: a.space.Part(i, len(children))}
	}
	return nil
}

// block returns the first pointer block of a generation that ends at or after a key, if the search has kept it.
func (a *searchAhead) block(src *source, key []byte) (_ keptBlock, ok bool) {
	part := a.parts[src]
	if part == nil {
		return keptBlock{}, false
	}
	i := sort.Search(len(part.blocks), func(i int) bool { return bytes.Compare(part.blocks[i].key, key) >= 0 })
	if i == len(part.blocks) || bytes.Compare(part.blocks[i].previous, key) >= 0 {
		return keptBlock{}, false
	}
	return part.blocks[i], true
}

// serve gives a child the rows of the block that it has just loaded, if that is worth it.
func (a *searchAhead) serve(it *Iter, c *child) {
	if a.reach == nil || a.calls < it.store.cfg.AheadAfter || it.reverse || it.query.partition != nil {
		return
	}
	if a.parts == nil && a.divide(it) != nil {
		a.reach = nil // each row is read alone
		return
	}
	part, block := a.parts[c.source], &c.logged.block
	if part == nil || part.rows.Serve(block) {
		return
	}
	iter, err := it.packIter()
	if err != nil {
		return
	}
	iter.SetBounds(c.source.key(block.Key()), c.source.key(a.end(block.Key())))
	part.rows.Fill(c.logged.state.logs, a.expected()/len(a.parts), part.keep(iter, &a.reach.Ranges))
	part.rows.Serve(block)
	if iter.Error() != nil {
		// The damage may lie in a range that the search leaves out. If not, the walk meets it again.
		_ = iter.Close() // an iterator that has failed may not seek again
		it.packs, a.reach = nil, nil
	}
}

// expected returns the bytes of logged rows that the search has yet to meet.
func (a *searchAhead) expected() int {
	done := max(a.reach.Progress(), leastProgress)
	return int(aheadMargin * float64(a.met) * max(1-done, leastRest) / done)
}

// end returns a key after the blocks that the search may need, from one on. That may lie beyond the Iter's
// present bounds, since the search goes on to the other ranges of the window.
func (a *searchAhead) end(key []byte) []byte {
	window := key[:windowSize]
	if until := a.reach.Until; bytes.HasPrefix(until, window) && bytes.Compare(key, until) < 0 {
		return appendPacksEnd(nil, until)
	}
	return after(window)
}

// keep yields the blocks in an iterator's bounds that lie in some ranges. They replace the kept ones.
func (p *aheadPart) keep(iter *pebble.Iterator, ranges *token.Set) func(yield func(key, encoded []byte) bool) {
	return func(yield func(key, encoded []byte) bool) {
		p.blocks, p.memory = p.blocks[:0], p.memory[:0]
		if !iter.First() {
			return
		}
		var previous []byte
		for key, encoded := range blocksFrom(iter) {
			key = p.copyOf(key)
			if ranges.Has(tokenOf(key).Range()) {
				if !yield(key, encoded) {
					return
				}
				if previous != nil && len(p.memory) < p.rows.Size()/keptShare {
					p.blocks = append(p.blocks, keptBlock{previous: previous, key: key, encoded: p.copyOf(encoded)})
				}
			}
			previous = key
		}
	}
}

func (p *aheadPart) copyOf(b []byte) []byte {
	p.memory = append(p.memory, b...)
	return p.memory[len(p.memory)-len(b):]
}

// close follows the last use of a block.
func (a *searchAhead) close(s *Store) {
	if a.space != nil {
		s.spareSpace.put(a.space)
		conc.Signal(s.wake.evictor) // which frees it
	}
	*a = searchAhead{}
}

// spareSpace is the memory that one search leaves to the next. New pages would cost a fault each.
type spareSpace struct {
	kept atomic.Pointer[keptSpace]
}

type keptSpace struct {
	space *rowlog.Space
	since time.Time
}

func (s *spareSpace) take(size int, charge rowlog.Charge) (*rowlog.Space, error) {
	if kept := s.kept.Swap(nil); kept != nil {
		return kept.space, nil
	}
	return rowlog.NewSpace(size, charge)
}

func (s *spareSpace) put(space *rowlog.Space) {
	if old := s.kept.Swap(&keptSpace{space: space, since: time.Now()}); old != nil {
		old.space.Free()
	}
}

// freeAfter frees the space if no search has taken it for some time, and returns when to call again.
func (s *spareSpace) freeAfter(unused time.Duration) (recheck time.Duration) {
	kept := s.kept.Load()
	if kept == nil {
		return conc.Forever
	}
	if wait := unused - time.Since(kept.since); wait > 0 {
		return wait
	}
	if s.kept.CompareAndSwap(kept, nil) {
		kept.space.Free()
	}
	return conc.Forever
}
