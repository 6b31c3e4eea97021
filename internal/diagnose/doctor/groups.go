package doctor

import (
	"fmt"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/schema"
)

// The limits are those of the alert rules.
const (
	groupStalledMax = 10 * time.Minute
	groupLagMax     = time.Hour
)

// checkGroups reports notes: one team's stopped consumer must not hold up scripts that wait for a
// healthy cluster. A note becomes a warning when retention threatens events that were not handled.
func (e *exam) checkGroups() {
	events := e.View.Builtin(schema.EventsTable)
	for _, g := range e.Groups {
		e.checkGroupLoss(&g)
		retention := shortestRetention(e.keptPeriod(events.Table), events.StreamRules, g.Prefix)
		lag := time.Duration(g.LagSeconds) * time.Second
		stalled := time.Duration(g.ProgressAgeSeconds) * time.Second
		idle := g.Waiting != nil && g.Waiting.Accuracy == client.WaitingCounted && g.Waiting.Events == 0
		threatened := retention > 0 && lag > retention/2 && !idle
		f := groupNote(g.Name)
		switch {
		case g.Unreadable != "":
			f.Summary = fmt.Sprintf("Consumer group %.64q cannot be read", g.Name)
			f.Detail = "Its row in dunlin.consumer_groups is not a valid group. A CQL statement may have changed it."
			f.Fixes = []client.Fix{{Description: "Drop it, and create it again", Command: "dunlin group drop " + Quote(g.Name)}}
		case g.Workers == 0 && (stalled > groupStalledMax || lag > groupLagMax):
			f.Summary = fmt.Sprintf("Consumer group %q has no worker, and is %s behind", g.Name, about(lag))
			f.Detail = "Start a worker, or drop the group if it is no longer needed."
		case stalled > groupStalledMax:
			f.Summary = fmt.Sprintf("A part of consumer group %q has not moved for %s", g.Name, about(stalled))
			f.Detail = "Its worker's handler fails or hangs, or its tail lacks replicas. The command below, or the worker's log, tells which."
		case g.StalledParts > 0:
			f.Summary = fmt.Sprintf("Consumer group %q has %s", g.Name, units.Count(g.StalledParts, "stalled part", "stalled parts"))
			f.Detail = "A handler fails, hangs or crashes, and the part's later events wait. The command below has the event and the reason."
		case lag > groupLagMax:
			f.Summary = fmt.Sprintf("Consumer group %q is %s behind", g.Name, about(lag))
			f.Detail = fmt.Sprintf("It is making progress, with %s for %s.", units.Count(g.Workers, "worker", "workers"), units.Count(g.Parts, "part", "parts"))
		default:
			continue
		}
		if threatened {
			f.Severity = client.SeverityWarning
			f.Detail += fmt.Sprintf(" Retention deletes events after %s, whether they were handled or not.", about(retention))
		}
		e.add(f)
	}
}

// checkGroupLoss reports only a note, because waiting brings no event back. While more events are
// threatened, checkGroups adds its warning.
func (e *exam) checkGroupLoss(g *client.Group) {
	if g.Overtaken == nil {
		return
	}
	f := groupNote(g.Name)
	f.Summary = fmt.Sprintf("Consumer group %q may have lost events to retention", g.Name)
	if g.Overtaken.Confirmed {
		f.Summary = fmt.Sprintf("Retention has overtaken consumer group %q", g.Name)
	}
	f.Detail = g.Overtaken.Message + " Tell the group's owners. This note ends after 7 days, or with a seek of the whole group."
	e.add(f)
}

func groupNote(name string) client.Finding {
	return client.Finding{
		Check: "group", Severity: client.SeverityNote,
		Fixes: []client.Fix{{Description: "See its parts and workers", Command: "dunlin group show " + Quote(name)}},
	}
}

// shortestRetention returns the shortest period of any stream with a prefix; 0 if all are kept for ever.
func shortestRetention(ofTable time.Duration, rules schema.StreamRules, prefix string) time.Duration {
	shortest := ofTable
	inherited := rules.For(prefix)
	for _, r := range rules {
		applies := r == inherited || strings.HasPrefix(r.Prefix, prefix)
		period := time.Duration(r.Days) * 24 * time.Hour
		if applies && r.Deletes() && (shortest == 0 || period < shortest) {
			shortest = period
		}
	}
	return shortest
}
