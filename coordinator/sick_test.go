package coordinator

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	events "github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// sicknesses are the responses of a sick replica to writes. A timeout comes only at the deadline.
var sicknesses = map[string]wire.Verdict{
	"full disk":    wire.VerdictFor(wire.Failed, &storage.DiskFullError{Dir: "/data"}),
	"shed writes":  {Code: wire.Overloaded, Detail: storage.ErrOverloaded.Error()},
	"hanging disk": {Code: wire.Timeout},
	"stalled node": {Code: wire.Overloaded, Reason: wire.ReasonDiskHangs, Detail: "the disk hangs: a sync has taken over 2s"},
}

// sickPeers has one replica that responds to reads, and stores nothing.
type sickPeers struct {
	Peers
	node    ring.NodeID
	verdict wire.Verdict
}

func (s sickPeers) Apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) uint32 {
	switch {
	case to != s.node:
		return s.Peers.Apply(to, g, deadline, sink, tag)
	case s.verdict.Code == wire.Timeout:
		time.AfterFunc(time.Until(deadline), func() { sink.Done(tag, s.verdict) })
	default:
		sink.Done(tag, s.verdict)
	}
	return 0
}

func (sickPeers) GiveUp(ring.NodeID, uint32, wire.Sink, uint32) {}

func (cl *cluster) sicken(node int, v wire.Verdict) {
	for _, n := range cl.nodes {
		env := &n.coordinator.env
		env.Peers = sickPeers{Peers: env.Peers, node: cl.nodes[node].id, verdict: v}
	}
}

// forEachSickness runs a test in virtual time, on three replicas of which the first is sick.
func forEachSickness(t *testing.T, test func(t *testing.T, r *replicas, v wire.Verdict)) {
	for name, v := range sicknesses {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newReplicas(t, 3, 3, nil)
				r.sicken(0, v)
				test(t, r, v)
				time.Sleep(time.Minute) // for the requests that hang
			})
		})
	}
}

// forget is longer than a coordinator avoids any replica.
const forget = 2 * avoidFullDisk

func TestQuorumReadsLeaveOutASickReplica(t *testing.T) {
	forEachSickness(t, func(t *testing.T, r *replicas, _ wire.Verdict) {
		entry := kit.Rows.Entry("p", 1, 1, "v")
		r.store(t, 1, entry)
		r.store(t, 2, entry)
		q := r.everything(quorum.Quorum)
		for round := range 12 {
			through := r.nodes[round%3]
			time.Sleep(forget)
			start := time.Now()
			if got, err := through.read(t, quorum.Quorum, "p"); err != nil || got[1] != "v" {
				t.Errorf("a read through node %d: %v, %v", round%3, got, err)
			}
			if took := time.Since(start); took > repairPatience {
				t.Errorf("a read through node %d took %s", round%3, took)
			}
			time.Sleep(forget)
			if page, err := through.coordinator.Scan(t.Context(), &q); err != nil || page.Count != 1 {
				t.Errorf("a scan through node %d: %+v, %v", round%3, page, err)
			}
		}
	})
}

// The row is on one healthy replica. A read may return it only after the other healthy one has it too.
func TestReadsBesideASickReplicaAreMonotonic(t *testing.T) {
	forEachSickness(t, func(t *testing.T, r *replicas, _ wire.Verdict) {
		for number := range 8 {
			holder := 1 + number%2
			r.store(t, holder, kit.Rows.Entry("p", number, 1, "v"))
			time.Sleep(forget)
			first, err := r.nodes[0].read(t, quorum.Quorum, "p")
			if err != nil {
				t.Fatal(err)
			}
			other := r.nodes[3-holder]
			stored, err := other.read(t, quorum.One, "p")
			if err != nil || len(stored) < len(first) {
				t.Fatalf("a quorum read has returned %v, but the other healthy replica has %v: %v", first, stored, err)
			}
		}
	})
}

func TestOnlyTheFirstReadMeetsASickReplica(t *testing.T) {
	forEachSickness(t, func(t *testing.T, r *replicas, _ wire.Verdict) {
		entry := kit.Rows.Entry("p", 1, 1, "v")
		r.store(t, 1, entry)
		r.store(t, 2, entry)
		for range 10 {
			if _, err := r.nodes[0].read(t, quorum.Quorum, "p"); err != nil {
				t.Fatal(err)
			}
		}
		if repairs := testutil.ToFloat64(r.nodes[0].coordinator.metrics.repairedRows); repairs != 1 {
			t.Errorf("ten reads have sent %v repairs", repairs)
		}
	})
}

func TestReadsAtOneAvoidAReplicaThatRefusesWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicas(t, 3, 3, nil)
		r.sicken(0, sicknesses["full disk"])
		res, err := r.nodes[0].write(t, WriteOptions{}, func(w *Write) { put(t, w, "p", 1, "v") })
		if err = errors.Join(err, resErr(res)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(avoidFullDisk / 2)
		if got, err := r.nodes[0].read(t, quorum.One, "p"); err != nil || got[1] != "v" {
			t.Errorf("through the full node: %v, %v", got, err)
		}
	})
}

func TestALevelThatNeedsASickReplicaNamesIt(t *testing.T) {
	forEachSickness(t, func(t *testing.T, r *replicas, v wire.Verdict) {
		if v.Code == wire.Timeout {
			r.nodes[0].behave(func(n *node) { n.stuck = true })
		}
		r.store(t, 1, kit.Rows.Entry("p", 1, 1, "v"))
		q := r.everything(quorum.All)
		start := time.Now()
		_, read := r.nodes[1].read(t, quorum.All, "p")
		_, scan := r.nodes[1].coordinator.Scan(t.Context(), &q)
		res, _ := r.nodes[1].write(t, WriteOptions{Level: quorum.All}, func(w *Write) { put(t, w, "p", 2, "v") })
		if took := time.Since(start); took > time.Second {
			t.Errorf("the errors took %s", took)
		}
		want := describe(r.nodes[0].id, v)
		if v.Code == wire.Timeout {
			want = "node " + r.nodes[0].id.String() + ": it has acknowledged no write for over 3s, so its disk may hang"
		}
		for _, err := range []error{read, scan} {
			few, ok := errors.AsType[*quorum.UnavailableError](err)
			if !ok || few.Need != 3 || few.Alive != 2 || few.DiskFull != v.DiskFull() || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want Unavailable with %q", err, want)
			}
		}
		shed := v.Code == wire.Overloaded && !v.DiskHangs()
		if err := resErr(res); err == nil || !strings.Contains(err.Error(), want) || is[*quorum.UnavailableError](err) == shed {
			t.Errorf("a write: got %v, want %q", err, want)
		}
	})
}

// A replica that is only slow is waited for, if the level cannot do without it.
func TestASlowRepairIsAwaitedIfItIsNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, nil)
		cl.nodes[0].local("p", 1, valueRow(10, "v"))
		cl.nodes[1].behave(func(n *node) { n.delay = 4 * repairPatience })
		cl.nodes[2].behave(func(n *node) { n.dead = true })
		if got, err := cl.nodes[0].read(t, quorum.Quorum, "p"); err != nil || got[1] != "v" {
			t.Errorf("%v, %v", got, err)
		}
		if cl.nodes[1].applies != 1 {
			t.Errorf("the repair was sent %d times", cl.nodes[1].applies)
		}
	})
}

func deleteEvent(t *testing.T, w *Write, stream string, id events.ID) {
	table, tok := w.View().Table(schema.EventsTable), token.Of([]byte(stream))
	suffix, ofSuffix := table.Shape.AppendSuffix(nil, id[:])
	key, ofKey := table.Shape.AppendRowKey(nil, tok, []byte(stream), suffix)
	row := record.Row{Deletion: record.Deletion{Timestamp: int64(w.Timestamp()), Seconds: w.Born().Seconds()}}
	_, err := w.Add(table, tok, key, row.Append(nil))
	if err = errors.Join(ofSuffix, ofKey, err); err != nil {
		t.Fatal(err)
	}
}

// Of two disputed events, one is deleted by now. Only the replicas that have closed the slice can
// confirm that, so the slice must be closed again without the sick one.
func TestTailLeavesOutASickReplica(t *testing.T) {
	for _, name := range []string{"full disk", "shed writes"} {
		synctest.Test(t, func(t *testing.T) {
			r := newReplicas(t, 3, 3, nil)
			ids := events.NewIDs(1)
			write := func(change func(w *Write)) {
				res, err := r.nodes[1].write(t, WriteOptions{}, change)
				if err = errors.Join(err, resErr(res)); err != nil {
					t.Fatal(err)
				}
				time.Sleep(forget)
			}
			deleted := ids.Next(time.Now())
			write(func(w *Write) { appendEvent(t, w, "s", deleted, false) })
			r.sicken(0, sicknesses[name])
			write(func(w *Write) { deleteEvent(t, w, "s", deleted) })
			write(func(w *Write) { appendEvent(t, w, "s", ids.Next(time.Now()), false) })

			seen := map[string]int{}
			page := r.nodes[0].follow(t, ChangesRequest{}, seen)
			if len(seen) != 1 || len(page.Standing) > 0 {
				t.Errorf("%s: %d events came, and %d ranges stall", name, len(seen), len(page.Standing))
			}
			page = r.nodes[0].follow(t, ChangesRequest{Level: quorum.All}, map[string]int{})
			for _, missing := range page.Standing {
				if len(missing) != 1 || missing[0] != r.nodes[0].id {
					t.Fatalf("%s: at all, the tail waits for %v", name, missing)
				}
			}
			if len(page.Standing) == 0 {
				t.Errorf("%s: at all, no range stalls", name)
			}
		})
	}
}

func TestLoggedBatchDoesWithoutASickNode(t *testing.T) {
	forEachSickness(t, func(t *testing.T, r *replicas, _ wire.Verdict) {
		c := r.nodes[1].coordinator
		c.env.Peers = sickPeers{Peers: r.cluster, node: r.nodes[0].id, verdict: c.env.Peers.(sickPeers).verdict}
		w, _ := begin(c, WriteOptions{}, twoTables...)
		start := time.Now()
		res, err := c.CommitLogged(t.Context(), w)
		if err = errors.Join(err, resErr(res)); err != nil || time.Since(start) > batchlogPatience {
			t.Errorf("%v after %s", err, time.Since(start))
		}
	})
}

func TestAStalledNodeRefusesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stalled := fmt.Errorf("the disk hangs: %w", hlc.ErrCeiling)
		noticed := time.Now().Add(time.Second)
		cl := newCluster(t, 3, 3, func(_ *Config, env *Env) {
			env.Clock = hlc.New(time.Now, 0, 5*time.Second) // its ceiling never rises
			env.Stalled = func() error {
				if time.Now().Before(noticed) {
					return nil
				}
				return stalled
			}
		})
		n := cl.nodes[0]
		_, waiting := n.coordinator.NewWrite(t.Context(), WriteOptions{})
		_, write := n.coordinator.NewWrite(t.Context(), WriteOptions{})
		_, read := n.read(t, quorum.One, "p")
		_, update := n.coordinator.Update(t.Context(), &UpdateRequest{Read: ReadRequest{Table: cl.current().Table(kit.Rows.ID)}})
		for _, err := range []error{waiting, write, read, update} {
			if !errors.Is(err, stalled) {
				t.Errorf("got %v", err)
			}
		}
		if late := time.Since(noticed); late > stalledCheck {
			t.Errorf("the refusals came %s late", late)
		}
	})
}

func TestSloppyQuorumTreatsASickDiskAsDead(t *testing.T) {
	for sick, wantHeld := range []int{0, 0, 1, 2} {
		synctest.Test(t, func(t *testing.T) {
			cl := newCluster(t, 5, 3, nil)
			for i, name := range []string{"full disk", "stalled node", "full disk"}[:sick] {
				cl.replica("p", i).behave(func(n *node) { n.refuses = new(sicknesses[name]) })
			}
			r, err := cl.nodes[0].writeOne(t, WriteOptions{Sloppy: true})
			if err != nil || r.Receipt.Hinted != (wantHeld > 0) {
				t.Fatalf("%d sick replicas: %+v, %v", sick, r, err)
			}
			time.Sleep(time.Minute)
			hosts := 0
			for _, n := range cl.nodes {
				hosts += min(1, len(n.held))
			}
			if _, held := cl.total(); held != wantHeld || hosts != wantHeld {
				t.Errorf("%d sick replicas: %d nodes hold %d hints, want %d", sick, hosts, held, wantHeld)
			}
		})
	}
}

// slowHints delays Keep, which Done calls after handOff's decision and before it counts the failure.
type slowHints struct {
	Hints
	delay time.Duration
}

func (h slowHints) Keep(target ring.NodeID, g *wire.Group) {
	time.Sleep(h.delay)
	h.Hints.Keep(target, g)
}

// The second replica refuses while the first one's failure is not counted yet.
func TestSloppyQuorumSurvivesOverlappingRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 5, 3, func(_ *Config, env *Env) { env.Hints = slowHints{env.Hints, 10 * time.Millisecond} })
		first, second := cl.replica("p", 0), cl.replica("p", 1)
		first.behave(func(n *node) { n.refuses, n.delay = new(sicknesses["full disk"]), time.Millisecond })
		second.behave(func(n *node) { n.refuses, n.delay = new(sicknesses["stalled node"]), 2*time.Millisecond })
		r, err := cl.nodes[0].writeOne(t, WriteOptions{Sloppy: true})
		if err != nil || !r.Receipt.Hinted {
			t.Errorf("the write was not acknowledged with a hint: %+v, %v", r, err)
		}
		time.Sleep(time.Minute)
		forSecond := 0
		for _, n := range cl.nodes {
			n.behave(func(n *node) { forSecond += n.held[second.id] })
		}
		if kept, held := cl.total(); kept != 1 || held != 1 || forSecond != 1 {
			t.Errorf("%d best-effort hints and %d synced hints, %d of them for the second replica; want 1 each", kept, held, forSecond)
		}
	})
}

func TestConditionalWriteAtAllIsRefusedBesideASickDisk(t *testing.T) {
	for _, name := range []string{"full disk", "stalled node"} {
		paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
			sick, env := p.nodes[2].id, &p.nodes[0].coordinator.env
			vote := env.Vote
			env.Vote = func(ctx context.Context, to ring.NodeID, q *cas.Request) (cas.Response, error) {
				if to == sick {
					return cas.Response{}, sicknesses[name].Err()
				}
				return vote(ctx, to, q)
			}
			p.sicken(2, sicknesses[name])
			q := p.appending("a")
			q.Write.Level = quorum.All
			_, err := p.nodes[0].coordinator.Update(t.Context(), q)
			few, ok := errors.AsType[*quorum.UnavailableError](err)
			if !ok || few.Sent || few.Need != 3 || few.Detail != describe(sick, sicknesses[name]) {
				t.Errorf("%s: %v", name, err)
			}
			p.succeeds(0, p.appending("b"), "") // at quorum, and without a trace of the refused write
		})
	}
}
