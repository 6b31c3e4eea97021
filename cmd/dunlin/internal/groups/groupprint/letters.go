package groupprint

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// Resumed prints the result of "group resume".
func Resumed(out io.Writer, r client.GroupResumed) error {
	if len(r.Parts) == 0 {
		_, err := fmt.Fprintln(out, "Nothing was changed: only a part that waits at its limit of dead letters gets a new budget.")
		return err
	}
	for _, part := range r.Parts {
		if _, err := fmt.Fprintf(out, "Part %d has a new budget of dead letters.\n", part); err != nil {
			return err
		}
	}
	return nil
}

// ReplayPlan prints how many letters a command has picked. purpose is "replay" or "dismiss".
func ReplayPlan(out io.Writer, plan *client.Replay, group, purpose string) {
	if len(plan.Streams) == 0 {
		fmt.Fprintf(out, "Found 0 dead letters: no worker of group %s has had a dead-letter stream.\n", group)
		return
	}
	letters := text.Count(len(plan.Letters), "dead letter", "dead letters")
	line := fmt.Sprintf("Found %s of group %s to %s in %s.", letters, group, purpose, strings.Join(plan.Streams, ", "))
	switch {
	case plan.Done > 0:
		line += fmt.Sprintf(" Left out: %d that were replayed, dismissed, or replaced by new letters. A replay with --again includes their events.", plan.Done)
	case len(plan.Letters) == 0:
		line += " Check the stream's name, and any --since, --until or --error."
	}
	fmt.Fprintln(out, text.Plain(line))
}

// UnknownStream warns if a command names a dead-letter stream that the group has not recorded.
func UnknownStream(out io.Writer, g client.Group, stream string, hasLetters bool) {
	d := g.DeadLetters
	if d == nil || slices.Contains(d.Streams, stream) {
		return
	}
	line := fmt.Sprintf("Warning: group %s has never used the dead-letter stream %q", g.Name, stream)
	switch {
	case hasLetters:
		line = fmt.Sprintf(`Warning: group %[1]s does not count the letters in %[2]q. "dunlin group set %[1]s --dead-letter" names its streams`, g.Name, stream)
	case d.Unnamed || d.Count == nil:
		line += ", as far as it has recorded"
	}
	if len(d.Streams) > 0 {
		line += ". It has used " + strings.Join(d.Streams, ", ")
	}
	fmt.Fprintln(out, text.Plain(line+"."))
}

// waitingLetters is the number of a group's waiting letters. It is never 0 unless a node has counted that.
func waitingLetters(d *client.GroupDeadLetters) string {
	switch {
	case d == nil || d.Count == nil:
		return "unknown"
	case d.Count.Accuracy != client.WaitingCounted:
		return fmt.Sprintf("at least %d", d.Count.Waiting)
	}
	return fmt.Sprint(d.Count.Waiting)
}

func lettersCell(d *client.GroupDeadLetters) string {
	if d == nil || d.Count == nil || d.Count.Waiting == 0 {
		return waitingLetters(d)
	}
	return fmt.Sprintf("%s, oldest %s", waitingLetters(d), text.Seconds(d.Count.OldestAgeSeconds))
}

// lettersLine is the line of "group show".
func lettersLine(d *client.GroupDeadLetters, now time.Time) string {
	line := "Dead letters: " + waitingLetters(d)
	if d == nil {
		return line + "."
	}
	if c := d.Count; c != nil {
		line += " waiting"
		if c.Waiting > 0 {
			line += fmt.Sprintf(", the oldest for %s", text.Seconds(c.OldestAgeSeconds))
		}
		if len(d.Streams) > 0 {
			line += fmt.Sprintf(" (%d written to %s, %d replayed, %d dismissed", c.Written, strings.Join(d.Streams, ", "), c.Replayed, c.Dismissed)
			if c.Failed > 0 {
				line += fmt.Sprintf(", %d failed again", c.Failed)
			}
			line += ")"
		}
		line += countAge(c.CountedAt, now)
	}
	if d.Advice != "" {
		line += ". " + d.Advice
	}
	return text.Plain(line)
}

// lettersNotice has the newest waiting letter of a group, and the commands that handle such letters.
func lettersNotice(g client.Group) string {
	d := g.DeadLetters
	if d == nil || d.Count == nil || d.Count.Waiting == 0 {
		return ""
	}
	notice := "\nEvents were set aside, and no handler has taken them\n"
	if len(d.Newest) > 0 {
		l := d.Newest[0]
		notice += detail("newest", fmt.Sprintf("id %s of stream %s, at %s", l.EventID, l.Stream, l.Time)) + detail("error", l.Error)
	}
	return notice + detail("advice", fmt.Sprintf(`"dunlin group replay %[1]s --dry-run" lists the letters. Replay them, or run "dunlin group dismiss %[1]s".`, g.Name))
}

// Letters prints a table of dead letters, or nothing if there are none.
func Letters(out io.Writer, letters []client.DeadLetter) error {
	if len(letters) == 0 {
		return nil
	}
	var rows [][]string
	for _, l := range letters {
		rows = append(rows, []string{l.Time, cmp.Or(l.Stream, "(malformed letter)"), cmp.Or(l.EventID, "-"), l.Error})
	}
	return text.Table(out, []string{"FAILED AT", "STREAM", "EVENT", "ERROR"}, rows)
}

// Replayed prints the result of a replay of so many letters.
func Replayed(out io.Writer, result client.ReplayResult, letters int) {
	fmt.Fprintf(out, "Replayed: %d. Failed: %d. Not tried: %d.\n", result.Replayed, result.Failed, letters-result.Replayed-result.Failed)
}
