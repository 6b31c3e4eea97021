package tables

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/lookup"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// How long "table set" waits for a retention cutoff to move back, and how often it looks.
const (
	cutoffPatience = 90 * time.Second
	cutoffPoll     = 500 * time.Millisecond
)

// awaitCutoff follows a change of a table's retention period. If the cutoff is to move back, it
// waits for that, so that a script can load older rows next. The period has changed whatever
// happens here, so awaitCutoff only reports.
func awaitCutoff(ctx context.Context, out io.Writer, c *client.Admin, table string) {
	t, err := lookup.Table(ctx, c, table)
	if err != nil || !t.Reopening {
		return
	}
	fmt.Fprintln(out, lookup.ReopeningText(t))
	deadline := time.Now().Add(cutoffPatience)
	for err == nil && t.Reopening && t.ReopeningWaitsFor == "" && time.Now().Before(deadline) {
		_ = conc.Sleep(ctx, cutoffPoll) // the next request fails if the context has ended
		t, err = lookup.Table(ctx, c, table)
	}
	switch {
	case err != nil || t.Reopening:
		fmt.Fprintf(out, "%s: the cutoff has not moved yet. It will move by itself; \"dunlin status\" shows it.\n", table)
	case t.Floor == nil:
		fmt.Fprintf(out, "%s: rows of any age are accepted now.\n", table)
	default:
		fmt.Fprintf(out, "%s: rows from %s on are accepted now.\n", table, text.Time(t.Floor))
	}
}
