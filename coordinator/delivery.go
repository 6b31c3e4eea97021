package coordinator

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// delivery is a write batch: the rows of one or more writes, cut into groups by table and replica
// set. It counts acknowledgements until the last has come, which may be long after the clients have
// their responses. It is pooled, and three counters take it through its stages:
//
//  1. In flight, while unanswered > 0. That counts the writes that still read their groups, and send
//     until it returns. The bytes count against Config.InFlightBytes.
//  2. Straggling, while pending > 0. That counts the missing verdicts, and stage 1 until it ends. The
//     bytes count against Config.StragglerBytes, and the admission may give up on the slow replicas.
//  3. Recycled, when users is 0. That counts stages 1 and 2 together, and a GiveUp in progress.
//
// Each counter holds one unit of the next, so they reach zero in this order, on whichever goroutine
// comes last. Once that has decremented its counter, it must not touch the delivery or its groups.
type delivery struct {
	c               *Coordinator
	terms           terms
	start, deadline time.Time     // the earliest and the latest of the writes
	born            hlc.Timestamp // the earliest
	ttlClock        hlc.Timestamp // see wire.Group
	scattered       bool          // it holds a permit of Coordinator.scattered during stage 1

	writes    []*Write   // until they are sent
	order     []rowRef   // the rows as the groups have them
	entries   []byte     // of the rows, in that order
	blocks    blockQueue // of those entries, until the groups have them
	groups    []group
	of        []*Write // the groups' writes
	codes     []int16  // the groups' replicas' outcomes
	ids       []uint32
	responded []time.Duration
	members   []int8   // by member: 0 not asked yet whether it is alive, 1 alive, -1 dead
	bundles   []bundle // empty if each group is a request of its own
	windows   []window // by member; nil unless the write needs flow control

	open       openWrites
	unanswered atomic.Int32
	pending    atomic.Int32
	users      atomic.Int32
}

// rowRef is a row of a write.
type rowRef struct {
	w   *Write
	row int32
}

func (p rowRef) at() *row { return &p.w.rows[p.row] }

func (p rowRef) key() []byte {
	r := p.at()
	return p.w.added[r.key[0]:r.key[1]]
}

// compare orders rows by routing key and storage key.
func (p rowRef) compare(o rowRef) int {
	if c := cmp.Compare(p.at().home, o.at().home); c != 0 {
		return c
	}
	return bytes.Compare(p.key(), o.key())
}

// takeDelivery returns an empty delivery from the pool.
func (c *Coordinator) takeDelivery(t terms) *delivery {
	d, ok := c.deliveries.Get().(*delivery)
	if !ok {
		d = &delivery{c: c}
		d.open.waiter = (*straggler)(d)
	}
	members := t.view.Ring.Members()
	d.terms = t
	d.members = slices.Grow(d.members, members)[:members]
	clear(d.members)
	d.users.Store(1)
	return d
}

func (d *delivery) release() {
	if d.users.Add(-1) > 0 || cap(d.entries) > maxPooled {
		return
	}
	clear(d.groups)
	clear(d.of)
	for i := range d.bundles {
		clear(d.bundles[i].parts)
	}
	d.bundles = d.bundles[:0]
	d.terms, d.scattered = terms{}, false
	d.entries = d.c.buffers.bytes.Trim(d.entries)
	d.groups, d.of = d.groups[:0], d.of[:0]
	d.codes, d.ids, d.responded = d.codes[:0], d.ids[:0], d.responded[:0]
	d.members = d.members[:0]
	d.c.deliveries.Put(d)
}

// pack sorts the writes' rows by routing key and storage key, and builds their blocks.
func (d *delivery) pack() {
	d.open.bytes, d.open.writes = 0, len(d.writes)
	sorted := true
	for _, w := range d.writes {
		d.open.bytes += int64(len(w.added))
		d.order = d.c.buffers.order.Grow(d.order, len(w.rows))
		for i := range w.rows {
			p := rowRef{w, int32(i)}
			sorted = sorted && (len(d.order) == 0 || d.order[len(d.order)-1].compare(p) <= 0)
			d.order = append(d.order, p)
		}
	}
	switch {
	case d.terms.whole && d.open.bytes > int64(d.c.cfg.GroupBytes): // else all rows with one routing key fit in a group
		d.cutMutations()
	case !sorted:
		sortRows(d.order)
	}
	d.copyEntries()
	switch {
	case !slices.ContainsFunc(d.writes, d.c.packer.accepts):
	case d.terms.whole:
		d.blocks = d.buildMutations()
	default:
		d.blocks = d.c.packer.build(d.terms.view, d.entries)
	}
}

// load takes the writes' times, and cuts the packed rows into groups.
func (d *delivery) load() {
	d.c.metrics.deliveries.Inc()
	first := d.writes[0]
	d.start, d.deadline = first.start, first.deadline
	d.born = first.born
	for _, w := range d.writes[1:] {
		if w.start.Before(d.start) {
			d.start = w.start
		}
		if w.deadline.After(d.deadline) {
			d.deadline = w.deadline
		}
		d.born = min(d.born, w.born)
	}
	d.ttlClock = d.slowestTTLClock()
	blocks := d.blocks
	d.blocks = blockQueue{}
	if len(d.groups) == 0 {
		d.cutRows(&blocks)
	}
	d.fillGroups(&blocks)
	d.openWindows()
	d.link()
}

// copyEntries lays the rows' entries out in their order.
func (d *delivery) copyEntries() {
	// A bulk row is not copied. Its write is too large to be pooled, so its bytes never change.
	if first := d.writes[0]; len(d.order) == 1 && len(first.added) > maxPooled {
		d.entries = first.added
		return
	}
	d.entries = slices.Grow(d.c.buffers.bytes.Grow(d.entries, int(d.open.bytes)), int(d.open.bytes))
	for _, p := range d.order {
		r := p.at()
		d.entries = append(d.entries, p.w.added[r.start:r.end]...)
	}
}

// fillGroups gives the groups their entries and blocks.
func (d *delivery) fillGroups(blocks *blockQueue) {
	at := 0
	for i := range d.groups {
		g := &d.groups[i]
		end := at + g.bytes
		g.fill(d, d.entries[at:end:end])
		var packedRows int
		if g.request, packedRows = blocks.take(g.wire, end); packedRows > 0 {
			d.c.metrics.blockRows.Add(float64(packedRows))
		}
		at = end
	}
}

// slowestTTLClock returns wire.Group.TTLClock. It does not read the node's clock, which may have been corrected
// since a write was stamped. The time that a write has waited here is no error of its clock.
func (d *delivery) slowestTTLClock() hlc.Timestamp {
	if !d.terms.expires {
		return 0
	}
	slowest := hlc.Timestamp(math.MaxInt64)
	for _, w := range d.writes {
		age := w.waited + time.Since(w.start)
		slowest = min(slowest, w.ttlStart+hlc.Timestamp(age.Microseconds()))
	}
	return slowest
}

// cutRows cuts the order into groups: rows with one routing key up to Config.GroupBytes, but at least one row
// or block.
func (d *delivery) cutRows(blocks *blockQueue) {
	var g *group
	var home home
	for next, offset := 0, 0; next < len(d.order); {
		r := d.order[next].at()
		rows, bytes := 1, r.end-r.start
		if block := blocks.beginningAt(offset); block != nil {
			rows, bytes = block.Rows, block.EntriesSize
		}
		if g == nil || r.home != home || g.bytes+bytes > d.c.cfg.GroupBytes {
			d.groups = append(d.groups, group{first: next})
			g, home = &d.groups[len(d.groups)-1], r.home
		}
		next, offset = next+rows, offset+bytes
		g.next, g.bytes = next, g.bytes+bytes
	}
}

// link tells each write which groups have rows of it, and each group which writes it has
// rows of.
func (d *delivery) link() {
	for i := range d.groups {
		g := &d.groups[i]
		start := len(d.of)
		for _, p := range d.order[g.first:g.next] {
			if n := len(p.w.groups); n == 0 || p.w.groups[n-1] != g {
				p.w.groups = append(p.w.groups, g)
				d.of = append(d.of, p.w)
			}
			p.at().group = int32(len(p.w.groups) - 1)
		}
		g.writes = d.of[start:len(d.of):len(d.of)]
	}
	d.unanswered.Store(int32(len(d.writes)) + 1)
	d.pending.Store(1)
	for _, w := range d.writes {
		w.delivery = d
		w.undecided.Store(int32(len(w.groups)))
	}
	clear(d.order)
	d.order = d.c.buffers.order.Trim(d.order)
}

// send hands every group whose level can be reached to its live replicas, and
// what the others miss to hints.
func (d *delivery) send() {
	for i := range d.groups {
		var asked int
		g := &d.groups[i]
		asked, g.err = d.prepare(g)
		d.pending.Add(int32(asked))
	}
	d.signalSent()
	for i := range d.groups {
		g := &d.groups[i]
		if g.err != nil {
			g.decide()
			continue
		}
		for tag, member := range g.members {
			id := g.replica(uint32(tag))
			switch {
			case d.members[member] > 0 && id == d.terms.storedOn:
				g.Done(uint32(tag), wire.Verdict{})
			case d.members[member] > 0 && d.windows != nil:
				d.windows[member].add(&transfer{group: g, tag: uint32(tag), request: g.request, deadline: d.replicaDeadline()})
			case d.members[member] > 0 && d.bundling(): // it is sent below
			case d.members[member] > 0:
				g.ids[tag] = d.c.env.Peers.Apply(id, &g.request, d.replicaDeadline(), g, uint32(tag))
			case g.hintHosts != nil && g.hintHosts[tag] != noHost:
				g.sendToHintHost(uint32(tag))
			default:
				d.c.storeHint(id, &g.wire)
			}
		}
	}
	if d.bundling() {
		d.sendBundles()
	}
	d.Answered()
}

// signalSent lets the writes time out from now on: their groups have trackers to report from.
func (d *delivery) signalSent() {
	for _, w := range d.writes {
		w.sent <- struct{}{}
	}
	clear(d.writes)
	d.writes = d.writes[:0]
}

// reach finds out which of a group's replicas are alive or have a hint host. The error is that
// its level cannot be reached now.
func (d *delivery) reach(g *group) (can quorum.Replicas, err error) {
	g.sets, err = d.terms.level.Writes(g.inline[:], &quorum.Place{
		Ring: d.terms.view.Ring, Placement: g.placement, Range: g.token.Range(), Self: d.c.env.Self,
	})
	if err != nil {
		return 0, d.impossible(g, err)
	}
	if d.terms.everyReplica {
		g.sets = append(g.sets[:0], quorum.Set{Members: quorum.First(len(g.members)), Need: len(g.members)})
	}
	for tag, member := range g.members {
		if d.alive(member) {
			can.Add(tag)
		}
	}
	if !g.sets.Reached(can) {
		can = d.chooseHintHosts(g, can)
	}
	if err := g.sets.Unavailable(can); err != nil {
		err.Sent = d.terms.retried
		at := quorum.Place{Placement: g.placement, Range: g.token.Range()}
		err.Receipt = unaskedReceipt(d.terms.view, d.terms.view.Table(g.table), &at, d.terms.level, d.c.alive)
		d.c.blameHanging(err, d.terms.view.Ring, g.members)
		return 0, err
	}
	return can, nil
}

// prepare sets up the group's quorum; asked is how many nodes will be. The error is reach's.
func (d *delivery) prepare(g *group) (asked int, err error) {
	can, err := d.reach(g)
	if err != nil {
		return 0, err
	}
	g.tracker = quorum.NewTracker(g.sets, can)
	for tag, member := range g.members {
		if d.members[member] > 0 {
			g.codes[tag] = codePending
			continue
		}
		d.c.metrics.missedDead(g.wire.Count)
		if can.Has(tag) {
			g.codes[tag] = codeHinting
		}
	}
	g.beginSample(can.Len())
	return can.Len(), nil
}

// impossible is the error of a level that does not fit the keyspace. One that has become
// so since the first try is no fault of the client, and that may have been applied.
func (d *delivery) impossible(g *group, err error) error {
	if d.terms.retried {
		return &quorum.UnavailableError{Need: int(d.terms.level), Alive: len(g.members), Sent: true, Detail: err.Error()}
	}
	return err
}

// alive reports whether a member may be asked; the delivery asks once.
func (d *delivery) alive(member uint16) bool {
	if d.members[member] == 0 {
		d.members[member] = -1
		if d.c.alive(d.terms.view.Ring.Member(member).ID) {
			d.members[member] = 1
		}
	}
	return d.members[member] > 0
}

// Answered notes that a write has its result and no longer reads its groups, or that send is done.
func (d *delivery) Answered() {
	if d.unanswered.Add(-1) == 0 {
		if d.scattered {
			d.c.scattered.release()
		}
		d.c.admission.AnswerWrites(&d.open, time.Now())
		d.finishOne()
	}
}

// finishOne ends the wait for one verdict, or for the end of stage 1.
func (d *delivery) finishOne() {
	if d.pending.Add(-1) == 0 {
		d.c.admission.EndWrites(&d.open)
		d.release()
	}
}

// straggler is an answered delivery that waits for slow replicas.
type straggler delivery

// Hold keeps the delivery until GiveUp.
func (s *straggler) Hold() { s.users.Add(1) }

// GiveUp ends the wait: what the slow replicas may have missed becomes hints.
func (s *straggler) GiveUp() {
	d := (*delivery)(s)
	defer d.release()
	if d.windows != nil {
		for i := range d.windows {
			d.windows[i].giveUp()
		}
		return
	}
	if d.bundling() {
		for i := range d.bundles {
			u := &d.bundles[i]
			d.c.env.Peers.GiveUp(u.to, u.id, u, 0)
		}
		return
	}
	for i := range d.groups {
		g := &d.groups[i]
		for tag := range g.members {
			g.mu.Lock()
			waits := g.codes[tag] == codePending
			g.mu.Unlock()
			if waits {
				d.c.env.Peers.GiveUp(g.replica(uint32(tag)), g.ids[tag], g, uint32(tag))
			}
		}
	}
}
