package doctor

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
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
		e.checkDeadLetters(&g)
		retention := group.Retention(events.Table, g.Prefix, e.member(e.Self).Report.Clock.Machine)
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
		case g.Pause != nil:
			f.Summary = fmt.Sprintf("Consumer group %q is paused, and is %s behind", g.Name, about(lag))
			f.Detail = "The pause has no end."
			if !g.Pause.Until.IsZero() {
				f.Detail = "The pause ends at " + g.Pause.Until.UTC().Format(time.RFC3339) + "."
			}
			f.Fixes = []client.Fix{{Description: "End the pause now", Command: "dunlin group unpause " + Quote(g.Name)}}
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

// checkDeadLetters reports a note, which becomes a warning when retention threatens the waiting letters.
func (e *exam) checkDeadLetters(g *client.Group) {
	letters := g.DeadLetters
	if letters == nil {
		return
	}
	name := Quote(g.Name)
	if letters.Unnamed || letters.Count == nil {
		f := groupNote(g.Name)
		f.Summary = fmt.Sprintf("Consumer group %q has an unknown number of dead letters", g.Name)
		f.Detail = letters.Advice
		if letters.Unnamed || len(letters.Streams) == 0 {
			command := "dunlin group set " + name
			for _, stream := range letters.Streams { // the command replaces the list
				command += " --dead-letter " + Quote(stream)
			}
			f.Fixes = []client.Fix{{Description: "Name the stream", Command: command + " --dead-letter STREAM"}}
		}
		e.add(f)
	}
	count := letters.Count
	if count == nil || count.Waiting == 0 {
		return
	}
	waiting := units.Count(count.Waiting, "dead letter", "dead letters")
	if count.Accuracy == client.WaitingAtLeast {
		waiting = "at least " + waiting
	}
	age := time.Duration(count.OldestAgeSeconds) * time.Second
	f := groupNote(g.Name)
	f.Summary = fmt.Sprintf("Consumer group %q has %s waiting", g.Name, waiting)
	f.Detail = fmt.Sprintf("No handler has taken these events. The oldest failed %s ago.", about(age))
	if retention := time.Duration(count.RetentionSeconds) * time.Second; retention > 0 && age > retention/2 {
		f.Severity = client.SeverityWarning
		f.Detail += fmt.Sprintf(" Retention deletes dead letters after %s.", about(retention))
	}
	f.Fixes = []client.Fix{
		{Description: "List them with their errors", Command: "dunlin group replay " + name + " --dry-run"},
		{Description: "If nobody will replay them", Command: "dunlin group dismiss " + name},
	}
	e.add(f)
}

func groupNote(name string) client.Finding {
	return client.Finding{
		Check: "group", Severity: client.SeverityNote,
		Fixes: []client.Fix{{Description: "See its parts and workers", Command: "dunlin group show " + Quote(name)}},
	}
}
