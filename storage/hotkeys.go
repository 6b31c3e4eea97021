package storage

import (
	"context"
	"errors"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/metric"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// A write adds a fragment to its key, and a read merges all fragments that no flush has
// merged yet. So the reads of a key that is written often would get slower until the memtable
// is full. Committers notice such keys, and one goroutine keeps them cheap to read:
//
//   - It collapses a key: replaces it by its merge, at which Pebble stops reading.
//   - A head with many range tombstones is too large for that, and goes to the headCache.
//   - It lists keys with very many old versions, which reverse reads go around (deepKeys).
//
// None of this changes what a key holds, so all of it may be skipped: when a queue is full,
// when the disk is, or after an error, which the next read of the key meets too.
const (
	// A key is reported after reportCost: about 32 small writes, or reportWritesMin large ones.
	// Merging a fragment costs about as much as copying writeCost more bytes.
	writeCost       = 512
	reportCost      = 32 * writeCost
	reportWritesMin = 4

	// A committer merges the key again to collapse it, and all its writes wait for that.
	collapseBytesMax = 2 << 20
	collapsePartsMax = 32 << 10

	pendingBytesMax = 1 << 20 // of the keys that wait
	historiesMax    = 8 << 10
	counterSlots    = 4 << 10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func hashKey(key []byte) uint32 { return crc32.Checksum(key, castagnoli) }

// hotKey reports the writes to a key since its last report.
type hotKey struct {
	key           string
	writes, bytes int
	cache         bool // it is a head that is known to belong in the cache
}

// writeCounter finds the keys that one committer writes often, in fixed memory.
type writeCounter [counterSlots]struct {
	hash   uint32
	bytes  uint32
	writes uint8
	lead   uint8 // so many writes of other keys do not take the slot yet
}

// claim gives a key its slot, unless another key leads there. had says that the slot was the key's already.
func (c *writeCounter) claim(hash uint32) (had, has bool) {
	slot := &c[hash%counterSlots]
	switch {
	case slot.hash == hash:
		return true, true
	case slot.lead > 0:
		slot.lead--
		return false, false
	}
	slot.hash, slot.writes, slot.bytes = hash, 0, 0
	return false, true
}

// isRepeated reports whether a key was written a short while ago, and remembers the key.
func (c *writeCounter) isRepeated(key []byte) bool {
	had, _ := c.claim(hashKey(key))
	return had
}

// count counts a write, and appends the key to hot if it is due.
func (c *writeCounter) count(hot []hotKey, key, value []byte) []hotKey {
	const leadMax = 8
	hash := hashKey(key)
	if _, has := c.claim(hash); !has {
		return hot
	}
	slot := &c[hash%counterSlots]
	slot.lead = min(slot.lead+1, leadMax)
	slot.writes++
	slot.bytes += uint32(len(value))
	if slot.writes < reportWritesMin || int(slot.writes)*writeCost+int(slot.bytes) < reportCost {
		return hot
	}
	hot = append(hot, hotKey{key: string(key), writes: int(slot.writes), bytes: int(slot.bytes)})
	slot.writes, slot.bytes, slot.lead = 0, 0, 0 // another hot key of this slot gets its turn
	return hot
}

// hotKeys tends the keys that are reported to it.
type hotKeys struct {
	engine    *Engine
	wake      chan struct{} // one slot
	stop      context.CancelFunc
	collapsed prometheus.Counter
	histories map[uint32]keyHistory // by hash; only run uses it
	deep      deepKeys

	// turn has one slot. It is held while a span of keys is removed, which any goroutine may
	// do, and while a key is collapsed or cached, which would bring it back.
	turn chan struct{}

	mu           panics.Mutex // guards the fields below
	pending      map[string]hotKey
	pendingBytes int
}

// keyHistory is what is remembered of a key between its reports.
type keyHistory struct {
	owed   int // bytes to be written to it before it is read again
	writes int // since it was last listed as deep
}

func newHotKeys(e *Engine) *hotKeys {
	return &hotKeys{
		engine: e, wake: make(chan struct{}, 1), turn: make(chan struct{}, 1),
		histories: map[uint32]keyHistory{}, pending: map[string]hotKey{},
		collapsed: metric.MustSet(e.env.Registerer, "dunlin_storage_").Counter("collapsed_keys_total",
			"Times that the versions of a frequently written key were merged into one, to keep its reads fast."),
	}
}

func (h *hotKeys) start() {
	ctx, cancel := context.WithCancel(context.Background())
	h.stop = cancel
	h.engine.running.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-h.wake:
				h.tend(ctx, h.drain())
			case <-h.engine.earlyFlush.due:
				h.engine.earlyFlush.flush()
			}
		}
	})
}

// report queues keys, and does not wait.
func (h *hotKeys) report(keys ...hotKey) {
	if len(keys) == 0 {
		return
	}
	const entryBytes = 64
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, k := range keys {
		earlier, waits := h.pending[k.key]
		if !waits {
			if h.pendingBytes >= pendingBytesMax {
				continue
			}
			h.pendingBytes += entryBytes + len(k.key)
		}
		k.writes += earlier.writes
		k.bytes += earlier.bytes
		k.cache = k.cache || earlier.cache
		h.pending[k.key] = k
	}
	conc.Signal(h.wake)
}

func (h *hotKeys) drain() (keys []hotKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(h.pending)) {
		keys = append(keys, h.pending[key])
	}
	clear(h.pending)
	h.pendingBytes = 0
	return keys
}

// tend collapses or caches what is due of some keys.
func (h *hotKeys) tend(ctx context.Context, keys []hotKey) {
	e := h.engine
	due := make([][][]byte, len(e.committers))
	cost := 0
	for _, k := range keys {
		key := []byte(k.key)
		if ctx.Err() != nil || e.heads.compact(key) {
			continue
		}
		if k.cache {
			e.heads.load(ctx, key)
			continue
		}
		value := h.probe(k)
		switch {
		case len(value) == 0:
		case isHead(key) && e.heads.wants(value):
			e.heads.load(ctx, key)
		case collapsible(key, value):
			committer := e.committerOfKey(key)
			due[committer] = append(due[committer], key)
			cost += writeCost + len(value)
		}
		if cost >= batchBytesMax/4 {
			h.collapse(ctx, due)
			cost = 0
		}
	}
	h.collapse(ctx, due)
}

// probe reads a key if enough was written to it; else it returns nil. The size of a key is
// not known before it is read, which is why this is no committer's work. Half of that size
// has to be written before the next probe, so probes and collapses cost a constant factor of
// the writes, however large the key grows.
func (h *hotKeys) probe(k hotKey) (value []byte) {
	if len(h.histories) >= historiesMax {
		clear(h.histories)
	}
	key := []byte(k.key)
	hash := hashKey(key)
	history := h.histories[hash]
	history.writes += k.writes
	if history.writes >= deepWrites && !isHead(key) {
		h.deep.add(key, h.engine.unflushed.written.Load(), h.engine.unflushed.flushed.Load())
		history.writes = 0
	}
	history.owed -= k.bytes
	if history.owed <= 0 {
		value, _, _ = get(h.engine.rows, key)
		h.engine.runs.Locate(key, func(physical []byte) {
			if recent, _, _ := get(h.engine.rows, physical); len(recent) > len(value) {
				value = recent
			}
		})
		history.owed = len(value) / 2
	}
	h.histories[hash] = history
	return value
}

// collapsible reports whether a committer can merge a key without keeping others waiting.
func collapsible(key, value []byte) bool {
	if len(value) > collapseBytesMax {
		return false
	}
	var h record.Head
	var err error
	if isHead(key) {
		err = record.DecodeHead(value, &h)
	} else {
		err = record.DecodeRow(value, &h.Static)
	}
	return err == nil && len(h.Ranges)+len(h.Static.Cells) <= collapsePartsMax
}

// collapse replaces the keys of each committer by their merges, and empties the lists. The
// replacements need no sync: the log has them after the writes that they repeat.
func (h *hotKeys) collapse(ctx context.Context, byCommitter [][][]byte) {
	e := h.engine
	for committer, keys := range byCommitter {
		if len(keys) == 0 || e.Disk.check() != nil {
			continue
		}
		_ = h.exclusively(ctx, committer, func() error { // may be skipped: see above
			for _, key := range keys {
				if err := h.collapseKey(key); err != nil {
					return err
				}
			}
			return nil
		})
	}
	clear(byCommitter)
}

// collapseKey collapses an ordinary key, and what the open generation has of it.
func (h *hotKeys) collapseKey(key []byte) error {
	if !runs.Sealable(key) {
		return h.replaceByMerge(key)
	}
	return h.engine.runs.Exclusively(func() (err error) {
		h.engine.runs.Locate(key, func(physical []byte) { err = h.replaceByMerge(physical) })
		return errors.Join(err, h.replaceByMerge(key))
	})
}

func (h *hotKeys) replaceByMerge(key []byte) error {
	e := h.engine
	value, found, err := get(e.rows, key)
	if err != nil || !found {
		return nil // the next read reports the error
	}
	if err := e.rows.Set(key, value, pebble.NoSync); err != nil {
		return err
	}
	e.Disk.wrote(len(key) + len(value))
	h.collapsed.Inc()
	return nil
}

// exclusively runs f while nobody else changes the keys of a committer.
func (h *hotKeys) exclusively(ctx context.Context, committer int, f func() error) error {
	return h.engine.Between(ctx, committer, func() error {
		if err := h.engine.fault.err(); err != nil {
			return err
		}
		h.turn <- struct{}{}
		defer func() { <-h.turn }()
		return f()
	})
}

// remove runs f, which removes spans of keys from the row store.
func (h *hotKeys) remove(spans []Span, f func() error) error {
	if len(spans) == 0 {
		return f()
	}
	h.turn <- struct{}{}
	defer func() { <-h.turn }()
	h.engine.heads.dropSpans(spans)
	return f()
}

// applyBatch runs apply, which makes a batch visible, in step with the head cache, and
// reports the batch's hot keys.
func (e *Engine) applyBatch(b *Batch, apply func(*pebble.Batch) error) error {
	err := e.hot.remove(b.removed, func() error {
		return e.heads.write(b.heads, func() error {
			garbage, err := b.keys.Apply(apply)
			e.reclaimLater(garbage)
			return err
		})
	})
	if damage, ok := errors.AsType[*runs.DamageError](err); ok {
		return corruptedAt("storage: remove sealed rows", damage.At, damage.Err)
	}
	if err == nil {
		e.hot.report(b.hot...)
	}
	return err
}

func isHead(key []byte) bool {
	table, _ := record.KeyTable(key)
	space, ok := record.KeySpace(key)
	return ok && table != 0 && space == record.SpaceHeads
}

func (e *Engine) committerOfKey(key []byte) int {
	t, _ := record.KeyToken(key)
	return e.CommitterOf(t.Range())
}
