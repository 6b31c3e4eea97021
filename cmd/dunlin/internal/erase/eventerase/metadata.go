package eventerase

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/logql"
)

// With a selector on pushed labels, line filters do not see structured metadata. An erasure deletes no more
// than the query means, so it leaves the lines that have the text only there. But it must not hide them.

// InMetadata describes the selected lines that stay, although their structured metadata has the searched text.
type InMetadata struct {
	// Lines is a lower bound. It is 0 if Unsearched.
	Lines int `json:"lines"`
	// Unsearched says that the cluster's release cannot tell whether there are any.
	Unsearched bool `json:"unsearched,omitempty"`
	// Command erases those lines.
	Command string `json:"command"`

	spared bool // Options.SpareMetadata
}

// String says what remains, and how to erase it.
func (m *InMetadata) String() string {
	run := "run:\n  " + m.Command
	if strings.HasSuffix(m.Command, " -") {
		run = "give the same query on standard input to:\n  " + m.Command
	}
	if m.Unsearched {
		return "the text may remain in structured metadata, which the cluster cannot search until all members run a release after 0.8. Then " + run
	}
	lines := text.Count(m.Lines, "line", "lines")
	return fmt.Sprintf("the text remains in the structured metadata of at least %s that the query does not match. To erase those too, %s", lines, run)
}

// err is nil if the user has accepted that the lines stay: a customer's number, for example, is soon a part of
// some trace's id. The receiver may be nil.
func (m *InMetadata) err() error {
	if m == nil || m.spared {
		return nil
	}
	return fmt.Errorf("the erasure is incomplete, unless you accept this with --spare-metadata: %s", m)
}

// inMetadata returns nil for no lines.
func (o *Options) inMetadata(lines int) *InMetadata {
	if lines == 0 {
		return nil
	}
	return &InMetadata{Lines: lines, Command: o.MetadataCommand, spared: o.SpareMetadata}
}

// metadataSearch is the result of an erasure's search with client.EventSelection.Metadata.
type metadataSearch struct {
	matches []client.StoredMatch
	refused bool // there are too many matches, or one is in doubt
	tooOld  bool
}

// searchMetadata must precede the erasure's own search. Otherwise a line that is written between the two
// would pass for one that has the text only in its metadata.
func (e *Erasure) searchMetadata(ctx context.Context) (metadataSearch, error) {
	query, err := logql.ParseFor(e.Tenant, e.Query)
	if err != nil {
		return metadataSearch{}, errors.New("the query is invalid") // CheckQuery has the reason, which may quote it
	}
	if e.Metadata || !query.Programs()[0].OverlooksMetadata() {
		return metadataSearch{}, nil
	}
	wider := e.EventSelection
	wider.Metadata = true
	plan, err := e.Cluster.PlanEventErasure(ctx, wider, e.MaxMatches)
	problem, isProblem := errors.AsType[*client.Problem](err)
	switch {
	case errors.Is(err, client.ErrTooManyMatches), isProblem && problem.Reason == client.ReasonWideErasure:
		return metadataSearch{refused: true}, nil
	case isProblem && (problem.Status == http.StatusNotImplemented || problem.Status == http.StatusBadRequest):
		// Release 0.8 refuses the unknown field. Any other bad request fails the erasure's own search too.
		return metadataSearch{tooOld: true}, nil
	}
	return metadataSearch{matches: plan.Matches}, err
}

// beyond describes what the search has found besides the matches of a plan, or returns nil.
func (s metadataSearch) beyond(plan client.EventErasure, o *Options) *InMetadata {
	switch {
	case s.tooOld:
		return &InMetadata{Unsearched: true, Command: o.MetadataCommand, spared: o.SpareMetadata}
	case s.refused: // the plan was not, so the cause lies in metadata
		return o.inMetadata(1)
	}
	left := map[eventKey]bool{}
	for _, m := range s.matches {
		left[eventKey{m.Stream, m.ID}] = true
	}
	for _, m := range plan.Matches {
		delete(left, eventKey{m.Stream, m.ID})
	}
	return o.inMetadata(len(left))
}
