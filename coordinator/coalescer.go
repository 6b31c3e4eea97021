package coordinator

import (
	"runtime"
	"slices"
	"sync/atomic"
)

// coalescer collects concurrent writes for one delivery. It is a
// lock-free stack, from which the first write's goroutine takes all at once.
type coalescer struct {
	last atomic.Pointer[Write] // the others follow by Write.earlier
}

// join adds a write, and reports whether it is the first.
func (c *coalescer) join(w *Write) (first bool) {
	for {
		earlier := c.last.Load()
		w.earlier = earlier
		if c.last.CompareAndSwap(earlier, w) {
			return earlier == nil
		}
	}
}

// take appends all that wait to an empty slice, in the order in which they came.
func (c *coalescer) take(all []*Write) []*Write {
	for w := c.last.Swap(nil); w != nil; {
		all = append(all, w)
		earlier := w.earlier
		w.earlier = nil
		w = earlier
	}
	slices.Reverse(all)
	return all
}

// deliver sends a write to its replicas, coalesced with concurrent ones. The first to arrive yields
// the processor once, and then sends all that have joined it. So a write waits for nothing but a
// processor, and an idle node sends at once.
func (c *Coordinator) deliver(w *Write) {
	if d := w.packed; d != nil {
		w.packed = nil
		d.load()
		d.send()
		return
	}
	if w.travelsAlone() {
		c.sendBatch([]*Write{w})
		return
	}
	if w.mayGather() {
		c.deliverScattered(w)
		return
	}
	if !c.coalescer.join(w) {
		return
	}
	runtime.Gosched()
	var room [64]*Write // enough for most, without an allocation
	all := c.coalescer.take(room[:0])
	for rest := all; len(rest) > 0; {
		rest = c.sendBatch(rest)
	}
}

// travelsAlone reports whether a write shares no delivery: it fills a block, or leaves no room for others.
func (w *Write) travelsAlone() bool {
	return w.c.packer.isDense(w) || (len(w.added) >= w.c.cfg.GroupBytes && !w.mayGather())
}

// sendBatch sends the first of some writes with those of the same terms, up to
// Config.GroupBytes. It returns the others, in the same array.
func (c *Coordinator) sendBatch(writes []*Write) (rest []*Write) {
	return c.takeDelivery(writes[0].terms).sendSome(writes, c.cfg.GroupBytes)
}

// sendSome is sendBatch for an empty delivery with the terms of the first write, and a limit in bytes.
func (d *delivery) sendSome(writes []*Write, limit int) (rest []*Write) {
	bytes := 0
	rest = writes[:0]
	for _, w := range writes {
		if len(d.writes) > 0 && (w.terms != d.terms || bytes+len(w.added) > limit) {
			rest = append(rest, w)
			continue
		}
		bytes += len(w.added)
		d.writes = append(d.writes, w)
	}
	d.pack()
	d.load()
	d.send()
	return rest
}
