package hinted

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// TestSettle: the gravest verdict decides.
func TestSettle(t *testing.T) {
	cases := []struct {
		codes []wire.Code
		want  fate
		why   wire.Code
	}{
		{nil, delivered, wire.OK},
		{[]wire.Code{wire.OK, wire.OK}, delivered, wire.OK},
		{[]wire.Code{wire.OK, wire.Fenced, wire.OK}, needless, wire.Fenced},
		{[]wire.Code{wire.UnknownTable}, needless, wire.UnknownTable},
		{[]wire.Code{wire.Fenced, wire.Failed}, refused, wire.Failed},
		{[]wire.Code{wire.Failed, wire.StaleCatalog, wire.OK}, later, wire.StaleCatalog},
		{[]wire.Code{wire.Overloaded}, later, wire.Overloaded},
		{[]wire.Code{wire.Timeout, wire.Failed}, later, wire.Timeout},
		{[]wire.Code{wire.Unreachable}, later, wire.Unreachable},
		{[]wire.Code{wire.Expired}, later, wire.Expired},
	}
	for _, c := range cases {
		var verdicts []wire.Verdict
		for _, code := range c.codes {
			verdicts = append(verdicts, wire.Verdict{Code: code})
		}
		if got, why := settle(verdicts); got != c.want || why.Code != c.why {
			t.Errorf("%v: %d because of %s", c.codes, got, why.Code)
		}
	}
}

// TestNeedlessHintsAreDropped: fenced hints and those of dropped tables are dropped and
// counted, and nothing is marked for them.
func TestNeedlessHintsAreDropped(t *testing.T) {
	bubble(t, testConfig(), func(t *testing.T, w *world) {
		w.setAnswer(func(_ ring.NodeID, g *wire.Group) wire.Verdict {
			switch numbersIn(t, g.Entries)[0] % 3 {
			case 1:
				return wire.Verdict{Code: wire.Fenced}
			case 2:
				return wire.Verdict{Code: wire.UnknownTable}
			}
			return wire.Verdict{}
		})
		w.run()
		for i := range 30 {
			if i%2 == 0 {
				w.h.Keep(kit.Node(2), groupOf(now(), i))
			} else if v := w.hold(kit.Node(2), groupOf(now(), i)); v.Code != wire.OK {
				t.Error(v)
			}
		}
		w.drain()
		synctest.Wait()
		for name, want := range map[string]float64{"fenced": 10, "unknown_table": 10, "failed": 0} {
			if got := w.value("dropped_rows_total", name); got != want {
				t.Errorf("%v rows dropped as %s, not %v", got, name, want)
			}
		}
		if ranges, _ := w.marked(kit.Node(2)); len(ranges) > 0 || len(w.sent) != 30 {
			t.Errorf("marked %v, sent %d", ranges, len(w.sent))
		}
	})
}

// TestBackoff: a verdict that says "not now" stops the target, other targets go on,
// pauses grow up to the bound, and a return ends them.
func TestBackoff(t *testing.T) {
	for _, code := range []wire.Code{wire.Overloaded, wire.Timeout, wire.Unreachable, wire.StaleCatalog, wire.Expired} {
		bubble(t, testConfig(), func(t *testing.T, w *world) {
			w.setAnswer(func(to ring.NodeID, _ *wire.Group) wire.Verdict {
				if to == kit.Node(2) {
					return wire.Verdict{Code: code}
				}
				return wire.Verdict{}
			})
			w.run()
			for i := range 20 {
				w.h.Keep(kit.Node(2), groupOf(now(), i))
				w.h.Keep(kit.Node(3), groupOf(now(), i))
			}
			time.Sleep(10 * time.Minute)
			if got := w.delivered(kit.Node(3)); len(got) != 20 {
				t.Errorf("%s: the other target got %v", code, got)
			}
			var tries []time.Time
			for _, d := range w.sent {
				if d.to == kit.Node(2) {
					if d.numbers[0] != 0 {
						t.Fatalf("%s: went on to %v", code, d.numbers)
					}
					tries = append(tries, d.at)
				}
			}
			if len(tries) < 15 || len(tries) > 35 {
				t.Errorf("%s: %d tries in ten minutes", code, len(tries))
			}
			if status := w.h.Status()[0].Plain; status.LastError == "" || status.Hints != 20 {
				t.Errorf("%s: %+v", code, status)
			}
			w.setAnswer(nil)
			w.setDead(true, 2)
			time.Sleep(2 * w.cfg.Poll)
			w.setDead(false, 2)
			back := time.Now()
			w.drain()
			if took := time.Since(back); took > 2*w.cfg.Poll {
				t.Errorf("%s: the return was noticed after %s", code, took)
			}
			if got := w.value("replay_errors_total", code.String()); got != float64(len(tries)) {
				t.Errorf("%s: %v errors are counted, not %d", code, got, len(tries))
			}
		})
	}
}

// TestAttempts: a plain hint that its replica fails to apply is dropped and marked
// after so many tries; a counted one stays, behind those that come through.
func TestAttempts(t *testing.T) {
	bubble(t, testConfig(), func(t *testing.T, w *world) {
		bad := true
		w.setAnswer(func(_ ring.NodeID, g *wire.Group) wire.Verdict {
			if bad && numbersIn(t, g.Entries)[0] == 5 {
				return wire.Verdict{Code: wire.Failed, Detail: "no"}
			}
			return wire.Verdict{}
		})
		w.run()
		born := now()
		for i := range 20 {
			w.h.Keep(kit.Node(2), groupOf(now(), i))
			if v := w.hold(kit.Node(3), groupOf(born, i)); v.Code != wire.OK {
				t.Error(v)
			}
		}
		time.Sleep(time.Hour)
		if got := w.value("dropped_rows_total", "failed"); got != 1 {
			t.Errorf("%v rows dropped", got)
		}
		if ranges, _ := w.marked(kit.Node(2)); len(ranges) != 1 || !ranges[rangeOf(5)] {
			t.Errorf("marked %v", ranges)
		}
		s := w.h.Status()
		if s[0].Plain.Hints != 0 || s[1].Counted.Hints != 1 {
			t.Errorf("left: %+v", s)
		}
		if oldest, ok := w.h.oldestCounted(); !ok || oldest != born {
			t.Errorf("the oldest is born at %d, not %d", oldest, born)
		}
		tries := 0
		for _, d := range w.sent {
			if d.to == kit.Node(2) && d.numbers[0] == 5 {
				tries++
			}
		}
		if tries != w.cfg.Attempts {
			t.Errorf("%d tries", tries)
		}
		for _, to := range []int{2, 3} {
			got := slices.Compact(slices.Sorted(slices.Values(w.delivered(kit.Node(to)))))
			if len(got) != 19 || slices.Contains(got, 5) {
				t.Errorf("node %d got %v", to, got)
			}
		}
		w.mu.Lock()
		bad = false
		w.mu.Unlock()
		w.drain()
		if got := w.delivered(kit.Node(3)); got[len(got)-1] != 5 {
			t.Errorf("delivered %v", got)
		}
		if got := w.value("kept_rows_total", "counted"); got != 20 {
			t.Errorf("%v rows are counted as held", got)
		}
	})
}

// TestMoved: when the target has lost ranges, their plain rows are dropped and marked;
// counted ones go to all who hold the range now, and stay until all have them.
func TestMoved(t *testing.T) {
	bubble(t, testConfig(), func(t *testing.T, w *world) {
		before, after := kit.Cluster(t, kit.Members(2), 1, kit.Rows).View(), kit.Cluster(t, kit.Members(4), 2, kit.Rows).At(5).View()
		w.view.Store(before)
		w.setDead(true, 2)
		w.run()
		placement := after.Table(kit.Rows.ID).Placement
		index, _ := after.Ring.Index(kit.Node(2))
		var stays, moves []int
		for n := range 60 {
			if after.Ring.Holds(placement, rangeOf(n), index) {
				stays = append(stays, n)
			} else {
				moves = append(moves, n)
			}
		}
		if len(stays) < 5 || len(moves) < 5 {
			t.Fatalf("%d stay, %d move", len(stays), len(moves))
		}
		all := append(slices.Clone(stays), moves...)
		slices.Sort(all)
		w.h.Keep(kit.Node(2), groupOf(now(), all...))
		w.h.Keep(kit.Node(2), groupOf(now(), stays...))
		if v := w.hold(kit.Node(2), groupOf(now(), all...)); v.Code != wire.OK {
			t.Fatal(v)
		}
		w.view.Store(after)
		w.setDead(false, 2)
		w.setDead(true, 4)
		time.Sleep(time.Minute)
		if s := w.h.Status()[0]; s.Plain.Hints != 0 || s.Counted.Hints != 1 {
			t.Errorf("with one new replica away: %+v", s)
		}
		w.setDead(false, 4)
		w.drain()
		got := map[ring.NodeID]map[int]bool{}
		for _, d := range w.sent {
			if got[d.to] == nil {
				got[d.to] = map[int]bool{}
			}
			if !slices.IsSorted(d.numbers) || d.group.Count != len(d.numbers) || d.group.Version != 1 {
				t.Errorf("sent %+v", d)
			}
			for _, n := range d.numbers {
				got[d.to][n] = got[d.to][n] || d.code == wire.OK
			}
		}
		for _, n := range all {
			for i := 1; i <= 4; i++ {
				m, _ := after.Ring.Index(kit.Node(i))
				if want := after.Ring.Holds(placement, rangeOf(n), m) && (i == 2 || slices.Contains(moves, n)); got[kit.Node(i)][n] != want {
					t.Errorf("node %d has row %d: %v", i, n, got[kit.Node(i)][n])
				}
			}
		}
		ranges, _ := w.marked(kit.Node(2))
		for _, n := range moves {
			if !ranges[rangeOf(n)] {
				t.Errorf("range %d moved and is not marked", rangeOf(n))
			}
		}
		if got := w.value("dropped_rows_total", "moved"); got != float64(len(moves)) {
			t.Errorf("%v rows dropped, not %d", got, len(moves))
		}
	})
}

// TestTargetHasLeft: plain hints go at once, counted ones to those who hold the ranges.
func TestTargetHasLeft(t *testing.T) {
	bubble(t, testConfig(), func(t *testing.T, w *world) {
		w.setDead(true, 2)
		w.run()
		for i := range 100 {
			w.h.Keep(kit.Node(2), groupOf(now(), i))
			if v := w.hold(kit.Node(2), groupOf(now(), i)); v.Code != wire.OK {
				t.Error(v)
			}
		}
		w.view.Store(kit.Cluster(t, append(kit.Members(1), kit.Member(3), kit.Member(4)), 3, kit.Rows).At(9).View())
		w.drain()
		synctest.Wait()
		for _, to := range []int{1, 3, 4} {
			if got := w.delivered(kit.Node(to)); len(got) != 100 || !slices.IsSorted(got) {
				t.Errorf("node %d got %v", to, got)
			}
		}
		if got := w.delivered(kit.Node(2)); len(got) > 0 {
			t.Errorf("the one that left got %v", got)
		}
		if got := w.value("dropped_rows_total", "moved"); got != 100 {
			t.Errorf("%v rows dropped", got)
		}
		if ranges, _ := w.marked(kit.Node(2)); len(ranges) == 0 {
			t.Error("nothing is marked")
		}
		time.Sleep(time.Minute)
		w.h.Wake()
		synctest.Wait()
		if s := w.h.Status(); len(s) > 0 {
			t.Errorf("queues of a node that left: %+v", s)
		}
	})
}

// TestGivenUp: a node that leaves is not kept by hints for one that is lost: once the
// change goes on without it, the counted ones go to the others. Plain ones stay.
func TestGivenUp(t *testing.T) {
	bubble(t, testConfig(), func(t *testing.T, w *world) {
		leaving := ring.Plan{Kind: "decommission", Leave: []ring.NodeID{kit.Node(1)}}
		flipped := kit.Cluster(t, kit.Members(4), 3, kit.Rows).Announce(leaving).Advance().Advance()
		w.view.Store(flipped.View())
		w.setDead(true, 2)
		w.run()
		w.h.Keep(kit.Node(2), groupOf(now(), 7))
		if v := w.hold(kit.Node(2), groupOf(now(), 7)); v.Code != wire.OK {
			t.Fatal(v)
		}
		time.Sleep(time.Minute)
		if len(w.sent) > 0 {
			t.Errorf("%d groups were sent while it was waited for", len(w.sent))
		}
		after := flipped.WithLayout(flipped.Layout.GiveUp(kit.Node(2))).View()
		w.view.Store(after)
		time.Sleep(time.Minute)
		if s := w.h.Status()[0]; s.Counted.Hints != 0 || s.Plain.Hints != 1 {
			t.Errorf("kept are %+v", s)
		}
		for i := 1; i <= 4; i++ {
			m, _ := after.Ring.Index(kit.Node(i))
			holds := i != 2 && after.Ring.Holds(after.Table(kit.Rows.ID).Placement, rangeOf(7), m)
			if got := w.delivered(kit.Node(i)); (len(got) == 1) != holds {
				t.Errorf("node %d got %v", i, got)
			}
		}
	})
}

// TestTables: hints for a table that is not known yet wait until it is; once it is dropped
// they go, whether their target is there or not.
func TestTables(t *testing.T) {
	bubble(t, testConfig(), func(t *testing.T, w *world) {
		w.view.Store(kit.Cluster(t, kit.Members(3), 3).At(3).View())
		w.run()
		w.h.Keep(kit.Node(2), groupOf(now(), 1))
		time.Sleep(time.Minute)
		if got := w.value("dropped_rows_total"); got > 0 || len(w.sent) > 0 {
			t.Errorf("%v rows dropped, %d sent", got, len(w.sent))
		}
		w.view.Store(threeNodes(t).At(4).View())
		w.drain()
		if got := w.delivered(kit.Node(2)); !slices.Equal(got, []int{1}) {
			t.Errorf("delivered %v", got)
		}
		w.setDead(true, 2)
		for i := range 20 {
			w.h.Keep(kit.Node(2), groupOf(now(), i))
			if v := w.hold(kit.Node(2), groupOf(now(), i)); v.Code != wire.OK {
				t.Error(v)
			}
		}
		w.view.Store(threeNodes(t).At(4).Drop(kit.Rows).View())
		w.drain()
		synctest.Wait() // until they are deleted, too
		if hints, _ := w.keys(); hints > 0 || w.value("dropped_rows_total", "unknown_table") != 40 {
			t.Errorf("%d hints for a dropped table are left, %v were dropped", hints, w.value("dropped_rows_total"))
		}
		w.setDead(false, 2)
		w.h.Keep(kit.Node(2), groupOf(now(), 1))
		w.drain()
		if len(w.sent) != 1 {
			t.Errorf("%d were sent", len(w.sent))
		}
	})
}

// TestThrottle: replay keeps to its rate, to all targets together, and never has more
// unanswered than its window.
func TestThrottle(t *testing.T) {
	cfg := testConfig()
	cfg.ReplayRate, cfg.ReplayBytes = 10_000, 2_000
	bubble(t, cfg, func(t *testing.T, w *world) {
		w.setDead(true, 2, 3)
		w.latency = 10 * time.Millisecond
		w.run()
		bytes := 0
		for i := range 300 {
			g := groupOf(now(), i)
			w.h.Keep(kit.Node(2), g)
			w.h.Keep(kit.Node(3), g)
			bytes += 2 * len(g.Entries)
		}
		synctest.Wait()
		w.setDead(false, 2, 3)
		begun := time.Now()
		time.Sleep(2 * time.Second)
		if s := w.h.Status()[0].Plain; !s.Replaying || s.Rate < 2_000 || s.Rate > 8_000 || s.Remaining < 2*time.Second || s.Remaining > 20*time.Second {
			t.Errorf("while replaying: %+v", s)
		}
		w.drain()
		took, least := time.Since(begun).Seconds(), float64(bytes)/10_000
		if took < least-0.2 || took > least+2 {
			t.Errorf("%d bytes took %.2f s, not %.2f", bytes, took, least)
		}
		for i, d := range w.sent {
			open := map[ring.NodeID]int{}
			for _, o := range w.sent[:i+1] {
				if d.at.Sub(o.at) < w.latency {
					open[o.to] += len(o.group.Entries)
				}
			}
			if open[d.to] > cfg.ReplayBytes {
				t.Fatalf("%d bytes are unanswered", open[d.to])
			}
		}
	})
}

func TestChunksStaySmallOnASlowLink(t *testing.T) {
	members := kit.Members(2)
	members[1].Datacenter = "dc2"
	v := kit.Cluster(t, members, 2, kit.Rows).View()
	h := &Handoff{cfg: DefaultConfig(), env: Env{Self: kit.Node(1)}}
	for _, limit := range []int{h.cfg.ReplayBytes, 2 * h.cfg.ReplayBytes} {
		if next := h.nextChunkBytes(v, kit.Node(2), limit, time.Second); next != h.cfg.ReplayBytes {
			t.Errorf("a slow chunk of %d bytes is followed by one of %d", limit, next)
		}
	}
}

func TestReplayToAnotherDatacenterWaitsForFewerRoundTrips(t *testing.T) {
	cfg := testConfig()
	cfg.SegmentBytes, cfg.FarReplayBytes = 1<<20, 4*cfg.ReplayBytes
	bubble(t, cfg, func(t *testing.T, w *world) {
		members := kit.Members(3)
		members[2].Datacenter = "dc2"
		w.view.Store(kit.Cluster(t, members, 3, kit.Rows).View())
		w.setDead(true, 2, 3)
		w.latency = 60 * time.Millisecond
		w.run()
		for i := range 300 {
			w.h.Keep(kit.Node(2), groupOf(now(), i))
			w.h.Keep(kit.Node(3), groupOf(now(), i))
		}
		synctest.Wait()
		w.setDead(false, 2, 3)
		w.drain()
		trips, last := map[ring.NodeID]int{}, map[ring.NodeID]time.Time{}
		for _, d := range w.sent {
			if d.at.Sub(last[d.to]) >= w.latency {
				trips[d.to]++
			}
			last[d.to] = d.at
		}
		if near, far := trips[kit.Node(2)], trips[kit.Node(3)]; len(w.sent) != 600 || far > near/3 || far < near/5 {
			t.Errorf("%d hints took %d round trips within the datacenter, and %d to another", len(w.sent), near, far)
		}
	})
}

// TestHintsStayUntilFollowersHaveThem, and hold up no others meanwhile.
func TestHintsStayUntilFollowersHaveThem(t *testing.T) {
	cfg := testConfig()
	cfg.ReplayBytes = 4 << 10
	bubble(t, cfg, func(t *testing.T, w *world) {
		events := kit.Rows
		events.AppendOnly = true
		w.view.Store(kit.Cluster(t, kit.Members(3), 3, events).View())
		w.run()
		w.unfit.Store(true)
		w.setDead(true, 2)
		const hints = 60
		for i := range hints {
			w.hold(kit.Node(2), groupOf(now(), i))
		}
		w.setDead(false, 2)
		time.Sleep(30 * time.Minute)
		if !slices.Contains(w.delivered(kit.Node(2)), hints-1) {
			t.Error("the last hint has not come to its replica")
		}
		w.unfit.Store(false)
		if w.drain(); w.appended.Load() != hints {
			t.Errorf("%d of %d hints were appended again", w.appended.Load(), hints)
		}
	})
}
