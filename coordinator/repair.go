package coordinator

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/coordinator/internal/fanout"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// repair is the read repair of a read, or of one round of a scan. Merged rows go through the ordinary
// write path to the replicas that lack them. It has three stages:
//
//  1. add cuts the rows into groups, on the goroutine of the request.
//  2. run sends them. Each group is an open task of the admission until its replica responds, and
//     Done is called for it on any goroutine. A blocking repair waits until equals is decided
//     (repair_wait.go).
//  3. The request goes on, or has ended. The remaining groups finish by their deadline.
type repair struct {
	execution
	version uint64
	// born is when the read began, so that a late repair cannot bring back what was purged meanwhile.
	born   hlc.Timestamp
	groups []repairGroup
	sets   []fanout.Set // of the read, by repairTarget.set
	// readReceipt is driver.receipt of the read.
	readReceipt func(*fanout.Set) *Receipt
	deadline    time.Time
	// retryUntil is the last moment at which the read gives up a slow replica for another attempt.
	retryUntil time.Time
	awaited    bool          // the read has waited for it
	decided    chan struct{} // closed when further responses change nothing

	mu       sync.Mutex // guards the fields below and the responses in groups, from stage 2 on
	equals   quorum.Equals
	stale    staleCatalog
	lost     bool // a replica could not be reached
	refusals sickReplicas
}

// extension is the longer time that a bulk repair has. The caller of a read cannot choose a
// timeout by size, because sizes are known only once replicas have responded.
type extension struct {
	ctx      context.Context // the caller's, without the read's timeout; nil: there is no extension
	deadline time.Time
}

// repairTarget is a replica within one replica set: the rows of a group must have the same replicas.
type repairTarget struct {
	node     ring.NodeID
	set      int
	position int // in repair.equals
}

type repairGroup struct {
	to      repairTarget
	entries []repairEntry
	bytes   int
	last    token.Token // of the last entry

	wire    wire.Group
	chained bool // it is sent when the group before it has its response

	heard   bool // its replica has responded
	code    wire.Code
	latency time.Duration // from the start of the read
}

func (g *repairGroup) stored() bool { return g.heard && g.code == wire.OK }

type repairEntry struct{ key, fragment []byte }

// pieceBytes is the size of a group that nodes of any version take.
const pieceBytes = 1 << 20

func newRepair(e execution, version uint64, born hlc.Timestamp, sets []fanout.Set) *repair {
	equals := quorum.NewEquals(sets[0].Quorum, len(sets[0].Replicas))
	return &repair{execution: e, version: version, born: born, sets: sets, equals: equals, decided: make(chan struct{})}
}

// add plans to send a row or a partition header. That may have grown beyond any write, and then goes
// in pieces. The rows of a partition must follow each other.
func (p *repair) add(to repairTarget, key, fragment []byte) {
	space, _ := record.KeySpace(key)
	tok, _ := record.KeyToken(key)
	pieces, err := record.Pieces(space, fragment, pieceBytes)
	if err != nil {
		pieces = [][]byte{fragment} // for the replica to judge
	}
	for _, piece := range pieces {
		size := record.EntrySize(key, piece)
		g := p.groupFor(to, tok, size)
		g.entries = append(g.entries, repairEntry{key, piece})
		g.bytes += size
		g.last = tok
	}
}

// groupFor returns the last group of a target if it has room for an entry, and else a new one.
func (p *repair) groupFor(to repairTarget, tok token.Token, size int) *repairGroup {
	for i := len(p.groups) - 1; i >= 0; i-- {
		g := &p.groups[i]
		if g.to != to {
			continue
		}
		size += g.bytes
		if size <= p.c.cfg.GroupBytes || (tok == g.last && size <= bulk.MutationMax) {
			return g
		}
		break
	}
	p.groups = append(p.groups, repairGroup{to: to})
	return &p.groups[len(p.groups)-1]
}

// run sends the groups. If the table's read repair is blocking, it returns when a quorum has what the
// read returns, so that no later read returns less.
func (p *repair) run(ctx context.Context) (repaired bool, err error) {
	if len(p.groups) == 0 {
		return false, nil
	}
	mode := cmp.Or(p.table.ReadRepair, schema.RepairBlocking)
	p.c.metrics.repairs.WithLabelValues(string(mode)).Inc()
	if mode == schema.RepairAsync && !p.c.admission.MayRepair() {
		p.c.metrics.repairsShed.Inc()
		return false, nil
	}
	p.retryUntil = p.halfway(ctx)
	size := p.encode()
	if size > bulk.Threshold && p.extension.ctx != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(p.extension.ctx, p.extension.deadline)
		defer cancel()
	}
	p.deadline, _ = ctx.Deadline()
	needed := !p.equals.Enough() // else the stale replicas were asked beyond the level
	for range p.groups {
		p.c.admission.BeginTask()
	}
	for i := range p.groups {
		if !p.groups[i].chained {
			p.send(i)
		}
	}
	if mode == schema.RepairAsync {
		return false, nil
	}
	if !needed {
		return true, nil
	}
	p.awaited = true
	return true, p.await(ctx, size)
}

// encode makes the groups ready to send, and returns their size.
func (p *repair) encode() (total int) {
	slices.SortStableFunc(p.groups, func(a, b repairGroup) int { return bytes.Compare(a.to.node[:], b.to.node[:]) })
	ahead := 0 // bytes for the same node
	for i := range p.groups {
		g := &p.groups[i]
		if i > 0 && g.to.node != p.groups[i-1].to.node {
			ahead = 0
		}
		g.chained = ahead > pieceBytes // all at once, a large row would overrun the replica's queue
		ahead += g.bytes
		total += g.bytes

		slices.SortStableFunc(g.entries, func(a, b repairEntry) int { return bytes.Compare(a.key, b.key) })
		g.wire = wire.Group{Version: p.version, Born: p.born, Count: len(g.entries), Entries: make([]byte, 0, g.bytes)}
		for _, e := range g.entries {
			g.wire.Entries = record.AppendEntry(g.wire.Entries, e.key, e.fragment)
		}
		g.entries = nil // they may refer to memory that the client releases
	}
	return total
}

func (p *repair) send(i int) {
	g := &p.groups[i]
	p.c.metrics.repairedRows.Add(float64(g.wire.Count))
	p.c.env.Peers.Apply(g.to.node, &g.wire, p.deadline, p, uint32(i))
}

// Done handles a replica's response to the group with that index.
func (p *repair) Done(index uint32, v wire.Verdict) {
	defer p.c.admission.EndTask()
	g := &p.groups[index]
	if v.Code != wire.OK {
		p.c.metrics.repairFailures.WithLabelValues(v.Code.String()).Inc()
		p.c.noteRefusedWrite(g.to.node, v)
		// A sick replica refuses for a long time, and each read would store the same rows again: a tail
		// several times a second. The write's own hint or anti-entropy delivers those rows.
		if hintable(v.Code) && !v.DiskFull() && v.Code != wire.Overloaded {
			p.c.storeHint(g.to.node, &g.wire)
		}
	}
	p.hear(g, v)
	if next := int(index) + 1; next < len(p.groups) && p.groups[next].chained {
		p.send(next)
	}
}
