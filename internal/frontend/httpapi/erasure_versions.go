package httpapi

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/query/survey"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// versionReadsAtOnce limits the reads of a versionCheck.
const versionReadsAtOnce = 32

// versionCheck keeps an erasure from deleting an event for a restricted version that has lost to it.
// A member that lacks the event reports that version as a match, and its tombstone would cover both.
//
// It also checks the matches of members that may run release 0.8, whose line filters match the stored
// spelling of a string. Leaving such a match out would not do: the next request may reach a node of
// that release, which would delete more than the preview has shown. So the search fails.
type versionCheck struct {
	coordinator interface {
		Read(context.Context, *coordinator.ReadRequest) (*coordinator.ReadResult, error)
	}
	view *schema.View
}

var errStoredSpelling = wideErasure(`a member runs release 0.8, and has matched how a string is stored, such as the 001 in \u001b. ` +
	`Finish the upgrade, or give a longer text`)

// harmless returns the matches whose tombstones hide no visible event that the query spares.
// The others have had no effect, so the erasure's check drops them without a tombstone.
func (c versionCheck) harmless(ctx context.Context, s survey.Selection, matches []survey.Match) ([]survey.Match, error) {
	program, err := logql.Compile(s.Program)
	if err != nil {
		return nil, problem.BadInput("query", "is invalid") // the reason could quote a secret
	}
	program.PrepareErasure()
	program.InterruptOn(ctx.Done())
	runner := program.NewRunner()
	checksAll := c.view.Features < schema.FeatureRelease09 && !program.OnLabels() && program.HasLineFilters()
	var kept []survey.Match
	for some := range slices.Chunk(matches, versionReadsAtOnce) {
		results := make([]*coordinator.ReadResult, len(some))
		var reads errgroup.Group
		for i, m := range some {
			if m.Restricted || checksAll {
				reads.Go(func() (err error) {
					results[i], err = c.read(ctx, m)
					return err
				})
			}
		}
		if err := reads.Wait(); err != nil {
			return nil, err
		}
		for i, result := range results {
			switch {
			case result == nil || !hidesSpared(runner, some[i], result.Rows):
				kept = append(kept, some[i])
			case !some[i].Restricted && ctx.Err() == nil:
				return nil, errStoredSpelling
			}
		}
	}
	return kept, ctx.Err() // an interrupted program has no valid result
}

// read returns what all replicas together show for a match's id.
func (c versionCheck) read(ctx context.Context, m survey.Match) (*coordinator.ReadResult, error) {
	id, err := event.ParseID(m.ID)
	t := c.view.Table(m.Table)
	if err != nil || t == nil {
		return nil, &problem.ConflictError{Field: "table", Reason: "has changed during the search: search again"}
	}
	suffix := rows.EventSuffix(t, id)
	return c.coordinator.Read(ctx, &coordinator.ReadRequest{
		Table: t, Partition: rows.StreamPartition([]byte(m.Stream)), Start: suffix, End: rows.Beyond(suffix), MaxRows: 1,
		Options: coordinator.ReadOptions{Level: quorum.All},
	})
}

// hidesSpared reports whether a match's tombstone covers the result of read, and that does not match.
func hidesSpared(runner *logql.Runner, m survey.Match, shown []coordinator.Row) bool {
	if len(shown) == 0 || shown[0].Row.Liveness.Timestamp > m.Timestamp {
		return false
	}
	id, _ := event.ParseID(m.ID) // read has checked it
	runner.Identify(id)
	row := &shown[0].Row
	return !runner.Matches([]byte(m.Stream), rows.Cell(row, schema.EventsType), rows.Cell(row, schema.EventsData))
}
