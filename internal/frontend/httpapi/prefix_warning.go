package httpapi

import (
	"context"
	"fmt"
	"strings"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// starWarning explains a prefix that has selected nothing, if it is written as commands take it.
// Otherwise the warning is empty.
func starWarning(prefix string) string {
	shorter, starred := strings.CutSuffix(prefix, "*")
	if !starred {
		return ""
	}
	advice := fmt.Sprintf("use the prefix %q", shorter)
	if shorter == "" {
		advice = "leave out the prefix"
	}
	return fmt.Sprintf("no name was found that starts with %q. The star is an ordinary character here: %s", prefix, advice)
}

// tailWarning is starWarning for a tail, which would advance without events and look healthy.
// The warning is optional, so a listing that fails gives none.
func (a *API) tailWarning(ctx context.Context, w *answer, prefix string) string {
	warning := starWarning(prefix)
	if warning == "" {
		return ""
	}
	table, err := rows.Table(a.env.View(), schema.EventsTable)
	if err != nil {
		return ""
	}
	found, err := w.listVisible(ctx, coordinator.ListRequest{Table: table, Prefix: []byte(prefix), MaxRows: 1, Level: new(quorum.One)})
	if err != nil || len(found.Partitions) > 0 {
		return ""
	}
	return warning
}
