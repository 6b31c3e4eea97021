package archivecmd

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/dunlindb/dunlin/cmd/dunlin/text"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/archive"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/schema"
)

const whyPartial = "the table was truncated, restored or damaged before their backup, or that backup has a wrong date or was not read at a quorum"

// ExplainGap adds what to do to an *archive.GapError.
func ExplainGap(err error) error {
	if !errors.As(err, new(*archive.GapError)) {
		return err
	}
	return fmt.Errorf(`%w. "dunlin backup list" shows the covered times: change --since and --until, or add --allow-gaps to read what there is`, err)
}

// PrintPlan says what a search will read, and what its result may lack.
func PrintPlan(out io.Writer, p archive.Plan) {
	fmt.Fprintf(out, "Reading up to %s from %s.\n", text.Bytes(uint64(p.Bytes)), text.Count(p.Backups, "backup", "backups"))
	if p.End > 0 {
		fmt.Fprintf(out, "The archive ends at %s, when its newest backup began.\n", coverage.Time(p.End).Format(time.RFC3339))
	}
	if len(p.Gaps) > 0 {
		fmt.Fprintf(out, "Warning: the result is incomplete, because the archive has a gap %s.\n", p.Gaps)
	}
	if len(p.Partial) > 0 {
		fmt.Fprintf(out, "Warning: events may be missing %s: %s.\n", p.Partial, whyPartial)
	}
}

// Covered is what "backup list" tells about the events of a location.
type Covered struct {
	Period  schema.Seconds `json:"keep_events_seconds,omitempty"`
	Whole   coverage.Set   `json:"whole,omitempty"`
	Partial coverage.Set   `json:"partial,omitempty"`
	Gaps    coverage.Set   `json:"gaps,omitempty"`
}

// CoveredBy describes the backups of a location with a period.
func CoveredBy(all []backup.Summary, period time.Duration) Covered {
	m := backup.Coverage(all)
	return Covered{Period: schema.Seconds(period), Whole: m.Whole, Partial: m.Partial, Gaps: m.Gaps(coverage.Since(m.Start()))}
}

// Print writes a line for each span.
func (c Covered) Print(out io.Writer) {
	if c.Period > 0 {
		fmt.Fprintf(out, "The archive keeps events for %s.\n", units.FormatDuration(c.Period.Duration()))
	}
	for _, span := range c.Whole {
		fmt.Fprintf(out, "Events are covered %s.\n", span)
	}
	for _, span := range c.Partial {
		fmt.Fprintf(out, "Events are covered in part %s: %s.\n", span, whyPartial)
	}
	for _, span := range c.Gaps {
		fmt.Fprintf(out, "There is a gap %s.\n", span)
	}
}

// PrintPruned says what a prune has done to an archive, or would do.
func PrintPruned(out io.Writer, e *backup.PrunedEvents, dryRun bool) {
	archived, deleted, keeps := "Archived", "Deleted", "keeps"
	if dryRun {
		archived, deleted, keeps = "Would archive", "Would delete", "would keep"
	}
	for _, x := range e.Extracted {
		if len(x.Times) > 0 {
			fmt.Fprintf(out, "%s the events of %s %s.\n", archived, x.From, x.Times)
		}
	}
	if e.StoredBytes > 0 {
		fmt.Fprintf(out, "Their copies take %s, which is not subtracted from the freed space.\n", text.Bytes(uint64(e.StoredBytes)))
	}
	if dryRun && len(e.Extracted) > 0 {
		fmt.Fprintf(out, "The figures leave out %s with those events.\n", text.Count(len(e.Extracted), "new extract", "new extracts"))
	}
	if len(e.Expired) > 0 {
		fmt.Fprintf(out, "%s the events %s.\n", deleted, e.Expired)
	}
	if e.Period == 0 {
		fmt.Fprintf(out, "The location %s no events beyond its backups.\n", keeps)
		return
	}
	fmt.Fprintf(out, "The archive %s events for %s, also in a prune without --keep-events.\n", keeps, units.FormatDuration(e.Period.Duration()))
	if e.Began {
		fmt.Fprintln(out, "Releases up to 0.5 refuse a location with an archive, because their prune would delete it.")
	}
}
