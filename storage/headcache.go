package storage

import (
	"bytes"
	"context"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/metric"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// cachedRangesMin is the number of range tombstones from which a head is cached.
const cachedRangesMin = 256

// headCache keeps heads with many range tombstones in memory, indexed. All tombstones of a
// partition are one value in Pebble, which would be loaded and merged for each read of one row.
//
// A cached head is a list of runs whose merge is the stored head: what was loaded, then each
// fragment that was written since. Runs of similar size are merged in the background, so
// there are few, and a write costs no work in proportion to the head.
//
// The runs that a read gets are of the moment of its iterator: see write and pin.
type headCache struct {
	engine *Engine
	limit  int // bytes

	mu    panics.Mutex // guards the fields below, and those of the heads
	heads map[string]*cachedHead
	bytes int
	uses  uint64
}

type cachedHead struct {
	// runs is oldest first. Readers share it, so it is only appended to or replaced.
	runs     []*record.IndexedHead
	bytes    int
	loaded   bool          // else runs has only what was written since loading began
	applying chan struct{} // not nil while a batch writes the head; closed afterwards
	used     uint64        // headCache.uses at its last read
}

func newHeadCache(e *Engine) *headCache {
	c := &headCache{engine: e, limit: int(e.cfg.Memory / 4), heads: map[string]*cachedHead{}}
	metric.MustSet(e.env.Registerer, "dunlin_storage_").GaugeFunc("range_tombstone_cache_bytes",
		"Memory used to cache the range tombstones of partitions that have many.", func() float64 {
			c.mu.Lock()
			defer c.mu.Unlock()
			return float64(c.bytes)
		})
	return c
}

// wants reports whether an encoded head is worth caching, and fits.
func (c *headCache) wants(head []byte) bool {
	ranges := record.CountRanges(head)
	return ranges >= cachedRangesMin && len(head)+4*ranges <= c.limit*7/8
}

// has reports whether a head is cached now.
func (c *headCache) has(key []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.heads[string(key)]
	return h != nil && h.loaded
}

// pin calls open, which makes an iterator, and returns the runs of a head as of that moment;
// nil if it is not cached. The errors are those of open and of ctx.
func (c *headCache) pin(ctx context.Context, key []byte, open func() error) ([]*record.IndexedHead, error) {
	for {
		c.mu.Lock()
		h := c.heads[string(key)]
		if h == nil || !h.loaded {
			c.mu.Unlock()
			return nil, open()
		}
		applying := h.applying
		if applying == nil {
			defer c.mu.Unlock()
			c.uses++
			h.used = c.uses
			return h.runs, open() // making an iterator reads nothing
		}
		c.mu.Unlock()
		select {
		case <-applying:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// write runs apply, which makes writes to heads visible in Pebble, and adds them to the cache.
// A write without a value replaces or deletes its key. Between the two steps the runs and
// Pebble may differ, so reads of those heads wait.
func (c *headCache) write(writes []entry, apply func() error) error {
	if len(writes) == 0 {
		return apply()
	}
	applying := make(chan struct{})
	cached := c.mark(writes, applying)
	if len(cached) == 0 {
		return apply()
	}
	runs := make([]*record.IndexedHead, len(cached)) // nil: the head has to be loaded again
	defer func() {                                   // also when a fatal error ends the goroutine inside Pebble
		c.engine.hot.report(c.publish(cached, runs)...)
		close(applying)
	}()
	if err := apply(); err != nil {
		return err
	}
	for i, w := range cached {
		runs[i], _ = record.IndexHead(bytes.Clone(w.value))
	}
	return nil
}

// mark makes the reads of cached heads wait, and returns the writes to those.
func (c *headCache) mark(writes []entry, applying chan struct{}) (cached []entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range writes {
		if h := c.heads[string(w.key)]; h != nil {
			h.applying = applying
			cached = append(cached, w)
		}
	}
	return cached
}

// publish adds the run of each write to its head. It returns the heads that were dropped for
// lack of one, and those that are due for compact.
func (c *headCache) publish(writes []entry, runs []*record.IndexedHead) (due []hotKey) {
	const runsBetween = 32
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, w := range writes {
		h := c.heads[string(w.key)]
		switch {
		case h == nil:
		case runs[i] == nil:
			c.drop(string(w.key))
			due = append(due, hotKey{key: string(w.key), cache: true})
		default:
			h.applying = nil
			h.runs = append(h.runs, runs[i])
			if len(h.runs)%runsBetween == 0 {
				due = append(due, hotKey{key: string(w.key)})
			}
			c.resize(h, runs[i].Size())
		}
	}
	return due
}

// load caches a head. Its writes are collected from before it is read, so none is missed. Some
// may be both among them and in what is read, which a merge does not mind.
func (c *headCache) load(ctx context.Context, key []byte) {
	e, h := c.engine, new(cachedHead)
	err := e.hot.exclusively(ctx, e.committerOfKey(key), func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.drop(string(key))
		c.uses++
		h.used = c.uses
		c.heads[string(key)] = h
		return nil
	})
	if err != nil {
		return
	}
	var run *record.IndexedHead
	if value, _, err := get(e.rows, key); err == nil && c.wants(value) {
		run, _ = record.IndexHead(value)
	}
	c.replace(key, h, 0, 0, run)
}

// compact merges the runs of a head that are due, and reports whether the head is cached.
func (c *headCache) compact(key []byte) (cached bool) {
	c.mu.Lock()
	h := c.heads[string(key)]
	if h == nil {
		c.mu.Unlock()
		return false
	}
	runs := h.runs
	c.mu.Unlock()

	first := firstRunToMerge(runs)
	if first == len(runs) {
		return true
	}
	var m record.Merger
	m.Reset(record.SpaceHeads)
	for _, run := range runs[first:] {
		m.Add(run.Encoded())
	}
	run, _ := record.IndexHead(bytes.Clone(m.Finish(nil))) // the clone has no spare capacity
	c.replace(key, h, first, len(runs), run)
	return true
}

// firstRunToMerge returns from where on runs are to be merged into one; len(runs) if none are.
// A run is merged again once eight times its size has followed it, so each tombstone is merged
// a few times. The oldest waits only for its own size, which limits the memory of what newer
// runs have overwritten.
func firstRunToMerge(runs []*record.IndexedHead) int {
	first, newer := len(runs), 0
	for i, run := range slices.Backward(runs) {
		if newer >= 8*run.Size() || i == 0 && newer >= run.Size() {
			first = i
		}
		newer += run.Size()
	}
	return first
}

// replace puts one run in the place of h.runs[from:to], or drops the head if run is nil.
func (c *headCache) replace(key []byte, h *cachedHead, from, to int, run *record.IndexedHead) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.heads[string(key)] != h {
		return // it was dropped meanwhile
	}
	if run == nil {
		c.drop(string(key))
		return
	}
	growth := run.Size()
	for _, old := range h.runs[from:to] {
		growth -= old.Size()
	}
	h.runs = slices.Concat(h.runs[:from], []*record.IndexedHead{run}, h.runs[to:])
	h.loaded = true
	c.resize(h, growth)
}

// resize accounts for a head's growth, and evicts the heads that were read least recently.
func (c *headCache) resize(h *cachedHead, growth int) {
	h.bytes += growth
	c.bytes += growth
	for c.bytes > c.limit {
		oldest := ""
		for key, other := range c.heads {
			if oldest == "" || other.used < c.heads[oldest].used {
				oldest = key
			}
		}
		c.drop(oldest)
	}
}

// dropSpans drops the heads of keys that are about to be removed.
func (c *headCache) dropSpans(spans []Span) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key := range c.heads {
		if slices.ContainsFunc(spans, func(s Span) bool { return string(s.Lower) <= key && key < string(s.Upper) }) {
			c.drop(key)
		}
	}
}

func (c *headCache) drop(key string) {
	if h := c.heads[key]; h != nil {
		c.bytes -= h.bytes
		delete(c.heads, key)
	}
}
