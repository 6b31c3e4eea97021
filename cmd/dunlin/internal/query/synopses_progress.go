package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/format/backfill"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// This file prints which sealed events lack synopses, and waits while the members build them.
// It reports success only if every member has said that nothing is left.

const (
	synopsesAskEvery   = time.Second
	synopsesPrintEvery = 10 * time.Second
	// synopsesComplete claims no more than the members report: they count whole runs, not packs.
	synopsesComplete = "no run needs a rewrite; recent events, and those near repaired damage, may still lack synopses"
)

// printSynopses prints a report.
func printSynopses(out io.Writer, r backfill.Report) error {
	if !slices.ContainsFunc(r.Members, lacksSynopses) {
		_, err := fmt.Fprintln(out, synopsesComplete)
		return err
	}
	var rows [][]string
	for _, m := range r.Members {
		runs, bytes := strconv.Itoa(m.Runs), text.Bytes(uint64(m.Bytes))
		if m.Error != "" {
			runs, bytes = "?", "?"
		}
		rows = append(rows, []string{text.Short(m.Node), runs, bytes, synopsesObstacle(m)})
	}
	return text.Table(out, []string{"NODE", "RUNS", "WITHOUT SYNOPSES", ""}, rows)
}

func lacksSynopses(m backfill.Member) bool { return m.Runs > 0 || m.Error != "" }

func synopsesObstacle(m backfill.Member) string { return cmp.Or(m.Error, m.Blocked) }

// buildSynopses repeats a request for as long as some member advances, and prints the progress.
func buildSynopses(ctx context.Context, out io.Writer, request func(context.Context) (backfill.Report, error)) error {
	var printed time.Time
	for {
		r, err := request(ctx)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(r.Members, lacksSynopses) {
			return printSynopses(out, r)
		}
		if err := checkSynopsesStalled(r); err != nil {
			return err
		}
		if time.Since(printed) >= synopsesPrintEvery {
			printed = time.Now()
			printSynopsesProgress(out, r)
		}
		if err := conc.Sleep(ctx, synopsesAskEvery); err != nil {
			return fmt.Errorf("%w; the nodes go on for about a minute: run the command again to continue", err)
		}
	}
}

// checkSynopsesStalled returns an error if all unfinished members are silent or blocked.
func checkSynopsesStalled(r backfill.Report) error {
	var reasons []error
	for _, m := range r.Members {
		switch {
		case !lacksSynopses(m):
		case synopsesObstacle(m) == "":
			return nil
		default:
			reasons = append(reasons, fmt.Errorf("node %s: %s", text.Short(m.Node), synopsesObstacle(m)))
		}
	}
	return fmt.Errorf("some nodes have not finished; run the command again once they can:\n%w", errors.Join(reasons...))
}

func printSynopsesProgress(out io.Writer, r backfill.Report) {
	var runs, nodes int
	var bytes int64
	for _, m := range r.Members {
		runs, nodes, bytes = runs+m.Runs, nodes+min(1, m.Runs), bytes+m.Bytes
	}
	fmt.Fprintf(out, "%s left, in %s on %s\n", text.Bytes(uint64(bytes)), text.Count(runs, "run", "runs"), text.Count(nodes, "node", "nodes"))
}
