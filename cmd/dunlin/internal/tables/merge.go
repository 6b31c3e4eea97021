package tables

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// mergeProgressEvery is the pause between two lines about a running merge.
const mergeProgressEvery = 10 * time.Second

// mergeTable is "table undrop --merge".
func mergeTable(cmd *cobra.Command, c *client.Admin, name string, options client.UndropOptions) (client.Merged, error) {
	if cmd.Flags().Changed("as") || options.Replace {
		return client.Merged{}, cli.Usage(errors.New("--merge copies rows into the table that has the name: give neither --as nor --replace"))
	}
	shown := time.Now()
	done, err := c.Merge(cmd.Context(), name, client.MergeOptions{ID: options.ID}, func(sofar client.Merged) {
		if time.Since(shown) >= mergeProgressEvery {
			shown = time.Now()
			fmt.Fprintf(cmd.ErrOrStderr(), "Merging %s: %s so far.\n", sofar.Table, countRows(sofar.Rows))
		}
	})
	p, refused := errors.AsType[*client.Problem](err)
	switch {
	case err == nil:
		return done, nil
	case done.ID != 0 && refused && p.Reason == client.ReasonMergeUnfinished: // the node says how to end it
		return done, fmt.Errorf("the merge has stopped after %s: %w", countRows(done.Rows), err)
	case done.ID != 0:
		return done, fmt.Errorf("%w\nThe merge is incomplete, after %s. To repeat it: dunlin table undrop %s --id %d --merge\n"+
			"To delete the rows that were not merged, for good: dunlin table forget %[3]s --id %[4]d", err, countRows(done.Rows), done.Table, done.ID)
	case !refused && !errors.Is(err, syscall.ECONNREFUSED): // the first step may have run
		return done, fmt.Errorf("%w\nThe merge may have begun: \"dunlin table offline\" shows that. Repeat the command to finish it", err)
	}
	return done, err
}

func countRows(n int64) string { return text.Count(int(n), "row", "rows") }

func mergedText(done client.Merged) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Merged %s that %s had at %s. Later writes and deletes take precedence.\n", countRows(done.Rows), done.Table, text.Time(&done.Since))
	if done.PastRetention > 0 {
		fmt.Fprintf(&b, "Left out %s from before the retention cutoff, %s.\n", countRows(done.PastRetention), text.Time(&done.Cutoff))
	}
	if len(done.DroppedColumns) > 0 {
		fmt.Fprintf(&b, "Left out the columns that were dropped since: %s.\n", text.Plain(strings.Join(done.DroppedColumns, ", ")))
	}
	if done.SizeLimitSuspended {
		fmt.Fprintln(&b, `The size limit is suspended until you set it again: "dunlin doctor" shows the command.`)
	}
	if done.RulesSuspended {
		fmt.Fprintln(&b, `The retention rules are suspended until you set them again: see "dunlin stream retention list".`)
		fmt.Fprintln(&b, "Their deletes since the TRUNCATE also hide merged events. To read those, undrop the offline copy with --as.")
	}
	fmt.Fprintf(&b, "The offline copy (id %d) is kept until %s.\n", done.ID, text.Time(&done.Until))
	if len(done.Others) > 0 { // and forgetting this one would keep an older one from being merged
		fmt.Fprintf(&b, "%s of this name can be merged with --id: see \"dunlin table offline\".\n", text.Count(len(done.Others), "other copy", "other copies"))
	} else {
		fmt.Fprintf(&b, "To free its disk space now: dunlin table forget %s --id %d\n", done.Table, done.ID)
	}
	return b.String()
}
