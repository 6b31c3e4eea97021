package coordinator

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// group is a mutation batch in flight: rows of one table and replica set. It is the callback for its
// replicas' verdicts, and lives in the memory of its delivery.
type group struct {
	d           *delivery
	first, next int        // its rows in the delivery's order
	bytes       int        // of their entries
	writes      []*Write   // that have rows in it, until it is decided
	wire        wire.Group // its rows as entries, for hints
	request     wire.Group // for its replicas: the same, or with blocks
	members     []uint16   // its replicas, indexes into the ring
	table       uint32
	token       token.Token // of its first row
	frees       bool        // its rows only delete

	placement int
	sets      quorum.Sets   // what the level asks for
	inline    [2]quorum.Set // the memory of sets
	hintHosts []uint16      // by replica: the member that stores its hint, or noHost; nil: none has one

	err error // why it is not sent

	mu      sync.Mutex // guards the fields below once the group is sent
	tracker quorum.Tracker
	codes   []int16  // by replica: its verdict's code, or one of the below
	ids     []uint32 // by replica: of the group that it was sent, for GiveUp
	detail  string
	full    bool // detail is that of a full disk, and stays
	stale   staleCatalog
	newer   newerRows // what acknowledgements have named
	decided bool      // its writes were told

	lateHosts []uint16        // the members that store hints for replicas which have refused
	givenUp   quorum.Replicas // have failed without such a hint, though tracker may not know that yet
	sample    *writeSample    // nil unless the group is sampled

	// These times count from the start of the delivery.
	responded    []time.Duration // by replica
	decidedAfter time.Duration
}

// What codes says of replicas without a verdict.
const (
	codePending int16 = -1
	codeDead    int16 = -2
	codeHinting int16 = -3 // its hint host has not responded yet
	codeHinted  int16 = -4 // its hint host has synced the hint
)

// locate finds the replicas of a group by its first row.
func (g *group) locate(d *delivery, r *row) {
	g.d = d
	g.table, g.placement = r.table, r.placement
	g.token, g.frees = r.token, r.home.frees()
	g.members = d.terms.view.Ring.Writers(r.placement, r.token.Range())
}

func (g *group) replica(tag uint32) ring.NodeID { return g.d.terms.view.Ring.Member(g.members[tag]).ID }

// fill makes a group of its rows, encoded in entries.
func (g *group) fill(d *delivery, entries []byte) {
	r, view := d.order[g.first].at(), d.terms.view
	g.locate(d, r)
	g.wire = wire.Group{Born: d.born, TTLClock: d.ttlClock, Count: g.next - g.first, Entries: entries}
	table := view.Table(r.table)
	for _, p := range d.order[g.first:g.next] {
		g.wire.Version = max(g.wire.Version, view.ChangedAt(table, p.at().token.Range()))
		if p.at().appends && (g.wire.Place == 0 || p.w.place < g.wire.Place) {
			g.wire.Place = p.w.place
		}
		g.wire.Ordered = g.wire.Ordered || p.at().ordered
	}
	start := len(d.codes)
	for range g.members {
		d.codes = append(d.codes, codeDead)
		d.ids = append(d.ids, 0)
		d.responded = append(d.responded, 0)
	}
	g.codes = slices.Clip(d.codes[start:])
	g.ids = slices.Clip(d.ids[start:])
	g.responded = slices.Clip(d.responded[start:])
}

// Done handles the verdict of a replica, or of the node that stores a hint for it.
func (g *group) Done(tag uint32, v wire.Verdict) {
	d := g.d
	if v.Code != wire.OK && g.handOff(tag, v) {
		return // Done is called again, for the hint
	}
	g.mu.Lock()
	g.responded[tag] = time.Since(d.start)
	outcome := g.count(tag, v)
	if g.codes[tag] == codeHinting && v.Code == wire.OK {
		g.codes[tag] = codeHinted
	} else {
		g.codes[tag] = int16(v.Code)
	}
	if v.Code == wire.StaleCatalog {
		g.stale.note(g.replica(tag), v)
	}
	sample := g.timeResponse(tag)
	decides := outcome != quorum.Open && !g.decided
	if decides {
		g.decided, g.decidedAfter = true, g.responded[tag]
	}
	g.mu.Unlock()
	if decides {
		g.decide()
	}
	if sample != nil {
		d.c.recordWrite(sample)
	}
	d.finishOne() // last: the group may be recycled from here on
}

// count adds a verdict to the quorum. g.mu is held.
func (g *group) count(tag uint32, v wire.Verdict) quorum.Outcome {
	if v.Detail != "" && !g.full {
		g.full = v.DiskFull()
		g.detail = v.Detail
		if g.codes[tag] == codePending { // else the verdict is that of the node that was to keep a hint
			g.detail = describe(g.replica(tag), v)
		}
	}
	if v.Newer != "" {
		g.newer = g.newer.with(v.Newer)
	}
	return g.tracker.AddVerdict(int(tag), v)
}

// decide tells the group's writes that it is decided; they may be gone then.
func (g *group) decide() {
	for _, w := range g.writes {
		w.decide()
	}
}

// result is what is known of the group now.
func (g *group) result() GroupResult {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.err != nil {
		return GroupResult{Err: g.err, Replicas: len(g.members)}
	}
	err := g.tracker.Err(true, g.table, g.detail)
	fenced := err != nil && slices.Contains(g.codes, int16(wire.Fenced))
	return GroupResult{Err: err, Acks: g.tracker.Acks.Len(), Replicas: len(g.members), fenced: fenced, newer: g.newer}
}

// waited is the time from the start of the delivery to the group's decision. Until that, it is longer
// than any such time.
func (g *group) waited() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.err == nil && !g.decided {
		return math.MaxInt64
	}
	return g.decidedAfter
}
