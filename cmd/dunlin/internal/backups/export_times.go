package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/archiveprint"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/backupstore"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/timeflag"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/archive"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/export"
)

// exportTimes are the flags with which "backup export" writes the events of some times.
type exportTimes struct {
	times        timeflag.Flags
	since, until string
	allowGaps    bool

	span coverage.Span // set by resolve
}

func (f *exportTimes) add(cmd *cobra.Command) {
	f.times.Add(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.since, "since", "", "start `TIME` of the events: 200d for that long ago, a date, RFC 3339 or Unix time")
	flags.StringVar(&f.until, "until", "", "end `TIME`, exclusive")
	flags.BoolVar(&f.allowGaps, "allow-gaps", false, "with --since or --until: skip times that no backup covers, and damaged or cold files; the exit code is then 1")
}

func (f *exportTimes) given() bool { return f.since != "" || f.until != "" }

func (f *exportTimes) resolve(table string) error {
	since, badSince := f.times.At("--since", f.since, event.MinTime)
	until, badUntil := f.times.At("--until", f.until, event.MaxTime)
	switch err := cmp.Or(badSince, badUntil, f.times.CheckUnit("--since", f.since), f.times.CheckUnit("--until", f.until)); {
	case err != nil:
		return err
	case f.allowGaps && !f.given():
		return cli.Usage(errors.New("--allow-gaps needs --since or --until"))
	case f.given() && !strings.EqualFold(table, eventsTable):
		return cli.Usage(fmt.Errorf("--since and --until are only for %s: for an earlier state of %s, choose a backup with --backup", eventsTable, table))
	case !since.Before(until):
		return cli.Usage(fmt.Errorf("--since is %s, which is not before --until, %s", client.FormatTime(since), client.FormatTime(until)))
	}
	f.span = coverage.Span{From: coverage.At(since), To: coverage.At(until)}
	return nil
}

func (f *exportTimes) export(cmd *cobra.Command, repo *backup.Repository, id, prefix string) error {
	ctx, loud := cmd.Context(), cmd.ErrOrStderr()
	stop := backupstore.ShowListing(cmd, repo)
	backups, err := openArchive(ctx, repo, id)
	stop()
	if err != nil {
		return err
	}
	if start := backups.Coverage.Start(); f.since == "" && start < f.span.To {
		f.span.From = start
	}
	var omissions archiveprint.Omissions
	o := omissions.Options(loud, f.allowGaps)
	var display *backupstore.Display // starts after the plan is printed
	if !cli.OutIsTerminal() {        // a bar would garble the lines
		o.Progress = func(p backup.Progress) {
			if display == nil {
				display = backupstore.ShowProgress(cmd)
			}
			display.Report(p)
		}
	}
	lines, err := export.Times(ctx, backups, f.span, prefix, cmd.OutOrStdout(), o)
	if display != nil {
		display.Stop()
	}
	if err != nil {
		return archiveprint.ExplainGap(err)
	}
	fmt.Fprintf(loud, "Exported %s.\n", text.Count(lines, "event", "events"))
	return omissions.Err()
}

// openArchive returns all backups of a location, or only the one with an id.
func openArchive(ctx context.Context, repo *backup.Repository, id string) (*archive.Archive, error) {
	if id == "" {
		return archive.Open(ctx, repo)
	}
	m, err := repo.Find(ctx, id, nil)
	if err != nil {
		return nil, err
	}
	if m.Table(eventsTable) == nil {
		return nil, fmt.Errorf("the backup %s has no table %s", m.ID, eventsTable)
	}
	return archive.Of(repo, []backup.Summary{m.Summary()})
}

// noteArchive follows an export of the newest backup, which lacks the older events of an archive.
func noteArchive(ctx context.Context, repo *backup.Repository, loud io.Writer) {
	if period, err := repo.Period(ctx, nil); err == nil && period > 0 {
		fmt.Fprintln(loud, "The archive may have events that this backup lacks: add --since or --until to export from all backups.")
	}
}
