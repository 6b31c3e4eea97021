package staleness

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/coordinator/sampling"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

const ms = time.Millisecond

// fixture is a healthy cluster whose first member coordinates all writes.
type fixture struct {
	*Recorder
	view  *schema.View
	table *schema.TableView
}

func newFixture(c kit.Catalog) *fixture {
	v := c.View()
	return &fixture{Recorder: NewRecorder(v.Ring.Member(0).ID), view: v, table: v.Builtin(schema.EventsTable)}
}

func (f *fixture) write(samples int, rows float64, stored ...time.Duration) {
	for range samples {
		f.RecordWrite(&sampling.Write{Ring: f.view.Ring, Placement: f.table.Placement, Rows: rows, Requests: 1, Stored: stored})
	}
}

// cluster passes the first member's report through its encoding.
func (f *fixture) cluster(t *testing.T, window time.Duration) *Cluster {
	c := &Cluster{View: f.view, Table: f.table, Window: window}
	for range f.view.Ring.Members() {
		c.Members = append(c.Members, Member{Up: true, Report: &MemberReport{}})
	}
	body, err := json.Marshal(f.Report(f.view.Ring.PlacementName(f.table.Placement), window))
	if err == nil {
		err = json.Unmarshal(body, c.Members[0].Report)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range c.Members {
		m.Report.OldestUnverified = 10 * time.Second
		m.Report.SinceCountedReplay = time.Hour
	}
	return c
}

func pair(r *Report, levels string) Pair {
	for _, p := range r.Pairs {
		if p.W+"/"+p.R == levels {
			return p
		}
	}
	return Pair{}
}

func near(got float64, want time.Duration) bool {
	return got >= want.Seconds() && got <= 1.05*want.Seconds()
}

func TestBoundsOfThreeReplicas(t *testing.T) {
	f := newFixture(kit.Cluster(t, kit.Members(3), 3))
	f.write(1000, 1, 2*ms, 82*ms, 12*ms)
	r := Advise(f.cluster(t, MaxWindow), Goal{Percentile: 99})
	for levels, want := range map[string]time.Duration{"one/one": 80 * ms, "quorum/one": 70 * ms, "one/quorum": 10 * ms} {
		p := pair(r, levels)
		if p.Bound.State != BoundMeasured || !near(p.Bound.Seconds, want) {
			t.Errorf("%s: %+v, want %v", levels, p.Bound, want)
		}
		if p.Curve.At(0.99*want.Seconds()).Bound != 1 || p.Curve.At(1.05*want.Seconds()).Bound != 0 {
			t.Errorf("%s: the curve does not fall at %v: %v", levels, want, p.Curve)
		}
	}
	if p := pair(r, "quorum/one"); !near(p.Bound.LikelySeconds, 29*ms) || !near(*p.WriteP99Seconds, 12*ms) || p.ReadP99Seconds != nil {
		t.Errorf("%+v", p)
	}
}

func TestGuarantees(t *testing.T) {
	zoned := kit.Members(6)
	for i := range zoned {
		zoned[i].Zone = fmt.Sprint("z", i%3)
	}
	for _, c := range []struct {
		catalog      kit.Catalog
		levels, want string
	}{
		{kit.Cluster(t, zoned, 3), "quorum/one", "never 2 {1 1} {2 2}"},
		{kit.Cluster(t, zoned, 3), "all/one", "always 3 {0 0} {2 2}"},
		{kit.Cluster(t, kit.Members(5), 3), "quorum/quorum", "always 2 {1 0} {1 0}"},
		{kit.Cluster(t, kit.Members(5), 5), "two/quorum", "never 2 {3 0} {2 0}"},
		{twoDatacenters(t), "local_quorum/local_quorum", "datacenter 2 {1 0} {1 0}"},
		{twoDatacenters(t), "each_quorum/local_quorum", "always 4 {1 0} {1 0}"},
		{twoDatacenters(t), "each_quorum/quorum", "always 4 {1 0} {2 0}"},
		{twoDatacenters(t), "quorum/local_quorum", "never 4 {2 0} {1 0}"},
		{twoDatacenters(t), "one/one", "never 1 {5 1} {5 1}"},
	} {
		p := pair(Advise(newFixture(c.catalog).cluster(t, MaxWindow), Goal{Percentile: 99}), c.levels)
		if got := fmt.Sprint(p.Overlap, " ", p.Copies, p.WriteSurvives, p.ReadSurvives); got != c.want {
			t.Errorf("%s: overlap, copies and tolerances are %s, want %s", c.levels, got, c.want)
		}
	}
}

func TestAdvice(t *testing.T) {
	loose := Goal{Stale: 100 * ms, Percentile: 99, Survive: 1}
	for name, c := range map[string]struct {
		goal         Goal
		samples      func(*fixture)
		state        func(*Cluster)
		want, reason string
	}{
		"no staleness":       {goal: Goal{Percentile: 99, Survive: 1}, want: "quorum/quorum", reason: "never stale"},
		"a loose goal":       {goal: loose, want: "quorum/one", reason: "100ms at p99"},
		"a tight goal":       {goal: Goal{Stale: 50 * ms, Percentile: 99, Survive: 1}, want: "quorum/quorum"},
		"nothing to survive": {goal: Goal{Stale: 100 * ms, Percentile: 99}, want: "one/one"},
		"too much":           {goal: Goal{Stale: time.Second, Percentile: 99, Survive: 2}, want: "/", reason: "1 node at most"},
		"too few samples":    {goal: Goal{Stale: time.Second, Percentile: 99.9, Survive: 1}, want: "quorum/quorum", reason: "10000 samples"},
		"one heavy sample":   {goal: loose, samples: func(f *fixture) { f.write(1, 50, ms, ms, time.Second) }, want: "quorum/quorum"},
		"one light sample":   {goal: loose, samples: func(f *fixture) { f.write(1, 1, ms, ms, time.Second) }, want: "quorum/one"},
		"missed writes": {
			goal: loose, want: "quorum/quorum",
			samples: func(f *fixture) { f.write(50, 1, ms, ms, sampling.Missed) },
			state:   func(c *Cluster) { c.Members[0].Report.SinceMissed = nil },
		},
		"a recent miss": {goal: loose, samples: func(f *fixture) { f.write(1, 1, ms, ms, sampling.Missed) }, want: "quorum/quorum", reason: "behind"},
		"only reads": {
			goal: Goal{Percentile: 99}, want: "all/one",
			samples: func(f *fixture) { f.RecordRead(sampling.Read{Ring: f.view.Ring, Requests: 1e6, Latency: ms}) },
		},
		"hints": {
			goal: loose, want: "quorum/quorum", reason: "behind",
			state: func(c *Cluster) { c.Members[1].Report.Hints = []Hints{{Target: kit.Node(3), Count: 5}} },
		},
		"an old release": {goal: loose, state: func(c *Cluster) { c.Members[2].Report = nil }, want: "quorum/quorum", reason: "silent"},
		"two nodes down": {goal: loose, state: func(c *Cluster) { clear(c.Members[1:]) }, want: "/"},
	} {
		f := newFixture(kit.Cluster(t, kit.Members(3), 3))
		f.write(1000, 1, 2*ms, 82*ms, 12*ms)
		if c.samples != nil {
			c.samples(f)
		}
		cluster := f.cluster(t, MaxWindow)
		if c.state != nil {
			c.state(cluster)
		}
		r := Advise(cluster, c.goal)
		if got := r.Advice.W + "/" + r.Advice.R; got != c.want || !strings.Contains(r.Advice.Reason, c.reason) {
			t.Errorf("%s: %+v, want %s because of %q", name, r.Advice, c.want, c.reason)
		}
		if _, err := json.Marshal(r); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestNodesThatAreDownUseUpTheTolerance(t *testing.T) {
	for _, c := range []struct {
		nodes, down, survive, spare int
		ending                      string
	}{
		{nodes: 3, down: 0, survive: 1, spare: 1, ending: "survives the loss of 1 node."},
		{nodes: 3, down: 1, survive: 1, spare: 0, ending: "With 1 node down already, the next loss can stop it."},
		{nodes: 5, down: 1, survive: 1, spare: 1, ending: "survives the loss of 1 node."},
		{nodes: 5, down: 1, survive: 2, spare: 1, ending: "With 1 node down already, it survives the loss of only 1 more."},
	} {
		cluster := newFixture(kit.Cluster(t, kit.Members(c.nodes), c.nodes)).cluster(t, MaxWindow)
		clear(cluster.Members[c.nodes-c.down:])
		r := Advise(cluster, Goal{Percentile: 99, Survive: c.survive})
		p := pair(r, "quorum/quorum")
		if p.WriteSpare != c.spare || p.ReadSpare != c.spare || !strings.HasSuffix(r.Advice.Reason, c.ending) {
			t.Errorf("%+v: spare %d and %d, %q", c, p.WriteSpare, p.ReadSpare, r.Advice.Reason)
		}
	}
}

func TestSloppyTablesOverlapWithNothing(t *testing.T) {
	f := newFixture(kit.Cluster(t, kit.Members(5), 3))
	f.table.Sloppy = true
	f.write(1000, 1, ms, ms, ms)
	f.write(50, 1, ms, sampling.Missed, sampling.Missed) // hints made up the quorum
	r := Advise(f.cluster(t, MaxWindow), Goal{Percentile: 99, Survive: 1})
	if p := pair(r, "quorum/quorum"); p.Overlap != OverlapNever || p.Bound.State != BoundUnbounded || r.Advice.W != "" {
		t.Errorf("%+v, %+v", p, r.Advice)
	}
}

func TestWorstCase(t *testing.T) {
	for want, change := range map[string]func(*MemberReport){
		"more than 10s ago":   func(r *MemberReport) { r.Hints = []Hints{{Count: 1, Age: time.Hour}} },
		"more than 1m0s ago":  func(r *MemberReport) { r.OldestUnverified = 59500 * ms },
		"more than 1h0m0s":    func(r *MemberReport) { r.Hints = []Hints{{Count: 1, Age: time.Hour, Counted: true}} },
		"or replayed hints":   func(r *MemberReport) { r.SinceCountedReplay = 5 * time.Second },
		"not been compared":   func(r *MemberReport) { r.NeverVerified = 1 },
		"has damaged data":    func(r *MemberReport) { r.DamagedRanges = 1 },
		"anti-entropy turned": func(r *MemberReport) { r.AntiEntropyOff = true },
	} {
		c := newFixture(kit.Cluster(t, kit.Members(3), 3)).cluster(t, MaxWindow)
		change(c.Members[1].Report)
		w := c.worstCase()
		if !strings.Contains(w.Summary, want) || (w.ReplicatedSeconds != nil) != strings.HasPrefix(want, "more") {
			t.Errorf("got %q, want %q", w.Summary, want)
		}
	}
}

func TestSamplesAgeAndMetricsDoNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(kit.Cluster(t, kit.Members(3), 3))
		for range 600 {
			time.Sleep(time.Second)
			f.write(1, 7, ms, 2*ms, sampling.Missed)
		}
		for _, window := range []time.Duration{MinWindow, time.Minute, MaxWindow} {
			got := Advise(f.cluster(t, window), Goal{Percentile: 99}).Samples
			if over := float64(got) - window.Seconds(); over < 0 || over > MinWindow.Seconds() {
				t.Errorf("%d samples in %v", got, window)
			}
		}
		time.Sleep(time.Hour)
		if r := Advise(f.cluster(t, MaxWindow), Goal{Percentile: 99}); r.Samples != 0 || len(r.WorstCase.Behind) != 0 {
			t.Errorf("after an hour: %d samples, and behind are %v", r.Samples, r.WorstCase.Behind)
		}

		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(f.Recorder)
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, m := range families[0].Metric {
			h := m.Histogram
			finite := h.Bucket[len(h.Bucket)-1].GetCumulativeCount()
			got = append(got, fmt.Sprint(m.Label[2].GetValue(), "/", m.Label[1].GetValue(), " ", h.GetSampleCount(), finite, math.Round(h.GetSampleSum())))
		}
		if want := "one/one 4200 0 0, quorum/one 4200 0 0, one/quorum 4200 4200 4"; strings.Join(got, ", ") != want {
			t.Errorf("rows, finite rows and seconds are %q, want %q", got, want)
		}
	})
}

func TestRecordingAllocatesNothing(t *testing.T) {
	f := newFixture(twoDatacenters(t))
	s := &sampling.Write{Ring: f.view.Ring, Placement: f.table.Placement, Rows: 1, Stored: []time.Duration{1 * ms, 2 * ms, 3 * ms, 4 * ms, 5 * ms, sampling.Missed}}
	synctest.Test(t, func(t *testing.T) {
		f.epoch = time.Now()
		if n := testing.AllocsPerRun(100, func() { f.RecordWrite(s) }); n != 0 {
			t.Errorf("%v allocations", n)
		}
	})
}

func BenchmarkRecordWrite(b *testing.B) {
	f := newFixture(kit.Cluster(b, kit.Members(5), 3))
	s := &sampling.Write{Ring: f.view.Ring, Placement: f.table.Placement, Rows: 1, Stored: []time.Duration{ms, 2 * ms, 3 * ms}}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		s.Stored[2] = time.Duration(i%10_000) * time.Microsecond
		f.RecordWrite(s)
	}
}
