package hinted

import (
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// chunk is the head of a queue on its way to the target: what is read, sent and
// answered together. It belongs to one replay, and is the sink of its groups.
type chunk struct {
	data  []byte // the values of its hints
	kept  []kept
	boxes []parcel
	done  chan struct{} // one slot: everything sent is answered

	mu       sync.Mutex // guards the fields below
	verdicts []wire.Verdict
	open     int  // sends that are not answered, and one while sending goes on
	halted   bool // a verdict says that sending on is of no use
}

// kept is one hint of a chunk.
type kept struct {
	hint
	seq        uint64
	start, end int // of its value in data
	size       tally
	from, to   int // its parcels
	where      routed
	unreadable bool
	unsent     bool  // or not all of it
	unfollowed error // why Env.AppendAgain has failed
}

func newChunk() *chunk { return &chunk{done: make(chan struct{}, 1)} }

// reset empties the chunk.
func (c *chunk) reset() {
	for i := range c.kept {
		if c.kept[i].end-c.kept[i].start > bulk.Threshold { // the transport has not copied it, and may still be sending it
			c.data = nil
		}
	}
	clear(c.kept)
	clear(c.boxes)
	c.data, c.kept, c.boxes = c.data[:0], c.kept[:0], c.boxes[:0]
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.verdicts)
	c.verdicts, c.halted = c.verdicts[:0], false
}

// begin makes the chunk wait for verdicts; end, or the last of them, ends it.
func (c *chunk) begin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open = 1
}

// sending makes room for one more verdict, and returns its tag. It reports false
// when sending on is of no use.
func (c *chunk) sending() (tag uint32, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.halted {
		return 0, false
	}
	c.open++
	c.verdicts = append(c.verdicts, wire.Verdict{})
	return uint32(len(c.verdicts) - 1), true
}

// Done hears the verdict of one parcel.
func (c *chunk) Done(tag uint32, v wire.Verdict) {
	c.mu.Lock()
	c.verdicts[tag] = v
	c.halted = c.halted || fateOf(v.Code) == later
	c.mu.Unlock()
	c.end()
}

func (c *chunk) end() {
	c.mu.Lock()
	c.open--
	last := c.open == 0
	c.mu.Unlock()
	if last {
		c.done <- struct{}{}
	}
}

// fate is what becomes of a hint, in the order of gravity.
type fate int

const (
	delivered fate = iota
	needless       // fenced, or its table is gone: nobody is behind without it
	refused        // the replica failed to apply it
	later          // not now: the replica is away, busy, or of another catalog version
)

func fateOf(code wire.Code) fate {
	switch code {
	case wire.OK:
		return delivered
	case wire.Fenced, wire.UnknownTable:
		return needless
	case wire.Failed:
		return refused
	}
	return later
}

// settle says what becomes of a hint by the verdicts of its parcels: the gravest.
func settle(verdicts []wire.Verdict) (fate, wire.Verdict) {
	worst, why := delivered, wire.Verdict{}
	for _, v := range verdicts {
		if f := fateOf(v.Code); f > worst {
			worst, why = f, v
		}
	}
	return worst, why
}

// verdict is settle for a hint of the chunk, once everything is answered.
func (c *chunk) verdict(k *kept) (fate, wire.Verdict) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k.where.Early {
		return later, wire.Verdict{Code: wire.StaleCatalog, Detail: "this node's catalog is older than the hint"}
	}
	if k.unfollowed != nil {
		return refused, wire.Verdict{Code: wire.Failed, Detail: "its events cannot be delivered to tailing consumers: " + k.unfollowed.Error()}
	}
	if k.unsent {
		if f, v := settle(c.verdicts[k.from:k.to]); f == later {
			return f, v
		}
		return later, wire.Verdict{Code: wire.Unreachable, Detail: "not sent"}
	}
	return settle(c.verdicts[k.from:k.to])
}

// farHintsMax keeps a chunk that exceeds Config.ReplayBytes within half of the transport's slots.
const farHintsMax = 4096

// quickChunk is the longest time in which a chunk counts as answered at once. A chunk of twice the size
// then still leaves the link free long before live writes would time out behind it.
const quickChunk = 500 * time.Millisecond

// nextChunkBytes returns the limit after a chunk that had a limit of last bytes, and took some time.
func (h *Handoff) nextChunkBytes(v *schema.View, target ring.NodeID, last int, took time.Duration) int {
	if took > quickChunk {
		return max(last/2, h.cfg.ReplayBytes)
	}
	return min(2*last, h.chunkBytes(v, target))
}

// chunkBytes is the largest chunk for a target. Each chunk ends with a round trip in which nothing is sent,
// and that to another datacenter takes as long as a small chunk does.
func (h *Handoff) chunkBytes(v *schema.View, target ring.NodeID) int {
	self, isMember := v.Ring.Index(h.env.Self)
	other, isKnown := v.Ring.Index(target)
	if isMember && isKnown && v.Ring.Member(self).Datacenter != v.Ring.Member(other).Datacenter {
		return max(h.cfg.ReplayBytes, h.cfg.FarReplayBytes)
	}
	return h.cfg.ReplayBytes
}

// fillChunk reads a chunk from a span of a queue: at least one hint, if there is one,
// and otherwise at most limit bytes.
func (h *Handoff) fillChunk(c *chunk, id queueID, from, to uint64, limit int) error {
	err := h.store.Scan(id.key(from), id.key(to+1), func(key, value []byte) bool {
		if len(c.kept) == farHintsMax {
			limit = h.cfg.ReplayBytes
		}
		if len(c.kept) > 0 && len(c.data)+len(value) > limit {
			return false
		}
		_, seq, _ := parseKey(key)
		at := len(c.data)
		c.data = append(c.data, value...)
		c.kept = append(c.kept, kept{seq: seq, start: at, end: len(c.data)})
		return true
	})
	for i := range c.kept {
		k := &c.kept[i]
		value := c.data[k.start:k.end:k.end]
		var bad error
		k.hint, bad = decodeHint(value)
		k.size = sizeOf(value, k.Count)
		k.unreadable = bad != nil
	}
	return err
}
