package health

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

func clockInstant(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format(time.RFC3339)
}

func duration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// clockSpan is a duration with the precision that a person needs.
func clockSpan(d time.Duration) string {
	switch d = d.Abs(); {
	case d >= 48*time.Hour:
		d = d.Round(time.Hour)
	case d >= 10*time.Minute:
		d = d.Round(time.Minute)
	case d >= 10*time.Second:
		d = d.Round(time.Second)
	default:
		return fmt.Sprintf("%.1fs", d.Seconds())
	}
	return units.FormatDuration(d)
}

func clockOffset(d time.Duration) string {
	if d.Round(100*time.Millisecond) < 0 {
		return "-" + clockSpan(d)
	}
	return "+" + clockSpan(d)
}

func clockState(n client.NodeClock) string {
	var parts []string
	if n.Error != "" {
		parts = append(parts, "no response: "+text.Plain(n.Error))
	}
	if n.Wrong {
		parts = append(parts, "wrong clock")
	}
	if n.Ignored {
		parts = append(parts, "ignores its clock")
	}
	if n.Fault != "" {
		parts = append(parts, "refuses writes")
	}
	if len(parts) == 0 {
		return "ok"
	}
	return strings.Join(parts, ", ")
}

// printClocks shows the members' clocks, and what waits for what.
func printClocks(out io.Writer, c client.Clocks) error {
	fmt.Fprintf(out, "The cluster's time is %s.\n\n", clockInstant(c.Time))
	var rows [][]string
	for _, n := range c.Nodes {
		off := "-"
		if !n.Machine.IsZero() {
			off = clockOffset(duration(n.OffsetSeconds))
		}
		rows = append(rows, []string{text.Short(n.ID), text.Plain(n.Address), clockInstant(n.Machine), off, clockInstant(n.Confirmed), clockState(n)})
	}
	if err := text.Table(out, []string{"NODE", "ADDRESS", "MACHINE'S CLOCK", "OFFSET", "DELETES BY", "STATE"}, rows); err != nil {
		return err
	}
	var waits []string
	if slices.ContainsFunc(c.Nodes, func(n client.NodeClock) bool { return n.Fault != "" }) {
		waits = append(waits, "Some writes wait for a corrected or confirmed time.")
	}
	if len(c.Nodes) == 1 {
		waits = append(waits, "A single node deletes a day late, because no other clock confirms its time.")
	}
	if lag := duration(c.LagSeconds); lag > 0 {
		waits = append(waits, fmt.Sprintf("Retention, undo windows, TTL cleanup, tombstone GC and erasures lag by %s, and catch up within %s.",
			clockSpan(lag), clockSpan(duration(c.LagEndsInSeconds))))
	}
	if lead := duration(c.LeadSeconds); lead > leadNoise {
		waits = append(waits, fmt.Sprintf("Write timestamps have a lead of %s, which ends within %s. Tombstone GC and erasures wait for it.",
			clockSpan(lead), clockSpan(hlc.LeadEndsIn(lead))))
	}
	if len(waits) == 0 {
		waits = append(waits, "Nothing waits for the time.")
	}
	_, err := fmt.Fprintf(out, "\n%s\n\n", strings.Join(waits, "\n"))
	return err
}

// leadNoise is the lead that timestamps get by merging the peers' clocks, with the default clock.max_skew.
const leadNoise = 5 * time.Second

// printClockPlan shows what a confirmation deletes.
func printClockPlan(out io.Writer, p client.ClockPlan) error {
	var b strings.Builder
	fmt.Fprintf(&b, "The machines' time is %s.", clockInstant(p.Time))
	if !p.Confirmed.IsZero() {
		fmt.Fprintf(&b, " The cluster deletes by %s, which is %s away.", clockInstant(p.Confirmed), clockSpan(p.Time.Sub(p.Confirmed)))
	}
	if own := time.Until(p.Time); own.Abs() > time.Minute {
		fmt.Fprintf(&b, "\nWARNING: the clock of this command's machine differs by %s: it shows %s.", clockSpan(own), clockInstant(time.Now()))
	}
	b.WriteString("\nAccepting it deletes for good:\n")
	for _, c := range p.Cutoffs {
		fmt.Fprintf(&b, "  %s\n", describeCutoff(c))
	}
	for _, name := range p.OfflineTables {
		fmt.Fprintf(&b, "  the dropped or truncated table %s, whose undo window ends\n", text.Plain(name))
	}
	b.WriteString("  all values whose TTLs have ended by that time\n")
	if p.MembersMissing > 0 {
		fmt.Fprintf(&b, "%s not reported, so the sizes may be larger.\n", text.Count(p.MembersMissing, "member has", "members have"))
	}
	_, err := io.WriteString(out, b.String())
	return err
}

func describeCutoff(c client.RisingCutoff) string {
	table, before := text.Plain(c.Table), clockInstant(c.Before)
	size := fmt.Sprintf("%s with %s", text.Count(c.Windows, "window", "windows"), text.Bytes(c.Bytes))
	switch c.Cause {
	case "rule":
		return fmt.Sprintf("the events of %s before %s, by their rule: a part of %s", text.Plain(c.Streams), before, size)
	case "size_limit":
		return fmt.Sprintf("while disks are over its size limit, the rows of %s before %s: up to %s", table, before, size)
	}
	return fmt.Sprintf("the rows of %s before %s, by its retention period: %s", table, before, size)
}

// printAcceptedTime reports a confirmation.
func printAcceptedTime(out io.Writer, p client.ClockPlan) error {
	effect := "Deletion follows it."
	if 2*p.Accepted <= p.Members {
		effect = "They take writes, but deletion needs most members: repeat the command when those are up."
	}
	_, err := fmt.Fprintf(out, "%d of %s accepted the time %s. %s\n", p.Accepted, text.Count(p.Members, "member", "members"), clockInstant(p.Time), effect)
	return err
}
