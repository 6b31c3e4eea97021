package coordinator

import (
	"runtime"
	"sync"
)

// departures gathers writes that come at the same moment, so that they leave together.
type departures struct {
	mu      sync.Mutex // guards the fields below
	waiting []*Write   // the first one's goroutine takes all along
	spare   []*Write   // an array for the next
}

// join adds a write, and reports whether it is the first.
func (d *departures) join(w *Write) (first bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.waiting = append(d.waiting, w)
	return len(d.waiting) == 1
}

// take returns all that wait; keep takes the array back.
func (d *departures) take() []*Write {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := d.waiting
	d.waiting, d.spare = d.spare, nil
	return all
}

func (d *departures) keep(all []*Write) {
	clear(all)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.spare = all[:0]
}

// deliver sends a write to its replicas, in one delivery with those that come at the same
// moment: whoever is first lets all goroutines go on that are ready to, and then takes along
// who has come. So nobody waits for anything but a processor, and an idle node sends at once.
func (c *Coordinator) deliver(w *Write) {
	if len(w.added) >= c.cfg.GroupBytes { // others would not fit in
		c.depart([]*Write{w})
		return
	}
	if !c.departures.join(w) {
		return
	}
	runtime.Gosched()
	all := c.departures.take()
	for rest := all; len(rest) > 0; {
		rest = c.depart(rest)
	}
	c.departures.keep(all)
}

// depart sends the first of some writes with those of the same terms, up to
// Config.GroupBytes. It returns the others, in the same array.
func (c *Coordinator) depart(writes []*Write) (rest []*Write) {
	d := c.takeDelivery(writes[0].terms)
	bytes := 0
	rest = writes[:0]
	for _, w := range writes {
		if len(d.writes) > 0 && (w.terms != d.terms || bytes+len(w.added) > c.cfg.GroupBytes) {
			rest = append(rest, w)
			continue
		}
		bytes += len(w.added)
		d.writes = append(d.writes, w)
	}
	c.metrics.deliveries.Inc()
	d.load()
	d.send()
	return rest
}
