package antientropy

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// bubble runs a test of two nodes in virtual time.
func bubble(t *testing.T, change func(*Config), test func(t *testing.T, c *cluster, a, b *node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, change)
		test(t, c, c.nodes[0], c.nodes[1])
	})
}

func (n *node) outcomes(name string) int {
	return n.counter(n.ae.metrics.sessions.WithLabelValues(name))
}

func rangeOf(partition string) token.RangeID { return token.Of([]byte(partition)).Range() }

// TestOneSessionIsEnough: sessions that one node begins make both equal, by
// pulling both ways, each row that differs once.
func TestOneSessionIsEnough(t *testing.T) {
	for _, size := range []int{3, 100, 3000} { // listed at once; after descent; in several lists
		bubble(t, func(cfg *Config) { cfg.PieceRows, cfg.AnswerBytes = 700, 4<<10 }, func(t *testing.T, c *cluster, a, b *node) {
			differ := 0
			for i := range size {
				e := kit.Rows.Entry("p", i, 5, "same")
				switch {
				case i%3 == 0:
					a.apply(t, e)
					differ++
				case i%5 == 0:
					b.apply(t, e)
					differ++
				case i%7 == 0: // each has something that the other lacks
					a.apply(t, e)
					b.apply(t, kit.Rows.Entry("p", i, 6, "newer"))
					differ += 2
				default:
					a.apply(t, e)
					b.apply(t, e)
				}
			}
			a.apply(t, kit.Rows.Entry("only here", 1, 1, "a"))
			b.apply(t, kit.Rows.Entry("only there", 1, 1, "b"))
			a.alone(t, 6*time.Minute)
			c.checkEqual(t)
			// The pulled merge is what the peer lacks of a row that both have.
			if got := c.rows; got < differ || got > differ+2 {
				t.Errorf("%d rows travelled for %d differences", got, differ+2)
			}
			if a.verified(rangeOf("p"), 1).IsZero() {
				t.Error("the range is not verified")
			}
			if !b.verified(rangeOf("p"), 0).IsZero() {
				t.Error("a node that began no session has verified something")
			}
			rows := a.counter(a.ae.metrics.rowsPulled) + b.counter(b.ae.metrics.rowsPulled)
			if rows != c.rows {
				t.Errorf("%d rows are counted as pulled", rows)
			}
		})
	}
}

// TestUnevenWalks: where the peer has far more rows than this node, its lists end
// sooner, and none of its rows is passed over.
func TestUnevenWalks(t *testing.T) {
	long(t)
	for seed := range uint64(5) {
		bubble(t, func(cfg *Config) { cfg.PieceRows = 100 }, func(t *testing.T, c *cluster, a, b *node) {
			rng := rand.New(rand.NewPCG(seed, 17))
			const rows = 2000
			for from := 0; from < rows; from += 100 {
				for _, n := range c.nodes {
					var some [][]byte
					for i := from; i < from+100; i++ {
						if few := 1 + 9*n.number; rng.IntN(10) < few {
							some = append(some, kit.Rows.Entry("p", i, 1, "v"))
						}
					}
					n.apply(t, some...)
				}
			}
			before := len(a.content(t)) + len(b.content(t))
			a.alone(t, 6*time.Minute)
			c.checkEqual(t)
			if want := 2*len(a.content(t)) - before; c.rows != want {
				t.Errorf("%d rows travelled, %d were missing", c.rows, want)
			}
		})
	}
}

// TestNotVerifiedUnlessBothPulled: without the peer's pull, or while it is
// missing rows, nothing is verified; later it is.
func TestNotVerifiedUnlessBothPulled(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		a.apply(t, kit.Rows.Entry("p", 1, 1, "lacking there"))
		b.apply(t, kit.Rows.Entry("p", 2, 1, "lacking here"))
		c.intercept = func(_, _ int, kind string, _ []byte) error {
			if kind == message.Pull {
				return errors.New("the line is cut")
			}
			return nil
		}
		a.alone(t, 7*time.Minute)
		if at := a.verified(rangeOf("p"), 1); !at.IsZero() {
			t.Errorf("verified at %s although the peer pulled nothing", at)
		}
		if a.outcomes(reasonFailed) == 0 {
			t.Error("no session has failed")
		}
		c.intercept = nil
		a.alone(t, 7*time.Minute)
		c.checkEqual(t)
		if a.verified(rangeOf("p"), 1).IsZero() {
			t.Error("not verified in the end")
		}
	})
}

// TestVerifiedIsTheBeginning: a verification counts from when its session began.
func TestVerifiedIsTheBeginning(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		a.apply(t, kit.Rows.Entry("p", 1, 1, "v"))
		asked := time.Time{}
		c.intercept = func(from, _ int, kind string, _ []byte) error {
			if from == a.number && kind != message.Purge {
				asked = time.Now()
			}
			time.Sleep(3 * time.Second)
			return nil
		}
		c.until(t, time.Hour, func() bool { return !a.verified(rangeOf("p"), 1).IsZero() })
		if at := a.verified(rangeOf("p"), 1); at.After(asked) {
			t.Errorf("verified at %s, the leaves were asked for at %s", at, asked)
		}
	})
}

// TestOrderOfArrivalMakesNoDifference: replicas that got the same fragments in any
// order, merged in any parts, have equal roots: no session is needed.
func TestOrderOfArrivalMakesNoDifference(t *testing.T) {
	for seed := range uint64(6) {
		bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
			rng := rand.New(rand.NewPCG(seed, 3))
			c.watchSums()
			var all [][]byte
			for range 300 {
				all = append(all, anything(rng))
			}
			for _, n := range c.nodes {
				rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
				for _, e := range all {
					n.apply(t, e)
				}
			}
			// During a seal, the sums of one replica may count two versions of a row, which costs a session.
			time.Sleep(time.Minute)
			c.run(t, 2*time.Minute)
			if c.calls[message.Leaves] > 0 || c.calls[message.Roots] == 0 {
				t.Errorf("seed %d: calls %v", seed, c.calls)
			}
			if a.ae.Status().Tables[0].Never > 0 {
				t.Error("ranges are not verified")
			}
			a.checkClean(t)
			c.checkEqual(t)
		})
	}
}

// TestHotLeafIsComparedInTheEnd: a leaf that never settles is put off for some
// rounds, and compared then; what was written before the session is on both sides.
func TestHotLeafIsComparedInTheEnd(t *testing.T) {
	change := func(cfg *Config) { cfg.Deferrals = 5 }
	bubble(t, change, func(t *testing.T, c *cluster, a, b *node) {
		a.apply(t, kit.Rows.Entry("p", 1, 1, "lost there"))
		b.apply(t, kit.Rows.Entry("p", 2, 1, "lost here"))
		before, next := len(a.content(t)), time.Now()
		writes := 0
		c.until(t, time.Hour, func() bool {
			if time.Now().Before(next) {
				return false
			}
			next = time.Now().Add(500 * time.Millisecond)
			e := kit.Rows.Entry("p", 100+writes, 1, "always")
			a.apply(t, e)
			b.apply(t, e)
			if writes++; writes == 60 && len(a.content(t)) != before+writes {
				t.Errorf("compared after %d s, though it may settle", writes/2)
			}
			return writes == 400
		})
		c.checkEqual(t)
		if c.calls[message.Leaves] == 0 || a.verified(rangeOf("p"), 1).IsZero() {
			t.Error("a hot leaf was never compared")
		}
	})
}

// TestUrge: a range that somebody waits for is compared at once, however fresh.
func TestUrge(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		c.run(t, 2*time.Minute)
		a.apply(t, kit.Rows.Entry("p", 1, 1, "v"))
		a.apply(t, kit.Rows.Entry("q", 1, 1, "v"))
		a.ae.Prioritize(Scope{Table: kit.Rows.ID, Ranges: []token.RangeID{rangeOf("p")}, Peer: kit.Node(2)})
		c.run(t, time.Second)
		if rows := b.content(t); len(rows) != 1 {
			t.Errorf("%d rows are there, one was urgent", len(rows))
		}
		a.ae.Prioritize(Scope{})
		c.run(t, time.Second)
		c.checkEqual(t)
	})
}

// TestConcurrentWrites: sessions among writes that reach one node or both, in
// their own time, end in equal replicas, and no clean leaf is stale.
func TestConcurrentWrites(t *testing.T) {
	long(t)
	for seed := range uint64(4) {
		change := func(cfg *Config) {
			cfg.Settle, cfg.Round, cfg.Deferrals, cfg.PieceRows = time.Second, time.Second, 1, 3
		}
		bubble(t, change, func(t *testing.T, c *cluster, a, b *node) {
			rng := rand.New(rand.NewPCG(seed, 11))
			c.watchSums()
			var drawing sync.Mutex // guards rng: both nodes call at once
			c.intercept = func(from, to int, kind string, _ []byte) error {
				drawing.Lock()
				rng := rand.New(rand.NewPCG(seed, rng.Uint64()))
				drawing.Unlock()
				if rng.IntN(3) == 0 { // between question and answer
					c.nodes[rng.IntN(2)].apply(t, anything(rng))
				}
				if rng.IntN(40) == 0 {
					return errors.New("the line is cut")
				}
				return nil
			}
			for range 400 {
				e := anything(rng)
				for _, n := range c.nodes {
					if rng.IntN(3) > 0 {
						n.apply(t, e)
					}
				}
				c.run(t, time.Duration(1+rng.IntN(400))*time.Millisecond)
				if rng.IntN(20) == 0 {
					a.checkClean(t)
				}
			}
			if a.outcomes("verified") == 0 {
				t.Error("no session was verified among the writes")
			}
			c.intercept = nil
			c.run(t, 5*time.Minute)
			c.checkEqual(t)
			a.checkClean(t)
		})
	}
}

// TestNodesAtOnce: nodes that work beside writes, in the same virtual time, do not wait for each
// other for ever, nor keep each other from sessions.
func TestNodesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, func(cfg *Config) { cfg.Settle, cfg.Round, cfg.Deferrals = time.Second, time.Second, 2 })
		c.watchSums()
		c.intercept = func(int, int, string, []byte) error {
			time.Sleep(time.Millisecond)
			return nil
		}
		var writing sync.WaitGroup
		for i, n := range c.nodes {
			writing.Go(func() {
				rng := rand.New(rand.NewPCG(9, uint64(i)))
				for range 200 {
					n.apply(t, anything(rng))
					time.Sleep(time.Duration(rng.IntN(200)) * time.Millisecond)
				}
			})
		}
		c.run(t, time.Minute)
		writing.Wait()
		c.checkEqual(t)
		for _, n := range c.nodes {
			n.checkClean(t)
			if s := n.ae.Status(); s.Tables[0].Never > 0 || s.Tables[0].OldestUnverified > time.Minute {
				t.Errorf("node %d: %+v", n.number, s)
			}
		}
	})
}

// TestCrashes: a node that crashes at any moment comes back with no clean leaf
// that is stale, hashes only what was dirty, and becomes equal again.
func TestCrashes(t *testing.T) {
	long(t)
	change := func(cfg *Config) { cfg.Settle, cfg.Round = time.Second, time.Second }
	bubble(t, change, func(t *testing.T, c *cluster, a, b *node) {
		rng := rand.New(rand.NewPCG(5, 5))
		a.watchSums()
		for range 15 {
			for range 40 {
				c.nodes[rng.IntN(2)].apply(t, anything(rng))
				if rng.IntN(2) == 0 {
					a.alone(t, 300*time.Millisecond)
				}
			}
			clone := a.fs.(*crashfs.FS).CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng})
			a.close(t)
			a.fs = clone
			c.open(t, a)
			a.watchSums()
			a.checkClean(t)
		}
		c.run(t, 5*time.Minute)
		c.checkEqual(t)
		if a.verified(rangeOf("p1"), 1).IsZero() || a.checkClean(t) == 0 {
			t.Fatalf("%d clean leaves", a.checkClean(t))
		}
		a.close(t)
		c.open(t, a)
		a.alone(t, 5*time.Second)
		if a.verified(rangeOf("p1"), 1).IsZero() {
			t.Error("what was verified is forgotten")
		}
		c.checkQuiet(t)
	})
}

// TestCorruptLeavesDoNotSpread: a session about rows that cannot be read ends;
// other ranges go on.
func TestCorruptLeavesDoNotSpread(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		a.apply(t, record.AppendEntry(nil, kit.Rows.Key("bad", 1), []byte{77, 77}))
		a.apply(t, kit.Rows.Entry("bad", 2, 1, "v"), kit.Rows.Entry("good", 1, 1, "v"))
		b.apply(t, kit.Rows.Entry("bad", 3, 1, "v"))
		c.run(t, 20*time.Minute)
		if a.outcomes(reasonCorrupt) == 0 || b.outcomes(reasonCorrupt) == 0 || a.counter(a.ae.metrics.corrupt) == 0 {
			t.Error("no session ended because of corrupt rows")
		}
		for k := range b.content(t) {
			if k == string(kit.Rows.Key("bad", 1)) {
				t.Error("a corrupt row has spread")
			}
		}
		if len(b.content(t)) != 2 || b.verified(rangeOf("good"), 0).IsZero() {
			t.Error("another range was not repaired")
		}
		if !a.verified(rangeOf("bad"), 1).IsZero() {
			t.Error("a range with corrupt rows is verified")
		}
	})
}

// TestConflictsAreCounted: an append-only table's row that two replicas have with
// different payloads is counted where it is pulled; a deletion, or a row that was
// missed, is none.
func TestConflictsAreCounted(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		event := func(number int, ts int64, data string) []byte {
			r := record.Row{Cells: []record.Cell{{Column: 4, Timestamp: ts, Value: []byte(data)}}}
			return record.AppendEntry(nil, eventKey(t, "p", number), r.Append(nil))
		}
		deletion := record.Row{Deletion: record.Deletion{Timestamp: 9, Seconds: time.Now().Unix()}}
		for i := range 3 {
			a.apply(t, event(i, 1, "one"))
		}
		b.apply(t, event(0, 2, "another"))
		b.apply(t, event(1, 2, "one"))
		b.apply(t, record.AppendEntry(nil, eventKey(t, "p", 2), deletion.Append(nil)))
		b.apply(t, event(3, 1, "missed"))
		c.run(t, 2*time.Minute)
		c.checkEqual(t)
		if n := a.counter(a.ae.metrics.conflicts) + b.counter(b.ae.metrics.conflicts); n < 1 || n > 2 { // one, seen from each side
			t.Errorf("%d conflicts were counted", n)
		}
	})
}

// TestUnreachablePeerIsLeftAlone: its calls become few; when it is back all goes on.
func TestUnreachablePeerIsLeftAlone(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		c.intercept = func(int, int, string, []byte) error { return context.DeadlineExceeded }
		a.apply(t, kit.Rows.Entry("p", 1, 1, "v"))
		c.run(t, 10*time.Minute)
		if calls := c.calls[message.Roots] + c.calls[message.Tallies]; calls < 4 || calls > 40 {
			t.Errorf("%d calls in 10 minutes", calls)
		}
		if s := a.ae.Status(); s.Tables[0].Never != token.Ranges || s.Tables[0].OldestUnverified < 10*time.Minute || s.Verified != 0 {
			t.Errorf("status %+v", s)
		}
		c.intercept = nil
		a.ae.Prioritize(Scope{Peer: kit.Node(2)})
		c.run(t, 2*time.Second)
		c.checkEqual(t)
	})
}

// TestCatalogsNeedNotAgree: nodes that serve by different versions compare all the same what
// both know, but no windows below a floor.
func TestCatalogsNeedNotAgree(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		for day := range 4 {
			a.apply(t, kit.Days.Entry("p", day+1, 1, "v"))
		}
		leaf, _ := record.LeafOf(kit.Days.Key("p", 3))
		next := c.catalog.Raise(kit.Days.ID, leaf.Window).View()
		if err := b.Adopt(t.Context(), next); err != nil {
			t.Fatal(err)
		}
		c.run(t, 2*time.Minute)
		if n := len(b.content(t)); n != 2 {
			t.Errorf("%d rows have come, two are not below the floor of one side", n)
		}
		if err := a.Adopt(t.Context(), next); err != nil {
			t.Fatal(err)
		}
		c.run(t, 3*time.Minute)
		c.checkEqual(t)
		if a.ae.Status().Tables[0].Never > 0 {
			t.Error("ranges are not verified")
		}
	})
}

// TestRefusals: what a node answers to questions that it must not answer.
func TestRefusals(t *testing.T) {
	bubble(t, func(cfg *Config) { cfg.Serving = 1 }, func(t *testing.T, c *cluster, a, b *node) {
		leaf, _ := record.LeafOf(kit.Rows.Key("p", 1))
		about := a.ae.subject(a.view, shared{a.view.Ring.PlacementName(0), leaf.Range})
		part := message.Part{Leaf: leaf}
		dropped := message.Part{Leaf: record.Leaf{Range: leaf.Range, Table: 99}}
		other := about
		other.Changed.Number = 9
		compare := func(p message.Part) []byte { return (&message.CompareRequest{Subject: about, Part: p}).Encode() }
		stale, fine := message.LeavesRequest{Subject: other}, message.LeavesRequest{Subject: about}
		for _, q := range []struct {
			name   string
			from   ring.NodeID
			kind   string
			body   []byte
			reason string
		}{
			{"another version", kit.Node(2), message.Leaves, stale.Encode(), reasonStale},
			{"a stranger", ring.NodeID{77}, message.Leaves, fine.Encode(), reasonMoved},
			{"a table that is gone", kit.Node(2), message.Compare, compare(dropped), reasonPartly},
			{"no message", kit.Node(2), message.Rows, []byte{1, 2, 3}, reasonMessage},
			{"no such kind", kit.Node(2), "antientropy.other", nil, reasonMessage},
			{"a message of another version", kit.Node(2), message.Roots, []byte{2}, reasonMessage},
		} {
			_, err := a.ae.Handle(t.Context(), q.from, q.kind, q.body)
			var control *wire.ControlError
			if !errors.As(err, &control) || control.Kind != q.reason {
				t.Errorf("%s: %v, want %s", q.name, err, q.reason)
			}
			if got := testutil.ToFloat64(a.ae.metrics.refused.WithLabelValues(q.reason)); got == 0 {
				t.Errorf("%s is not counted", q.name)
			}
		}
		// A pull while the range has a session of its own with the peer.
		pull := message.RowsRequest{Subject: about, Parts: []message.Part{part}}
		if !a.ae.begin(pair{leaf.Range, kit.Node(2)}) {
			t.Fatal("the range is busy")
		}
		if _, err := a.ae.Handle(t.Context(), kit.Node(2), message.Pull, pull.Encode()); reasonOf(err) != reasonBusy {
			t.Errorf("a pull into a session: %v", err)
		}
		a.ae.end(pair{leaf.Range, kit.Node(2)})
		if _, err := a.ae.Handle(t.Context(), kit.Node(2), message.Pull, pull.Encode()); err != nil {
			t.Errorf("a pull: %v", err)
		}
		a.ae.serving <- struct{}{}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := a.ae.Handle(ctx, kit.Node(2), message.Compare, compare(part)); reasonOf(err) != reasonBusy {
			t.Errorf("one answer too many: %v", err)
		}
	})
}

// TestThrottle: work for this node and for peers takes no more than it may in all, however many
// do it; what is urgent does not wait for the rest.
func TestThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		th := throttle{background: 1000, urgent: 100_000, pace: func() float64 { return 0.5 }}
		took := func(urgent bool, pieces int) time.Duration {
			began := time.Now()
			var all sync.WaitGroup
			for range 5 {
				all.Go(func() {
					for range pieces {
						if err := th.spend(t.Context(), urgent, 100); err != nil {
							t.Error(err)
						}
					}
				})
			}
			all.Wait()
			return time.Since(began).Round(time.Millisecond)
		}
		if d := took(false, 10); d != 5*time.Second {
			t.Errorf("5,000 bytes took %s", d)
		}
		var background sync.WaitGroup
		background.Go(func() { took(false, 10) })
		if d := took(true, 100); d != time.Second {
			t.Errorf("50,000 urgent bytes took %s at half the pace", d)
		}
		background.Wait()
	})
}

func TestConfig(t *testing.T) {
	if err := DefaultConfig().Validate(); err != nil {
		t.Error(err)
	}
	for name, spoil := range map[string]func(*Config){
		"settle": func(c *Config) { c.Settle = 0 }, "bytes": func(c *Config) { c.BackgroundBytes = 0 },
		"deferrals": func(c *Config) { c.Deferrals = -1 }, "serving": func(c *Config) { c.Serving = 0 }, "sessions": func(c *Config) { c.Sessions = 0 },
		"answer": func(c *Config) { c.AnswerBytes = 1 << 30 }, "backoff": func(c *Config) { c.BackoffMax = 1 },
	} {
		cfg := DefaultConfig()
		if spoil(&cfg); cfg.Validate() == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	if _, err := New(DefaultConfig(), Env{}); err == nil {
		t.Error("an empty Env is accepted")
	}
}

// TestMetricsAreClean: names and help are as promlint wants them.
func TestMetricsAreClean(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		a.ae.metrics.sessions.WithLabelValues("verified").Inc()
		problems, err := testutil.GatherAndLint(a.registry)
		if err != nil || len(problems) > 0 {
			t.Errorf("%v %v", problems, err)
		}
	})
}
