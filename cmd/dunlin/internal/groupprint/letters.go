package groupprint

import (
	"cmp"
	"fmt"
	"io"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/text"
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

// ReplayPlan prints how many letters a replay has picked.
func ReplayPlan(out io.Writer, plan *client.Replay, group, stream string) {
	line := fmt.Sprintf("Found %s of group %s to replay in %s.", text.Count(len(plan.Letters), "dead letter", "dead letters"), group, stream)
	switch {
	case plan.Done > 0:
		line += fmt.Sprintf(" Left out: %d that earlier replays have finished, or have replaced by new letters. --again includes their events.", plan.Done)
	case len(plan.Letters) == 0:
		line += " Check the stream's name, and any --since, --until or --error."
	}
	fmt.Fprintln(out, text.Plain(line))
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
