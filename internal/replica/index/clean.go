package index

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// An entry is stale when its row no longer has its term. Entries that queries suspect of that are
// checked first. A sweep through all entries finds the rest.
const (
	suspectBytesMax = 4 << 20 // further suspects are left to later queries
	suspectOverhead = 48      // bytes beside the key

	cleanEntries = 256 // in one step
	cleanAtOnce  = 32  // between two batches of a committer
)

// suspect queues an entry that may be stale.
func (s *Store) suspect(entry []byte) {
	s.metrics.missed.Inc()
	defer s.Wake()
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, queued := s.suspects[string(entry)]; !queued && s.suspectBytes < suspectBytesMax {
		s.suspects[string(entry)] = struct{}{}
		s.suspectBytes += len(entry) + suspectOverhead
	}
}

func (s *Store) takeSuspects() (keys [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range s.suspects {
		if len(keys) == cleanEntries {
			break
		}
		keys = append(keys, []byte(key))
		delete(s.suspects, key)
		s.suspectBytes -= len(key) + suspectOverhead
	}
	return keys
}

// cleanSome checks some suspects and the sweep's next entries. It returns how many times its
// duration it should pause; 0 if it has found nothing to check.
func (s *Store) cleanSome(ctx context.Context) (pauseFactor time.Duration, err error) {
	suspects := s.takeSuspects()
	swept, err := s.sweepSome()
	if err != nil || len(suspects)+len(swept) == 0 && s.sweep.next == nil {
		return 0, err
	}
	removed, err := s.clean(ctx, suspects)
	if err != nil {
		return 0, err
	}
	sweptOut, err := s.clean(ctx, swept)
	s.sweep.kept += int64(len(swept) - sweptOut)
	if 10*(removed+sweptOut) >= len(suspects)+len(swept) {
		return pauseBusy, err
	}
	return pauseCalm, err
}

// indexed is an entry with its index.
type indexed struct {
	entry
	index *index
}

// clean removes those of some entries that are stale, and counts them. Each is checked here first,
// so that committers read only stale ones, and from the cache.
func (s *Store) clean(ctx context.Context, keys [][]byte) (removed int, err error) {
	stale := make([][]indexed, s.env.Engine.Committers())
	unreadable := map[uint32]token.Set{} // by table
	var checker checker
	for _, key := range keys {
		e, err := parseEntry(key)
		i, known := slices.BinarySearchFunc(s.all, key[:prefixSize], func(x *index, prefix []byte) int { return bytes.Compare(x.prefix, prefix) })
		if err != nil || !known { // the key of a state, or of an index that has been dropped
			continue
		}
		x, id := s.all[i], tokenOf(e.position()).Range()
		if _, seen := unreadable[x.table.ID]; !seen {
			unreadable[x.table.ID] = s.env.Gaps().Ranges(&x.table.Shape)
		}
		if !unreadable[x.table.ID].Has(id) && checker.isStale(s.env.Engine, indexed{e, x}, func([]byte) {}) {
			c := s.env.Engine.CommitterOf(id)
			stale[c] = append(stale[c], indexed{e, x})
		}
	}
	for c := range stale {
		for some := range slices.Chunk(stale[c], cleanAtOnce) {
			n, err := s.remove(ctx, c, some)
			if err != nil {
				return removed, err
			}
			removed += n
		}
	}
	return removed, nil
}

// remove removes the entries that are still stale, while their committer writes no rows.
func (s *Store) remove(ctx context.Context, committer int, entries []indexed) (removed int, err error) {
	err = s.env.Engine.Rewrite(ctx, committer, func(b *storage.Batch) error {
		var checker checker
		for _, e := range entries {
			if checker.isStale(s.env.Engine, e, b.Insert) {
				b.Delete(e.key)
				removed++
			}
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	s.metrics.removed.Add(float64(removed))
	return removed, nil
}

// checker compares entries with what is stored, and reuses its memory.
type checker struct {
	maker     entryMaker
	key, term []byte
}

// isStale reports whether an entry may go. One whose row cannot be read may not. A wildcard has
// stood for other entries: replace hears of those that have to be stored in its place.
func (c *checker) isStale(engine *storage.Engine, e indexed, replace func(entry []byte)) bool {
	x, exists := e.index, true
	if x.ofRows() {
		c.key, exists = appendRowKey(c.key[:0], x.table, e.position())
	} else {
		c.key = record.AppendHeadOf(c.key[:0], x.table.ID, e.position())
	}
	if !exists {
		return true
	}
	value, err := engine.Get(c.key)
	switch {
	case err != nil:
		return false
	case x.column.Role == schema.Partition:
		return value == nil && !hasRows(engine, x.table, e.position())
	case value == nil:
		return true
	case !bytes.Equal(e.term(), termEnd):
		return c.lacks(x, value, e.term())
	}
	needed := false
	c.maker.each([]*index{x}, c.key, value, func(entry []byte) {
		needed = needed || bytes.Equal(entry, e.key)
		replace(entry)
	})
	return !needed
}

// lacks reports whether the value under c.key is known not to have a term.
func (c *checker) lacks(x *index, value, term []byte) bool {
	key, err := record.ParseKey(c.key)
	if err != nil {
		return false
	}
	c.maker.decode(key, value)
	found := false
	err = c.maker.terms(x, func(stored []byte) {
		c.term = appendTerm(c.term[:0], stored)
		found = found || bytes.Equal(c.term, term)
	})
	return err == nil && !found
}

// hasRows reports whether a partition may have rows, visible or not.
func hasRows(engine *storage.Engine, t *schema.TableView, partition []byte) bool {
	return slices.ContainsFunc(windowsOf(engine, t, record.Span{}), func(window uint32) bool {
		return mayHaveKeys(engine, partitionSpan(t, window, partition))
	})
}
