package sim

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/bench/stalecheck"
	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// advise asks the first node. Its goal lets every measured pair qualify.
func (o *outage) advise(window time.Duration) *staleness.Report {
	o.t.Helper()
	c, err := o.node(0).Reporter.Staleness(o.t.Context(), "dunlin.events", window)
	if err != nil {
		o.t.Fatal(err)
	}
	return staleness.Advise(c, staleness.Goal{Stale: time.Hour, Percentile: 50})
}

func pairOf(r *staleness.Report, w, read string) staleness.Pair {
	return r.Pairs[slices.IndexFunc(r.Pairs, func(p staleness.Pair) bool { return p.W == w && p.R == read })]
}

// lacks looks into a machine's replica, past the network.
func (o *outage) lacks(machine int, stream string) bool {
	n := o.node(machine)
	v := n.View()
	a := n.Replica().Read(o.t.Context(), n.Self(), &wire.ReadRequest{
		Version: v.Version.Number, Table: v.Builtin(schema.EventsTable).ID, Partition: []byte(stream), MaxRows: 1, MaxBytes: 1 << 20,
	})
	return a.Verdict.Code == wire.OK && len(a.Rows) == 0
}

// trueLags are, by datacenter, how long after a write's acknowledgement each replica was last seen
// without it.
type trueLags map[string][]time.Duration

// at is how long a read at a level could miss the write.
func (l trueLags) at(level string) (lag time.Duration) {
	var all []time.Duration
	for _, local := range l {
		all = append(all, local...)
		if level == "local_quorum" {
			lag = max(lag, trueLags{"": local}.at("quorum"))
		}
	}
	slices.Sort(all)
	if need, ok := map[string]int{"one": 1, "quorum": len(all)/2 + 1, "all": len(all)}[level]; ok {
		return all[len(all)-need]
	}
	return lag
}

// watchWrite polls the replicas of a stream that has just been acknowledged, until all have it.
func (o *outage) watchWrite(stream string) trueLags {
	acknowledged := time.Now()
	v := o.node(0).View()
	waiting := map[int]*ring.Member{}
	for _, i := range v.Ring.Replicas(v.Builtin(schema.EventsTable).Placement, token.Of([]byte(stream)).Range()) {
		m := v.Ring.Member(i)
		waiting[slices.Index(o.c.addresses(), netip.MustParseAddrPort(m.Internode).Addr())] = m
	}
	lags := trueLags{}
	lacked := map[int]time.Duration{}
	for ; len(waiting) > 0 && time.Since(acknowledged) < 10*time.Second; time.Sleep(2 * time.Millisecond) {
		for machine, m := range waiting {
			if now := time.Since(acknowledged); o.lacks(machine, stream) {
				lacked[machine] = now + time.Nanosecond
				continue
			}
			lags[m.Datacenter] = append(lags[m.Datacenter], lacked[machine])
			delete(waiting, machine)
		}
	}
	for machine, m := range waiting {
		lags[m.Datacenter] = append(lags[m.Datacenter], lacked[machine])
	}
	return lags
}

// measureLags writes through the first node, and returns the truth and the report on these writes.
// It fails if the report is below the truth at any time after the acknowledgement.
func (o *outage) measureLags(name, level string, meanwhile func(write int)) ([]trueLags, *staleness.Report) {
	o.t.Helper()
	// The client hears of an acknowledgement in the moment in which it is given.
	o.c.net.SetProfile(o.c.machines[0].address, o.c.others[0], &network.Profile{})
	time.Sleep(2 * staleness.MinWindow) // earlier samples leave the window
	began := time.Now()
	truth := make([]trueLags, 100)
	var watchers sync.WaitGroup
	for i := range truth {
		if meanwhile != nil {
			meanwhile(i)
		}
		stream := fmt.Sprint(name, level, i)
		o.must(Op{Kind: Append, Key: stream, Value: "e", Level: level})
		watchers.Go(func() { truth[i] = o.watchWrite(stream) })
		time.Sleep(60 * time.Millisecond)
	}
	watchers.Wait()
	time.Sleep(2 * time.Second) // for the last confirmations
	r := o.advise(time.Since(began))
	for _, p := range r.Pairs {
		if p.W != level {
			continue
		}
		for i, lag := range sortedLags(truth, p.R) {
			var bound float64
			if len(p.Curve) > 0 {
				bound = p.Curve.At(lag.Seconds()-1e-9).Bound * float64(r.Samples)
			}
			if stale := len(truth) - i; lag > 0 && float64(stale) > bound+1e-6 {
				o.t.Errorf("%s, %s/%s: %d writes could be missed after %v, and the bound allows %.1f", name, p.W, p.R, stale, lag, bound)
				break
			}
		}
	}
	return truth, r
}

func sortedLags(truth []trueLags, level string) (lags []time.Duration) {
	for _, l := range truth {
		lags = append(lags, l.at(level))
	}
	slices.Sort(lags)
	return lags
}

// expectClose compares the median and the 99th percentile of a curve for reads at one with the truth.
func (o *outage) expectClose(name string, truth []trueLags, curve staleness.Curve, share func(staleness.Point) float64) {
	o.t.Helper()
	lags := sortedLags(truth, "one")
	for _, percent := range []int{50, 99} {
		want := lags[len(lags)*percent/100-1].Seconds()
		got := curve[slices.IndexFunc(curve, func(p staleness.Point) bool { return share(p) <= float64(100-percent)/100+1e-9 })].Seconds
		o.t.Logf("%s: p%d is %.1f ms, and truly %.1f ms", name, percent, 1000*got, 1000*want)
		if math.Abs(got/want-1) > 0.1 {
			o.t.Errorf("%s: p%d is off by more than a tenth", name, percent)
		}
	}
}

// delay gives a link a delay between two lengths, and no losses.
func (o *outage) delay(from, to int, least, most time.Duration) {
	o.links(from, &network.Profile{MinDelay: least, MaxDelay: most}, to)
}

// shortLinks gives all links between nodes a steady delay.
func (o *outage) shortLinks() {
	for from := range o.c.machines {
		for to := range o.c.machines {
			if from != to {
				o.delay(from, to, 200*time.Microsecond, 500*time.Microsecond)
			}
		}
	}
}

func TestStalenessBoundIsTight(t *testing.T) {
	const ms = time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.awaitFormed(time.Minute)
		o.shortLinks()
		o.delay(0, 2, 100*ms, 200*ms)
		for _, level := range []string{"one", "quorum"} {
			truth, r := o.measureLags("a queue", level, nil)
			o.expectClose("a queue, the bound at "+level, truth, pairOf(r, level, "one").Curve, func(p staleness.Point) float64 { return p.Bound })
		}
		o.delay(0, 2, 100*ms, 102*ms)
		o.delay(2, 0, 100*ms, 102*ms)
		truth, r := o.measureLags("far away", "one", nil)
		o.expectClose("far away, likely", truth, pairOf(r, "one", "one").Curve, func(p staleness.Point) float64 { return p.Likely })
	})
}

func TestStalenessBoundHoldsUnderFaults(t *testing.T) {
	skipIfShort(t)
	const ms = time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		o := newGrowingOf(t, 4, 3, alike)
		defer o.end()
		o.settled(0, time.Minute)
		o.measureLags("all near", "one", nil)

		o.delay(2, 0, 100*ms, 250*ms)
		o.measureLags("slow responses", "one", nil)

		o.shortLinks()
		o.measureLags("the coordinator hears nothing for a while", "quorum", func(write int) {
			if write%10 == 0 {
				cut, mend := o.c.blocks(o.c.between([]int{1, 2}, []int{0}))
				cut()
				time.AfterFunc(100*ms, mend)
			}
		})

		o.c.machines[2].disk.Slow(80 * ms)
		o.measureLags("a slow disk", "quorum", nil)
		o.c.machines[2].disk.Slow(0)

		o.delay(0, 1, 20*ms, 40*ms)
		o.delay(0, 2, 50*ms, 100*ms)
		o.measureLags("clocks that are set", "one", func(write int) {
			if write%25 == 10 {
				o.jump(write/25%3, time.Duration(1-write/25%2*2)*time.Second)
			}
		})

		o.delay(0, 3, 100*ms, 150*ms)
		o.measureLags("a join", "one", func(write int) {
			if write == 10 {
				o.c.Enter(3)
			}
			time.Sleep(200 * ms)
		})
		if o.members(0) != 4 || o.node(0).View().Ring.Change() != nil {
			t.Error("the writes did not span the join")
		}
	})
}

func TestStalenessInTwoDatacenters(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutageOf(t, 6, everyday)
		o.c.separate(nil)
		o.begin()
		defer o.end()
		o.replicateInBoth()
		o.settled(0, 5*time.Minute)
		truth, r := o.measureLags("apart", "local_quorum", nil)
		p := pairOf(r, "local_quorum", "local_quorum")
		if lags := sortedLags(truth, "local_quorum"); p.Overlap != staleness.OverlapDatacenter || lags[len(lags)/2] < 10*time.Millisecond {
			t.Errorf("the overlap is %q, and the other datacenter lags by %v", p.Overlap, lags[len(lags)/2])
		}
		o.measureLags("apart", "each_quorum", nil)
	})
}

// TestStalenessOfAReplicaThatWasAway: as long as a replica lacks a write it is named, and the age
// from which writes are on all replicas does not cover that write. Without hints all nodes restart,
// so that nobody remembers the outage.
func TestStalenessOfAReplicaThatWasAway(t *testing.T) {
	for _, hints := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			o := newOutage(t, 3, mechanisms{hints: hints, antiEntropy: true})
			defer o.end()
			o.awaitFormed(time.Minute)
			away := o.node(2).Self().String()
			o.c.Kill(2, true, 0)
			time.Sleep(10 * time.Second)
			var streams []string
			for i := range 30 {
				streams = append(streams, fmt.Sprint("missed", i))
				o.must(Op{Node: i % 2, Kind: Append, Key: streams[i], Value: "e", Level: "one"})
			}
			written := time.Now()
			time.Sleep(time.Minute)
			r := o.advise(staleness.MaxWindow)
			if p := pairOf(r, "one", "one"); p.Bound.State != staleness.BoundUnbounded || r.WorstCase.ReplicatedSeconds != nil || len(r.WorstCase.Silent) != 1 {
				t.Errorf("while it is away: %+v, %+v", p.Bound, r.WorstCase)
			}

			if !hints {
				o.c.each(o.c.Stop)
			}
			// Catching up takes a while. The first node's hints may arrive before its first report on
			// the returned replica is complete, so the second replays its half over a much slower link.
			o.delay(0, 2, 100*time.Millisecond, 100*time.Millisecond)
			o.delay(1, 2, 700*time.Millisecond, 700*time.Millisecond)
			o.c.each(o.c.Start)
			named := 0
			for ; r.WorstCase.ReplicatedSeconds == nil || len(r.WorstCase.Behind) > 0; time.Sleep(100 * time.Millisecond) {
				if time.Since(written) > 10*time.Minute {
					t.Fatalf("it does not catch up: %+v", r.WorstCase)
				}
				r = o.advise(staleness.MaxWindow)
				w := r.WorstCase
				if !slices.ContainsFunc(streams, func(s string) bool { return o.lacks(2, s) }) {
					continue
				}
				if w.ReplicatedSeconds != nil && *w.ReplicatedSeconds < time.Since(written).Seconds() {
					t.Fatalf("a write of %v ago is missing, but: %s", time.Since(written), w.Summary)
				}
				is := func(n staleness.Node) bool { return n.Node == away }
				switch {
				case slices.ContainsFunc(w.Silent, is):
				case slices.ContainsFunc(w.Behind, is):
					named++
				default:
					t.Fatalf("it lacks writes, and is not named: %+v", w)
				}
				if r.Advice.W != "" && pairOf(r, r.Advice.W, r.Advice.R).Overlap != staleness.OverlapAlways {
					t.Fatalf("it lacks writes, but: %+v", r.Advice)
				}
			}
			if named == 0 {
				t.Errorf("hints %v: it was never seen up and behind", hints)
			}
		})
	}
}

// TestStalenessUnderSteadyWrites: a range that never settles is verified by its sums. A write that
// only one replica has, and that no sample or hint tells of, must not be older than the age from
// which writes are on all replicas.
func TestStalenessUnderSteadyWrites(t *testing.T) {
	steadyScenario(t, mechanisms{antiEntropy: true}, func(o *outage) {
		keys, fragments := o.storedEvents(0)
		for i := range 10 {
			lacks := func(machine int) bool {
				ownKeys, ownFragments := o.storedEvents(machine)
				at := slices.IndexFunc(ownKeys, func(key []byte) bool { return slices.Equal(key, keys[i]) })
				return at >= 0 && slices.Equal(ownFragments[at], fragments[i])
			}
			deletion := record.Row{Deletion: record.Deletion{Timestamp: time.Now().UnixMicro(), Seconds: time.Now().Unix()}}
			o.applyOn(i%3, keys[i], deletion.Append(nil))
			written := time.Now()
			for covered := false; !covered; {
				time.Sleep(time.Second)
				w := o.advise(staleness.MaxWindow).WorstCase
				if time.Since(written) > 2*time.Minute {
					o.t.Fatalf("write %d is not covered after two minutes: %s", i, w.Summary)
				}
				covered = w.ReplicatedSeconds != nil && *w.ReplicatedSeconds < time.Since(written).Seconds()
			}
			if slices.ContainsFunc([]int{0, 1, 2}, lacks) {
				o.t.Fatalf("write %d is said to be on all replicas after %v, and is not", i, time.Since(written))
			}
			time.Sleep(time.Duration(30+i) * time.Second) // the sums take over, and the next write meets another part of a round
		}
	})
}

// TestStalenessCheck: the check sees what the bound says, and rejects a bound that is too low.
func TestStalenessCheck(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.awaitFormed(time.Minute)
		o.shortLinks()
		o.delay(0, 2, 100*time.Millisecond, 100*time.Millisecond)
		o.delay(1, 2, 100*time.Millisecond, 100*time.Millisecond)
		options := stalecheck.Options{Duration: 20 * time.Second, Rate: 100, Rand: rand.New(rand.NewPCG(1, 2))}
		host := o.c.client(1)
		for _, m := range o.c.machines {
			o.c.net.SetProfile(m.address, host.Address(), &network.Profile{})
			o.c.net.SetProfile(host.Address(), m.address, &network.Profile{})
			socket, err := host.Dial(t.Context(), netip.AddrPortFrom(m.address, cqlPort).String())
			if err != nil {
				t.Fatal(err)
			}
			conn, err := driver.Connect(t.Context(), socket, driver.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			options.Nodes = append(options.Nodes, stalecheck.Node{Address: m.address.String(), Conn: conn})
		}
		for _, scale := range []float64{1, 0.5} {
			options.Report = func(_ context.Context, window time.Duration) (*staleness.Report, error) {
				r := o.advise(window)
				for _, p := range r.Pairs {
					for i := range p.Curve {
						p.Curve[i].Seconds *= scale
					}
				}
				return r, nil
			}
			result, err := stalecheck.Run(t.Context(), o.advise(staleness.MaxWindow), options)
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("with the bound times %v: %+v", scale, result.Pairs[0])
			if result.Passed != (scale == 1) {
				t.Errorf("with the bound times %v, passed is %v", scale, result.Passed)
			}
			seen := result.Pairs[0]
			if bound := pairOf(o.advise(staleness.MaxWindow), seen.W, seen.R).Bound.Seconds; scale == 1 && (seen.StaleSeconds > bound || seen.StaleSeconds < 0.75*bound) {
				t.Errorf("the check saw %v s, and the bound is %v s", seen.StaleSeconds, bound)
			}
		}
	})
}
