package transport

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// One goroutine encrypts all that a line sends, and one decrypts it, so a line carries what one
// core can, and its reads wait behind its writes. Lanes are further lines for the same requests.
// Half of a peer's lines for data take the writes, and half the reads.
//
// A lane only adds capacity. The first line alone decides whether the peer is connected, and takes
// whatever a lane cannot: because it is not open yet, is full, or the peer does not know lanes.

// featureLanes is the bit of wire.Hello.Features by which a node says that it accepts lanes.
const featureLanes = 1 << 0

// lanePurposes name the lanes in hellos. Each has its own, since a newer connection replaces an
// older one of the same purpose.
var lanePurposes = [...]wire.Purpose{
	"requests/1", "requests/2", "requests/3", "requests/4", "requests/5", "requests/6", "requests/7",
}

const (
	// lanesMax is the most lines for data to one peer, the first included.
	lanesMax = 1 + len(lanePurposes)
	// fullPeers is up to how many peers each gets all lanes. More peers spread the load by
	// themselves, and share that many connections.
	fullPeers = 4
)

func isLane(p wire.Purpose) bool { return slices.Contains(lanePurposes[:], p) }

func carriesData(p wire.Purpose) bool { return p == wire.Requests || isLane(p) }

func newLanes(p *peer) (lanes []*line) {
	for _, purpose := range lanePurposes[:max(p.t.cfg.DataConnections-1, 0)] {
		lanes = append(lanes, newLine(p, purpose))
	}
	return lanes
}

// linesPerPeer is how many of so many lines for data are used to each of a number of peers.
func linesPerPeer(lines, peers int) int {
	return max(1, lines*fullPeers/max(peers, fullPeers))
}

// width is how many lines for data may be used now, the first included.
func (p *peer) width() int {
	if len(p.lanes) == 0 || !p.requests.connected.Load() {
		return 1
	}
	if h := p.hello.Load(); h == nil || h.Features&featureLanes == 0 {
		return 1
	}
	return linesPerPeer(1+len(p.lanes), len(p.t.peers.Load().list)-1)
}

// writeLane chooses the lane for a group; nil: the first line. Groups of the batch log all take
// that, so that the request to forget a batch cannot overtake the batch.
func (p *peer) writeLane(g *wire.Group) *line {
	if g.Batch != (wire.Batch{}) {
		return nil
	}
	return p.pickLane(&p.writeTurn, 0, (p.width()+1)/2)
}

// readLane chooses the lane for a read, listing or scan; nil: the first line.
func (p *peer) readLane() *line {
	width := p.width()
	return p.pickLane(&p.readTurn, (width+1)/2, width)
}

// pickLane takes turns among the lines for data numbered in [from, to), where the first line is 0
// and nil. A lane that is not open is asked to open, and passed over.
func (p *peer) pickLane(turn *atomic.Uint32, from, to int) *line {
	if to <= 1 {
		return nil
	}
	number := from + int(turn.Add(1)%uint32(to-from))
	if number == 0 {
		return nil
	}
	lane := p.lanes[number-1]
	if !lane.connected.Load() {
		conc.Signal(lane.demand)
		return nil
	}
	return lane
}

// enter queues a request on a lane, or on the first line if the lane is nil or refuses it.
func (p *peer) enter(lane *line, kind wire.Kind, payload requestPayload, deadline time.Time, o caller, encode func([]byte) []byte) (on *line, id uint32, refused wire.Verdict) {
	if lane != nil {
		if id, refused = lane.enterPayload(kind, payload, deadline, o, encode); refused.Code == wire.OK {
			return lane, id, refused
		}
	}
	id, refused = p.requests.enterPayload(kind, payload, deadline, o, encode)
	return p.requests, id, refused
}

// openWhenWanted opens a lane when a request has missed it, until ctx ends. Requests do not wait
// for it, so after a failure it can pause for long.
func (l *line) openWhenWanted(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.demand:
		}
		if l.to.width() > 1 {
			l.attempt(ctx)
		}
		if conc.Sleep(ctx, max(backoffMax, l.t.handshakePause())) != nil {
			return
		}
		drain(l.demand)
	}
}

// forget is line.forget on whichever line has the request. Ids repeat from line to line, but
// callers do not.
func (p *peer) forget(id uint32, o caller) (waited bool) {
	return p.requests.forget(id, o) || slices.ContainsFunc(p.lanes, func(l *line) bool { return l.forget(id, o) })
}

// owesSince is the earliest time since which one of the lines has owed answers to writes; 0: none
// does. A line that hangs loses its share of the writes, however well the others do.
func (p *peer) owesSince() int64 {
	earliest := p.requests.owes.Load()
	for _, lane := range p.lanes {
		if since := lane.owes.Load(); since != 0 && (earliest == 0 || since < earliest) {
			earliest = since
		}
	}
	return earliest
}

// load returns the unanswered writes and reads, and their bytes.
func (p *peer) load() (used, bytes int) {
	used, bytes = p.requests.load()
	for _, lane := range p.lanes {
		laneUsed, laneBytes := lane.load()
		used += laneUsed
		bytes += laneBytes
	}
	return used, bytes
}
