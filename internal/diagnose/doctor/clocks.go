package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

const (
	// NoticeableLag is the least lag or lead that is mentioned. Each restart of all nodes leaves some seconds.
	NoticeableLag = time.Minute
	// lagWarning is the least lag that is a warning.
	lagWarning = 5 * time.Minute

	syncCommand    = "sudo timedatectl set-ntp true"
	confirmCommand = "dunlin clock confirm"
)

// clocks is the members' clocks, as offsets from the asked node's machine.
type clocks struct {
	timed []*Member
	// median is a member that has the cluster's time, which time is.
	median *Member
	time   time.Duration
	// right is the time that the machines are judged by.
	right time.Duration
}

// compareClocks goes by the median of the times that the nodes use, so that the asked node's may be the
// wrong one. Of two in the middle, it takes the one nearer to the asked node.
func (e *exam) compareClocks() (c clocks) {
	c.timed = e.where(func(m *Member) bool { return m.Timed })
	if len(c.timed) == 0 {
		return c
	}
	timeOf := func(m *Member) time.Duration { return m.Offset - m.Report.Clock.Ignored }
	sorted := slices.SortedStableFunc(slices.Values(c.timed), func(a, b *Member) int { return cmp.Compare(timeOf(a), timeOf(b)) })
	c.median = sorted[(len(sorted)-1)/2]
	if high := sorted[len(sorted)/2]; timeOf(high).Abs() < timeOf(c.median).Abs() {
		c.median = high
	}
	c.time = timeOf(c.median)
	c.right = c.time

	// Most machines have leapt, and the cluster with them. One that agrees with the uptime is the right one.
	clock := c.median.Report.Clock
	if clock.Lag.Abs() > max(2*clock.MaxSkew, NoticeableLag) {
		for _, m := range c.timed {
			if (m.Offset - c.time + clock.Lag).Abs() <= max(clock.MaxSkew, clock.Lag.Abs()/10) {
				c.right = m.Offset
			}
		}
	}
	return c
}

// wrongBy is how far a member's machine is off; 0 if that is within the error or harmless.
func (e *exam) wrongBy(c clocks, m *Member) time.Duration {
	if m.Report.Clock.Held { // no node knows whether its clock is right
		return 0
	}
	offset := m.Offset - c.right
	if offset.Abs()-m.OffsetError-c.median.OffsetError > m.Report.Clock.MaxSkew/2 {
		return offset
	}
	return 0
}

func aheadOrBehind(d time.Duration) string {
	if d < 0 {
		return about(d) + " behind"
	}
	return about(d) + " ahead of"
}

func (e *exam) checkClocks() {
	c := e.compareClocks()
	leapt := e.checkIgnoredLeap(c)
	for _, m := range c.timed {
		hasOtherFault := m.Report.Clock.Fault != "" && !m.Report.Clock.Held
		if !slices.Contains(leapt, m) || hasOtherFault {
			e.checkClock(c, m)
		}
	}
	e.checkLag()
	e.checkLead()
	e.checkFence()
}

func (e *exam) checkClock(c clocks, m *Member) {
	clock, offset := m.Report.Clock, e.wrongBy(c, m)
	if offset == 0 && clock.Fault == "" {
		return
	}
	f := client.Finding{
		Check: "clock-skew", Severity: client.SeverityWarning, Nodes: ids([]*Member{m}),
		Summary: fmt.Sprintf("Node %s does not trust its clock", m.name()),
		Detail:  fmt.Sprintf("Clocks must agree within clock.max_skew (%s), and timestamps decide which write wins.", about(clock.MaxSkew)),
		Fixes:   []client.Fix{onMachine(m, "Synchronize its clock, for example with systemd", syncCommand)},
	}
	if offset != 0 {
		f.Summary = fmt.Sprintf("The clock of node %s is %s the others", m.name(), aheadOrBehind(offset))
	}
	switch {
	case clock.Fault != "":
		f.Severity = client.SeverityCritical
		f.Detail = fmt.Sprintf("It says: %s.", clock.Fault)
	case (c.right - c.time).Abs() > clock.MaxSkew:
		f.Detail = "The cluster follows this clock, because most machines have its time, but another machine agrees with the cluster's uptime. " +
			`If this clock is right, as after a correction or an outage, synchronize those that "dunlin clock" shows as ignored.`
	case clock.Ignored != 0:
		f.Detail = "The node ignores its machine's clock, and uses the cluster's time."
	}
	e.add(f)
}

// checkIgnoredLeap reports a time that most machines have and the cluster ignores, and returns those members.
func (e *exam) checkIgnoredLeap(c clocks) (leapt []*Member) {
	for _, m := range c.timed {
		alike := slices.DeleteFunc(slices.Clone(c.timed), func(other *Member) bool {
			clock := other.Report.Clock
			return clock.Ignored == 0 || (other.Offset-m.Offset).Abs() > clock.MaxSkew
		})
		if 2*len(alike) > len(c.timed) {
			leapt = alike
			break
		}
	}
	if len(leapt) == 0 {
		return nil
	}
	f := client.Finding{
		Check: "clock-leap", Severity: client.SeverityCritical, Nodes: ids(leapt),
		Summary: fmt.Sprintf("The clocks of %s have leapt, and are %s the cluster's time",
			units.Count(len(leapt), "machine", "machines"), aheadOrBehind(leapt[0].Offset-c.time)),
		Detail: "The cluster ignores the leap, and goes on from its own time. If the machines are right, as after a long pause of all of them, " +
			"events get wrong times, and current ones may be refused.",
		Fixes: []client.Fix{
			onMachine(leapt[0], "If the machines are wrong, correct their time server, and synchronize each", syncCommand),
			e.anywhere("If they are right, see what their time deletes, and accept it", confirmCommand),
		},
	}
	if clock := leapt[0].Report.Clock; clock.Held {
		f.Summary = fmt.Sprintf("Writes are held, because the clocks are %s past the cluster's last known time", about(clock.Ignored))
		f.Detail = fmt.Sprintf("Node %s says: %s.", leapt[0].name(), clock.Fault)
	}
	e.add(f)
	return leapt
}

// worstClock returns the members for which a figure is over a threshold, and the clock with the largest.
func (e *exam) worstClock(figure func(Clock) time.Duration, threshold time.Duration) (members []*Member, worst Clock) {
	for _, m := range e.reporting() {
		clock := m.Report.Clock
		if figure(clock) > max(threshold, clock.MaxSkew) {
			members = append(members, m)
			if figure(clock) > figure(worst) {
				worst = clock
			}
		}
	}
	return members, worst
}

func (e *exam) checkLag() {
	members, worst := e.worstClock(func(c Clock) time.Duration { return c.Lag }, NoticeableLag)
	if len(members) == 0 {
		return
	}
	f := client.Finding{
		Check: "clock-lag", Severity: client.SeverityNote, Nodes: ids(members),
		Summary: fmt.Sprintf("Deletion lags %s behind the clocks", about(worst.Lag)),
		Detail: fmt.Sprintf("All nodes were off for that long, or the clocks have leapt. Retention, the ends of undo windows, TTL cleanup, tombstone GC and erasures wait. "+
			"They catch up by themselves within %s, so correct a wrong clock within a day.", about(worst.LagEndsIn)),
		Fixes: []client.Fix{
			onMachine(members[0], "Check the time, and correct the time server if it is wrong", "timedatectl status"),
			e.anywhere("If the time is right and deletion cannot wait, see what that time deletes, and accept it", confirmCommand),
		},
	}
	switch {
	case worst.Lag > hlc.Day:
		f.Severity = client.SeverityCritical
	case worst.Lag >= lagWarning:
		f.Severity = client.SeverityWarning
	}
	e.add(f)
}

func (e *exam) checkLead() {
	members, worst := e.worstClock(func(c Clock) time.Duration { return c.Lead }, 0)
	members = slices.DeleteFunc(members, func(m *Member) bool { return m.Report.Clock.Fault != "" })
	if len(members) == 0 {
		return
	}
	f := client.Finding{
		Check: "clock-lead", Severity: client.SeverityNote, Nodes: ids(members),
		Summary: fmt.Sprintf("Write timestamps are %s ahead of the clocks", about(worst.Lead)),
		Detail: fmt.Sprintf("The clocks were set back. Writes and tails go on, and the lead ends by itself within %s. Meanwhile tombstone GC and erasures wait for it, "+
			"and a write with a client's timestamp can lose to an earlier one.", about(hlc.LeadEndsIn(worst.Lead))),
		Fixes: []client.Fix{onMachine(members[0], "Check that the clocks are right now", "timedatectl status")},
	}
	switch {
	case worst.Lead > hlc.Day+time.Hour:
		f.Severity = client.SeverityCritical
		f.Detail += " That is too long to wait for. If the clocks are right, move the data to a new cluster: see docs/reference/wrong-clocks.md."
	case worst.Lead >= NoticeableLag:
		f.Severity = client.SeverityWarning
	}
	e.add(f)
}

func (e *exam) checkFence() {
	members, worst := e.worstClock(func(c Clock) time.Duration { return c.FenceAhead }, 0)
	if len(members) == 0 {
		return
	}
	f := client.Finding{
		Check: "clock-fence", Severity: client.SeverityWarning, Nodes: ids(members),
		Summary: fmt.Sprintf("The write fence of %s is %s in the future", units.Count(len(members), "node", "nodes"), about(worst.FenceAhead)),
		Detail: "The clocks are behind now, or were ahead for so long that deletion followed them. Writes pass the fence by the lead of their timestamps, " +
			"and TTLs follow that lead.",
		Fixes: []client.Fix{onMachine(members[0], "Check that the clocks are right now. If so, the time catches up with the fence", "timedatectl status")},
	}
	e.add(f)
}

// Clocks describes the cluster's time for "dunlin clock", with the findings about it.
func Clocks(s *Snapshot, o Options) client.Clocks {
	e := &exam{Snapshot: s, Options: o, findings: []client.Finding{}}
	e.checkClocks()
	c, own := e.compareClocks(), e.member(e.Self).Report.Clock
	out := client.Clocks{Time: own.Machine.Add(c.time).UTC(), Nodes: []client.NodeClock{}, Findings: e.findings}
	for i := range e.Members {
		m := &e.Members[i]
		node := client.NodeClock{ID: m.ID.String(), Address: m.host(), Error: m.Err}
		if m.Timed {
			clock := m.Report.Clock
			node.Machine = own.Machine.Add(m.Offset).UTC()
			node.OffsetSeconds = (m.Offset - c.time).Seconds()
			node.Wrong = e.wrongBy(c, m) != 0
			node.Ignored = clock.Ignored != 0
			node.Fault = clock.Fault
			node.Confirmed = clock.Confirmed
			out.LeadSeconds = max(out.LeadSeconds, clock.Lead.Truncate(time.Second).Seconds())
			out.LagSeconds = max(out.LagSeconds, clock.Lag.Truncate(time.Second).Seconds())
			out.LagEndsInSeconds = max(out.LagEndsInSeconds, clock.LagEndsIn.Truncate(time.Second).Seconds())
			out.FenceAheadSeconds = max(out.FenceAheadSeconds, clock.FenceAhead.Truncate(time.Second).Seconds())
		}
		out.Nodes = append(out.Nodes, node)
	}
	return out
}
