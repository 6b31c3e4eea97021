package eventerase

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

const examplesMax = 5

const notCovered = "The names of streams, with their labels, are not erased, nor are records in dunlin/refused that name no stream. " +
	"Backups keep their copies: repeat the command with --archive LOCATION."

// GoesOn tells what follows the deletes of an erasure that the command does not wait for.
func GoesOn(at int64) string {
	return fmt.Sprintf("The bytes are still on the disks, and the cluster now removes them by itself. To see how far it is: dunlin erasure list --at %d", at)
}

// Result is what the command prints.
type Result struct {
	// These fields describe the first search.
	Matches    int              `json:"matches"`
	Streams    int              `json:"streams"`
	InUndo     int              `json:"in_undo_copies"`
	Examples   []Example        `json:"examples"`
	Unsearched []client.Waiting `json:"unsearched,omitempty"`
	Remarks    []string         `json:"remarks,omitempty"`
	Warnings   []string         `json:"warnings,omitempty"`
	// InMetadata is nil unless the text may remain in the structured metadata of other lines.
	InMetadata *InMetadata `json:"in_metadata,omitempty"`
	// LikelyMistake says that nothing has matched, and that Warnings has a probable cause.
	LikelyMistake bool `json:"likely_mistake"`
	// From and To are the resolved times. An empty one is no limit.
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`

	DryRun  bool `json:"dry_run"`
	Deleted int  `json:"deleted"`
	// At identifies the erasure in "dunlin erasure list".
	At int64 `json:"at,omitempty"`
	// Erased says that no disk has a match from before the search. Later counts the matches written since.
	Erased        bool    `json:"erased"`
	Later         int     `json:"later_matches"`
	WaitedSeconds float64 `json:"waited_seconds,omitempty"`
	NotCovered    string  `json:"not_covered"`
	// Archive is nil after an erasure in a cluster.
	Archive *backup.Erased `json:"archive,omitempty"`
}

// Example is a match. It has a stream and a line only with Options.ShowText.
type Example struct {
	Time   string `json:"time"`
	ID     string `json:"id"`
	Stream string `json:"stream,omitempty"`
	Line   string `json:"line,omitempty"`
}

func newResult(plan client.EventErasure, left *InMetadata, o *Options) *Result {
	r := &Result{
		Matches: countEvents(plan.Matches), Examples: examplesOf(plan.Matches, o.ShowText), Unsearched: plan.Unsearched,
		Remarks: o.remarks(len(plan.Matches)), DryRun: o.DryRun, NotCovered: notCovered, InMetadata: left,
	}
	r.Warnings = o.warnings(plan)
	if !o.ShowText && slices.ContainsFunc(plan.Warnings, func(w client.ErasureWarning) bool { return w.Text != w.Redacted }) {
		r.Remarks = append(r.Remarks, "Warnings leave out names and values: --show-text adds them.")
	}
	r.LikelyMistake = r.Matches == 0 && len(r.Warnings) > 0
	if !o.From.IsZero() {
		r.From = client.FormatTime(o.From)
	}
	if !o.To.IsZero() {
		r.To = client.FormatTime(o.To)
	}
	streams := map[string]bool{}
	var inUndo []client.StoredMatch
	for _, m := range plan.Matches {
		streams[m.Stream] = true
		if m.Undo {
			inUndo = append(inUndo, m)
		}
	}
	r.Streams = len(streams)
	r.InUndo = countEvents(inUndo)
	return r
}

// countEvents counts an event once, even if several tables have it. The matches are sorted.
func countEvents(matches []client.StoredMatch) (count int) {
	for i, m := range matches {
		if i == 0 || m.Stream != matches[i-1].Stream || m.ID != matches[i-1].ID {
			count++
		}
	}
	return count
}

// examplesOf takes the matches that have come with their lines.
func examplesOf(matches []client.StoredMatch, showText bool) []Example {
	examples := []Example{}
	for _, m := range matches {
		id, err := event.ParseID(m.ID)
		if m.Line == "" || err != nil {
			continue
		}
		example := Example{Time: client.FormatTime(round.TimeOf([]byte(m.Stream), id)), ID: m.ID}
		if showText {
			example.Stream, example.Line = m.Stream, m.Line
		}
		examples = append(examples, example)
		if len(examples) == examplesMax {
			break
		}
	}
	slices.SortFunc(examples, func(a, b Example) int { return strings.Compare(a.Time, b.Time) })
	return examples
}

func events(n int) string { return text.Count(n, "event", "events") }

func (r *Result) times() string {
	switch {
	case r.From == "" && r.To == "":
		return "all"
	case r.To == "":
		return "from " + r.From + " on"
	case r.From == "":
		return "all before " + r.To
	}
	return "from " + r.From + " until before " + r.To
}

// preview describes the first search.
func (r *Result) preview() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Found %s in %s", events(r.Matches), text.Count(r.Streams, "stream", "streams"))
	if r.InUndo > 0 {
		fmt.Fprintf(&b, ", %d of them in copies that are kept for undo", r.InUndo)
	}
	switch {
	case len(r.Examples) == 0:
		b.WriteString(".\n")
	case r.Examples[0].Stream == "":
		b.WriteString(". Examples (--show-text adds their streams and lines):\n")
	default:
		b.WriteString(". Examples:\n")
	}
	for _, example := range r.Examples {
		detail := example.ID
		if example.Stream != "" {
			detail = text.Plain(example.Stream) + "  " + text.Plain(example.Line)
		}
		fmt.Fprintf(&b, "  %s  %s\n", example.Time, detail)
	}
	fmt.Fprintf(&b, "Times: %s.\n", r.times())
	for _, place := range r.Unsearched {
		fmt.Fprintf(&b, "Not searched: node %s %s.\n", text.Short(place.Node), place.Why)
	}
	for _, remark := range r.Remarks {
		fmt.Fprintln(&b, remark)
	}
	for _, warning := range r.Warnings {
		fmt.Fprintf(&b, "Warning: %s\n", text.Plain(warning))
	}
	if r.InMetadata != nil {
		fmt.Fprintf(&b, "Warning: %s\n", r.InMetadata)
	}
	return b.String()
}

func (r *Result) outcome() string {
	switch {
	case r.DryRun:
		return r.preview() + "Nothing was deleted."
	case r.Archive != nil:
		return r.archiveOutcome()
	case r.LikelyMistake && r.Erased:
		return "Deleted 0 events. The files were wiped, but only of what the query matches as it is written."
	case r.LikelyMistake:
		return "Deleted 0 events."
	case !r.Erased:
		return fmt.Sprintf("Deleted %s. %s", events(r.Deleted), GoesOn(r.At))
	}
	waited := time.Duration(r.WaitedSeconds) * time.Second
	line := fmt.Sprintf("Erased %s: the matches from before the search are gone from all disks, after %s.", events(r.Deleted), waited)
	if r.Deleted == 0 {
		line = fmt.Sprintf("No event matched. No hidden copies remain on any disk, after %s.", waited)
	}
	if r.Later > 0 {
		line += fmt.Sprintf("\nWARNING: the query also matches %s written since the search, and not erased. Stop the sender, and repeat the command.", events(r.Later))
	}
	return line
}

// Caution returns the last line for a likely mistake, or "". It repeats a cause, since the preview may be
// half an hour old, or in another file.
func (r *Result) Caution() string {
	if !r.LikelyMistake {
		return ""
	}
	return fmt.Sprintf("WARNING: nothing matched, so the events that you mean may still be stored. A likely cause: %s\n", text.Plain(r.Warnings[0]))
}

// Print writes the result as text.
func (r *Result) Print(out io.Writer) error {
	_, err := fmt.Fprintf(out, "%s\n%s\n%s", r.outcome(), r.NotCovered, r.Caution())
	return err
}

// Incomplete returns an error if an erasure has left text that its query seeks: in the metadata of other
// lines, or in files of an archive.
func (r *Result) Incomplete() error {
	if r.DryRun {
		return nil
	}
	var inFiles error
	if r.Archive != nil && len(r.Archive.Unreached) > 0 {
		inFiles = fmt.Errorf("the erasure is incomplete. Repeat the command after you have dealt with these files:\n%s%s",
			strings.Join(r.Archive.Unreached, "\n"), listKept(r.Archive.KeptVersions))
	}
	return errors.Join(inFiles, r.InMetadata.err())
}
