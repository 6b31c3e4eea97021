package coordinator

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// outcomesIn lists a receipt's outcomes in the order of the cluster's nodes, with their times.
func (cl *cluster) outcomesIn(r *Receipt) string {
	if r == nil {
		return "no receipt"
	}
	var all []string
	for _, n := range cl.nodes {
		for _, replica := range r.Replicas {
			switch {
			case replica.Node != n.id:
			case replica.Latency > 0:
				all = append(all, replica.Outcome+" "+replica.Latency.String())
			default:
				all = append(all, replica.Outcome)
			}
		}
	}
	return strings.Join(all, ", ")
}

// requestsAtAll are requests through the first node that need all three replicas.
func requestsAtAll(t *testing.T, cl *cluster) map[string]func(context.Context) error {
	c, table := cl.nodes[0].coordinator, cl.current().Table(kit.Rows.ID)
	return map[string]func(context.Context) error{
		"write": func(ctx context.Context) error {
			w, err := c.NewWrite(ctx, WriteOptions{Level: quorum.All})
			if err != nil {
				return err
			}
			put(t, w, "p", 1, "v")
			result, err := c.Commit(ctx, w)
			return errors.Join(err, resErr(result))
		},
		"read": func(ctx context.Context) error {
			_, err := c.Read(ctx, &ReadRequest{Table: table, Partition: []byte("other"), Options: ReadOptions{Level: quorum.All}})
			return err
		},
		"listing": func(ctx context.Context) error {
			_, err := c.List(ctx, &ListRequest{Table: table, Level: new(quorum.All)})
			return err
		},
	}
}

func TestShortfallsNameTheirReplicas(t *testing.T) {
	for want, fault := range map[string]func(*node){
		"not asked, not asked, dead":      func(n *node) { n.dead = true },
		"ok 1ms, ok 2ms, pending":         func(n *node) { n.hangs = true },
		"ok 1ms, ok 2ms, overloaded 3ms":  func(n *node) { n.refuses = &wire.Verdict{Code: wire.Overloaded} },
		"ok 1ms, ok 2ms, quarantined 3ms": func(n *node) { n.refuses = &wire.Verdict{Code: wire.Quarantined} },
	} {
		synctest.Test(t, func(t *testing.T) {
			cl := newCluster(t, 3, 3, nil)
			for i, n := range cl.nodes {
				n.behave(func(n *node) { n.delay = time.Duration(i+1) * time.Millisecond })
			}
			cl.nodes[2].behave(fault)
			for name, request := range requestsAtAll(t, cl) {
				err := request(t.Context())
				r := quorum.ReceiptOf(err)
				if got := cl.outcomesIn(r); got != want {
					t.Fatalf("%s: %s, want %s: %v", name, got, want, err)
				}
				if r.Table.ID != kit.Rows.ID || r.Level != quorum.All {
					t.Errorf("%s: table %d at level %s", name, r.Table.ID, r.Level)
				}
				if name == "write" && r.Range != token.Of([]byte("p")).Range() {
					t.Errorf("the write has range %d", r.Range)
				}
			}
			time.Sleep(time.Minute)
		})
	}
}

// TestAScanNamesTheSetThatHasFailed: most of its replica sets have all their replicas.
func TestAScanNamesTheSetThatHasFailed(t *testing.T) {
	for faulty := 1; faulty < 6; faulty++ {
		synctest.Test(t, func(t *testing.T) {
			r := newReplicas(t, 6, 2, nil)
			r.fill(t, 20, 1)
			r.nodes[faulty].behave(func(n *node) { n.hangs = true })
			q := r.everything(quorum.All)
			_, err := r.nodes[0].coordinator.Scan(t.Context(), &q)
			receipt := quorum.ReceiptOf(err)
			if receipt == nil || len(receipt.Replicas) != 2 {
				t.Fatalf("%s: %v", r.outcomesIn(receipt), err)
			}
			for _, replica := range receipt.Replicas {
				if (replica.Outcome == quorum.Pending) != (replica.Node == r.nodes[faulty].id) {
					t.Errorf("node %d hangs: %s", faulty, r.outcomesIn(receipt))
				}
			}
		})
	}
}

func TestAReadNamesTheReplicaThatRefusesItsRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, nil)
		cl.nodes[0].local("p", 1, valueRow(20, "new"))
		cl.nodes[1].behave(func(n *node) { n.readOnly = true })
		cl.nodes[2].behave(func(n *node) { n.dead = true })
		_, err := cl.nodes[0].read(t, quorum.Quorum, "p")
		if got := cl.outcomesIn(quorum.ReceiptOf(err)); got != "not asked, failed, dead" {
			t.Errorf("%s: %v", got, err)
		}
	})
}

// TestSerialRequestsNameTheSilentVoters: the caller gives up while the proposer's goroutine still waits.
func TestSerialRequestsNameTheSilentVoters(t *testing.T) {
	for _, step := range []paxosStep{inspecting, preparing, accepting, committing} {
		paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
			p.follow(func(m paxosMessage) fate {
				if m.step == step && m.to > 0 {
					time.Sleep(10 * time.Second)
				}
				return delivered
			})
			c := p.nodes[0].coordinator
			var err error
			if step == inspecting {
				q := p.rows(0)
				q.Options = ReadOptions{Level: quorum.Quorum, Serial: true, Timeout: time.Second}
				_, err = c.Read(t.Context(), &q)
			} else {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				q := p.appending("a")
				q.Write.Timeout = 2 * time.Second
				_, err = c.Update(ctx, q)
			}
			if got := p.outcomesIn(quorum.ReceiptOf(err)); !strings.HasPrefix(got, "ok") || !strings.HasSuffix(got, ", pending, pending") {
				t.Errorf("step %d: %s: %v", step, got, err)
			}
			if timeout, ok := errors.AsType[*quorum.TimeoutError](err); !ok || timeout.Got != 1 {
				t.Errorf("step %d: one replica has responded, but the timeout is %+v", step, timeout)
			}
			if serial, ok := errors.AsType[*SerialError](err); ok && serial.Contended {
				t.Errorf("step %d: silent voters count as contention", step)
			}
		})
	}
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		for _, n := range p.nodes[1:] {
			n.behave(func(n *node) { n.dead = true })
		}
		_, err := p.nodes[0].coordinator.Update(t.Context(), p.appending("a"))
		if got := p.outcomesIn(quorum.ReceiptOf(err)); got != "not asked, dead, dead" {
			t.Errorf("%s: %v", got, err)
		}
	})
}

func TestACounterNamesItsSilentLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCounterCluster(t)
		cl.respond = func(int, ring.NodeID, *wire.Group) error { return context.DeadlineExceeded }
		err := cl.commit(t, quorum.Quorum, addOne("p"))
		if got := cl.outcomesIn(quorum.ReceiptOf(err)); got != "pending, not asked, not asked" {
			t.Errorf("%s: %v", got, err)
		}
	})
}

func TestABatchNamesItsBatchlogReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, c := newTap(t, 3, nil)
		p.answer = first(2, "H", wire.Overloaded)
		w, _ := begin(c, WriteOptions{}, twoTables...)
		_, err := c.CommitLogged(t.Context(), w)
		if got := p.outcomesIn(quorum.ReceiptOf(err)); got != "overloaded, overloaded" {
			t.Errorf("%s: %v", got, err)
		}
	})
}

// slowWaits is a Tracer that wants the waits of over a second.
type slowWaits struct {
	mu       sync.Mutex
	receipts []*Receipt
	failures []error
}

func (*slowWaits) Wants(_ time.Time, took time.Duration) bool { return took > time.Second }

func (s *slowWaits) Note(r *Receipt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.receipts = append(s.receipts, r)
}

func (s *slowWaits) NoteFailure(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failures = append(s.failures, err)
}

func TestTracersHearOfSlowAndFailedRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, nil)
		for name, request := range requestsAtAll(t, cl) {
			trace := func(change func(*node)) *slowWaits {
				cl.nodes[2].behave(change)
				tracer := new(slowWaits)
				_ = request(context.WithValue(t.Context(), TracerKey{}, tracer)) // the tracer has the error
				return tracer
			}
			if got := trace(func(n *node) { n.delay, n.dead = 0, false }); got.receipts != nil || got.failures != nil {
				t.Errorf("a fast %s: %v, %v", name, got.receipts, got.failures)
			}
			got := trace(func(n *node) { n.delay = 2 * time.Second })
			isLast := func(r *Receipt) bool { return cl.outcomesIn(r) == "ok, ok, ok 2s" && r.Latency == 2*time.Second }
			if !slices.ContainsFunc(got.receipts, isLast) || got.failures != nil {
				t.Errorf("a slow %s: %v, %v", name, got.receipts, got.failures)
			}
			if got := trace(func(n *node) { n.dead = true }); len(got.failures) != 1 {
				t.Errorf("a failed %s: %v", name, got.failures)
			}
		}
	})
}

func TestAConditionalWritesTracerHearsOfItsSlowRound(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		p.follow(func(m paxosMessage) fate {
			if m.step == accepting {
				time.Sleep(time.Duration(m.to) * 2 * time.Second)
			}
			return delivered
		})
		tracer, q := new(slowWaits), p.appending("a")
		q.Write.Timeout = 5 * time.Second
		if _, err := p.nodes[0].coordinator.Update(context.WithValue(t.Context(), TracerKey{}, tracer), q); err != nil {
			t.Fatal(err)
		}
		if len(tracer.receipts) != 1 || !strings.HasSuffix(p.outcomesIn(tracer.receipts[0]), ", ok 2s, pending") {
			t.Errorf("the tracer has %+v", tracer.receipts)
		}
	})
}

func TestAFastRoundAllocatesNoReceipt(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		c, q := p.nodes[0].coordinator, p.rows(0)
		c.env.Vote = func(context.Context, ring.NodeID, *cas.Request) (cas.Response, error) { return cas.Response{}, nil }
		u, voters, err := c.newUpdate(&q, false, time.Now().Add(time.Second))
		if err != nil {
			t.Fatal(err)
		}
		u.tracer = new(slowWaits)
		a := &attempt{c: c, p: new(proposer), updates: []*update{u}, voters: voters}
		allocations := func(tracer Tracer, latest *latestRound) float64 {
			return testing.AllocsPerRun(200, func() {
				if _, err := c.poll(t.Context(), tracer, latest, voters, voters.request(cas.Prepare, 1)); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
			})
		}
		// A receipt takes at least two, and AllocsPerRun rounds down.
		if plain, traced := allocations(nil, nil), allocations((*attemptTracer)(a), &a.p.round); traced > plain+1 {
			t.Errorf("a round has %v allocations, and %v if it is not traced", traced, plain)
		}
		if got := p.outcomesIn(a.p.round.receipt()); strings.Count(got, "ok") != 2 {
			t.Errorf("the latest round: %s", got)
		}
	})
}

func TestATimeoutBehindOtherWritersIsContended(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		c := p.nodes[0].coordinator
		c.env.Vote = func(_ context.Context, _ ring.NodeID, q *cas.Request) (cas.Response, error) {
			time.Sleep(10 * time.Millisecond)
			return cas.Response{Refused: q.Ballot + 1}, nil
		}
		_, err := c.Update(t.Context(), p.appending("a"))
		if serial, ok := errors.AsType[*SerialError](err); !ok || !serial.Contended || quorum.ReceiptOf(err) == nil {
			t.Errorf("%#v", err)
		}
	})
}

func TestASlowCounterLeaderIsTraced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCounterCluster(t)
		cl.respond = func(int, ring.NodeID, *wire.Group) error {
			time.Sleep(2 * time.Second)
			return nil
		}
		c, tracer := cl.nodes[0].coordinator, new(slowWaits)
		w, err := begin(c, WriteOptions{Level: quorum.All, Whole: true, Timeout: 5 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		defer w.Release()
		w.tracer = tracer
		if err := w.addHeld(&wire.Group{Entries: addOne("p")}); err != nil {
			t.Fatal(err)
		}
		if err := c.CommitCounters(t.Context(), w); err != nil {
			t.Fatal(err)
		}
		if len(tracer.receipts) != 1 || cl.outcomesIn(tracer.receipts[0]) != "ok 2s, not asked, not asked" {
			t.Errorf("the tracer has %+v", tracer.receipts)
		}
	})
}

func TestASlowBatchLogIsTraced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, c := newTap(t, 3, nil)
		p.answer = func(g tapped) wire.Code {
			if g.letter() == "H" && g.to == p.nodes[2].id {
				time.Sleep(2 * time.Second)
				return wire.Timeout
			}
			return wire.OK
		}
		tracer := new(slowWaits)
		w, _ := begin(c, WriteOptions{Timeout: 5 * time.Second}, twoTables...)
		w.tracer = tracer
		if _, err := c.CommitLogged(t.Context(), w); err != nil {
			t.Fatal(err)
		}
		if len(tracer.receipts) != 1 || p.outcomesIn(tracer.receipts[0]) != "ok 2s, pending" {
			for _, r := range tracer.receipts {
				t.Log(p.outcomesIn(r))
			}
			t.Error("the tracer should have the batch log's receipt alone")
		}
	})
}
