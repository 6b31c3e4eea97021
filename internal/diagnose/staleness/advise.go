package staleness

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// The defaults of a Goal, and the highest percentile that a cluster has the samples for.
const (
	DefaultPercentile = 99.9
	DefaultSurvive    = 1
	MaxPercentile     = 99.999
)

// Goal is what an application needs.
type Goal struct {
	// Stale is how long after their acknowledgement Percentile percent of writes must be visible to
	// every read. With 0, the levels must overlap.
	Stale      time.Duration
	Percentile float64
	// Survive is how many nodes may be lost for good, without a failed request or a lost write.
	Survive int
}

// candidate is a pair, and what it is ranked by.
type candidate struct {
	Pair
	seconds  float64 // the latency of the mix of requests
	replicas float64 // that the mix waits for
}

// Advise compares the pairs of levels, and picks the fastest that meets a goal.
func Advise(c *Cluster, goal Goal) *Report {
	var m Measurements
	for _, member := range c.Members {
		if member.Report != nil {
			m.add(&member.Report.Measurements)
		}
	}
	r := &Report{
		Table: c.Table.FullName(), Placement: c.View.Ring.PlacementName(c.Table.Placement), WindowSeconds: c.Window.Seconds(),
		Percentile: goal.Percentile, StaleSeconds: goal.Stale.Seconds(), Survive: goal.Survive,
		Samples: m.Samples, SamplesNeeded: samplesNeeded(goal.Percentile),
		WorstCase: c.worstCase(), Probe: c.probe(),
	}
	if m.Rows > 0 {
		r.MissedShare = m.MissedRows / m.Rows
	}
	if m.Reads > 0 {
		r.ReadShare = m.Reads / (m.Reads + m.Writes)
	}
	candidates := c.candidates(&m, r)
	best := -1
	for i := range candidates {
		p := &candidates[i]
		p.Rejected = r.whyRejected(&p.Pair)
		if p.Rejected == "" && (best < 0 || p.compare(&candidates[best]) < 0) {
			best = i
		}
		r.Pairs = append(r.Pairs, p.Pair)
	}
	if best >= 0 {
		r.Pairs[best].Advised = true
		r.Advice = Advice{W: r.Pairs[best].W, R: r.Pairs[best].R}
	}
	r.Advice.Reason = r.explain(c.sloppy())
	if best >= 0 {
		r.Advice.Reason += c.warnOfOutage(&r.Pairs[best], goal)
	}
	return r
}

// warnOfOutage returns a sentence if nodes that are down have used up tolerance that the goal asks for.
// The advice itself stays: levels are chosen for a long time, and an outage is what they were chosen for.
func (c *Cluster) warnOfOutage(advised *Pair, goal Goal) string {
	spare := min(advised.WriteSpare, advised.ReadSpare)
	if spare >= goal.Survive {
		return ""
	}
	down := 0
	for _, member := range c.Members {
		if !member.Up {
			down++
		}
	}
	already := " With " + units.Count(down, "node", "nodes") + " down already, "
	if spare == 0 {
		return already + "the next loss can stop it."
	}
	return already + "it survives the loss of only " + strconv.Itoa(spare) + " more."
}

func (a *candidate) compare(b *candidate) int {
	return cmp.Or(cmp.Compare(a.seconds, b.seconds), cmp.Compare(a.replicas, b.replicas),
		cmp.Compare(b.WriteSurvives.Nodes+b.ReadSurvives.Nodes, a.WriteSurvives.Nodes+a.ReadSurvives.Nodes))
}

// sloppy reports whether the table's writes can be acknowledged by nodes that are not replicas.
func (c *Cluster) sloppy() bool {
	return c.Table.Sloppy && c.View.Ring.Members() > c.View.Ring.Factors(c.Table.Placement).Sum()
}

func (c *Cluster) candidates(m *Measurements, r *Report) (all []candidate) {
	t := newTopology(c.View.Ring, c.Table.Placement)
	up := make([]bool, len(c.Members))
	for i := range up {
		up[i] = c.Members[i].Up
	}
	reads := map[quorum.Level]guarantee{}
	for _, level := range t.reads {
		reads[level] = t.guarantee(t.readSets, level, up)
	}
	for _, w := range t.writes {
		write := t.guarantee(t.writeSets, w, up)
		for _, level := range t.reads {
			read := reads[level]
			p := Pair{
				W: w.String(), R: level.String(), Overlap: overlap(write, read), Available: write.available && read.available,
				Copies: write.replicas, WriteSurvives: write.survives, ReadSurvives: read.survives,
				WriteSpare: write.spare, ReadSpare: read.spare,
				WriteP99Seconds: knownP99(&m.level(w).Write), ReadP99Seconds: knownP99(&m.level(level).Read),
			}
			l := *m.level(w).lags(level)
			if c.sloppy() {
				// What the replicas would not have acknowledged, hints would have.
				p.Overlap = OverlapNever
				l.Bound.Missed += m.level(w).Write.Missed
				l.Likely.Missed += m.level(w).Write.Missed
			}
			p.Bound, p.Curve = describeLags(&l, p.Overlap, r.Percentile)
			// Reads are ranked by the time that writes take to reach their level. Their own latencies
			// are known only for the levels in use, and those of different queries do not compare.
			all = append(all, candidate{
				Pair:     p,
				seconds:  mix(m.level(w).Write.rankingP99(), m.level(level).Write.rankingP99(), r.ReadShare),
				replicas: mix(float64(write.replicas), float64(read.replicas), min(max(r.ReadShare, 0.01), 0.99)),
			})
		}
	}
	return all
}

func mix(write, read, readShare float64) float64 { return (1-readShare)*write + readShare*read }

// rankingP99 is finite, and is used however few the samples are: all levels have the same ones.
func (h *histogram) rankingP99() float64 { return min(h.percentile(99), MaxWindow.Seconds()) }

func knownP99(h *histogram) *float64 {
	p99 := h.percentile(99)
	if h.Samples < samplesNeeded(99) || math.IsInf(p99, 1) {
		return nil
	}
	return &p99
}

func describeLags(l *lags, overlap Overlap, percentile float64) (Bound, Curve) {
	if overlap == OverlapAlways {
		return Bound{State: BoundNever}, Curve{}
	}
	seconds := l.Bound.percentile(percentile)
	switch {
	case math.IsInf(seconds, 1):
		return Bound{State: BoundUnbounded}, l.curve()
	case l.Bound.Samples < samplesNeeded(percentile):
		return Bound{State: BoundUnknown}, l.curve()
	}
	return Bound{State: BoundMeasured, Seconds: seconds, LikelySeconds: l.Likely.percentile(percentile)}, l.curve()
}

func (l *lags) curve() Curve {
	curve := Curve{}
	if l.Bound.total() == 0 {
		return curve
	}
	steps := histogram{Buckets: []bucket{{}}}
	steps.add(&l.Bound)
	steps.add(&l.Likely)
	for _, b := range steps.Buckets {
		at := b.seconds()
		curve = append(curve, Point{Seconds: at, Bound: l.Bound.shareAbove(at), Likely: l.Likely.shareAbove(at)})
	}
	return curve
}

// whyRejected says why a pair does not meet the report's goal; "" if it does.
func (r *Report) whyRejected(p *Pair) string {
	switch {
	case p.WriteSurvives.Nodes < r.Survive:
		return fmt.Sprintf("Writes can fail with %s down.", units.Count(p.WriteSurvives.Nodes+1, "node", "nodes"))
	case p.ReadSurvives.Nodes < r.Survive:
		return fmt.Sprintf("Reads can fail with %s down.", units.Count(p.ReadSurvives.Nodes+1, "node", "nodes"))
	case p.Copies <= r.Survive:
		return fmt.Sprintf("An acknowledged write can be lost with %s.", units.Count(p.Copies, "disk", "disks"))
	case !p.Available:
		return "Too few replicas are up."
	case p.Overlap == OverlapAlways:
		return ""
	case r.StaleSeconds == 0:
		return "Reads can be stale."
	case !r.WorstCase.caughtUp():
		return "A replica is behind, silent or not yet compared, so reads can be staler than any sample shows."
	case p.Bound.State == BoundUnbounded:
		return "Too many writes missed a replica."
	case p.Bound.State == BoundUnknown:
		return "There are too few samples."
	case p.Bound.Seconds > r.StaleSeconds:
		return fmt.Sprintf("Reads can be stale for %s.", FormatSeconds(p.Bound.Seconds))
	}
	return ""
}

func (w *WorstCase) caughtUp() bool { return len(w.Behind) == 0 && len(w.Silent) == 0 }

// explain gives the reason for the advice.
func (r *Report) explain(sloppy bool) string {
	goal := "is never stale"
	if r.StaleSeconds > 0 {
		goal = fmt.Sprintf("is stale for at most %s at p%s", FormatSeconds(r.StaleSeconds), strconv.FormatFloat(r.Percentile, 'f', -1, 64))
	}
	if r.Survive > 0 {
		goal += " and survives the loss of " + units.Count(r.Survive, "node", "nodes")
	}
	reason := "It is the fastest pair that " + goal + "."
	if r.Advice.W == "" {
		reason = "No available pair " + goal + "."
	}
	most := 0
	for _, p := range r.Pairs {
		most = max(most, min(p.WriteSurvives.Nodes, p.ReadSurvives.Nodes, p.Copies-1))
	}
	switch {
	case r.Survive > most:
		return reason + fmt.Sprintf(" These replicas can survive the loss of %s at most.", units.Count(most, "node", "nodes"))
	case r.StaleSeconds == 0 && sloppy:
		return reason + " The table has sloppy quorums, which overlap with no read."
	case r.StaleSeconds == 0:
		return reason
	case !r.WorstCase.caughtUp():
		return reason + " Only pairs that overlap qualify while a replica is behind, silent or not yet compared."
	case slices.ContainsFunc(r.Pairs, func(p Pair) bool { return p.Bound.State == BoundUnknown }):
		return reason + fmt.Sprintf(" Other pairs may qualify once there are %d samples, or at a lower percentile.", r.SamplesNeeded)
	}
	return reason
}

func (c *Cluster) probe() Probe {
	p := Probe{Keyspace: c.Table.Keyspace, Addresses: []string{}}
	if builtin, ok := c.View.PlacementOf(schema.BuiltinKeyspace); ok && builtin == c.Table.Placement {
		p.Keyspace = schema.BuiltinKeyspace
	}
	for i, m := range c.Members {
		// The writes of a silent member would be missing from the samples.
		if address := c.View.Ring.Member(uint16(i)).CQL; m.Report != nil && address != "" {
			p.Addresses = append(p.Addresses, address)
		}
	}
	return p
}

// FormatSeconds writes a duration with three digits, rounded up so that a bound stays one.
func FormatSeconds(seconds float64) string {
	d := time.Duration(math.Round(seconds * float64(time.Second)))
	unit := time.Microsecond
	for d >= 1000*unit && unit < time.Second {
		unit *= 10
	}
	return (d + unit - 1).Truncate(unit).String()
}
