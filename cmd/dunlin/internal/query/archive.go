package query

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/archiveprint"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/backupstore"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/internal/backup/archive"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// archiveFlags make dunlin query search backups in place of a cluster.
type archiveFlags struct {
	location  string
	store     backupstore.Flag
	allowGaps bool
}

func (f *archiveFlags) add(cmd *cobra.Command) {
	f.store.Add(cmd)
	cmd.Flags().StringVar(&f.location, "archive", "", "search the backups in `LOCATION`, a directory or s3://bucket/path, and no cluster")
	cmd.Flags().BoolVar(&f.allowGaps, "allow-gaps", false, "with --archive: skip times that no backup covers, and damaged or cold files; the exit code is then 1")
}

func (f *archiveFlags) check(given func(flag string) bool) error {
	misplaced, why := []string{"endpoint", "allow-gaps"}, "is for a search of backups: add --archive LOCATION"
	if given("archive") {
		misplaced, why = []string{"follow", "r", "node", "http"}, "is for a search of a cluster: leave out that flag or --archive"
	}
	for _, name := range misplaced {
		if given(name) {
			return cli.Usage(fmt.Errorf("--%s %s", name, why))
		}
	}
	return nil
}

func (f *archiveFlags) search(r *queryRun, metric bool) error {
	repo, err := f.store.Open(f.location)
	if err != nil {
		return err
	}
	ctx := r.cmd.Context()
	if r.cmd.Flags().Changed("timeout") { // the default protects nodes, and a year of events may take longer
		limited, cancel := context.WithTimeout(ctx, r.options.Timeout)
		defer cancel()
		ctx = limited
	}
	stop := backupstore.ShowListing(r.cmd, repo)
	backups, err := archive.Open(ctx, repo)
	stop()
	var omissions archiveprint.Omissions
	if err == nil {
		err = r.run(ctx, &archiveSearcher{Archive: backups, Options: omissions.Options(r.cmd.ErrOrStderr(), f.allowGaps)}, metric)
	}
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("the search has not finished within --timeout %s: the result is incomplete", units.FormatDuration(r.options.Timeout))
	}
	if err != nil {
		return err
	}
	return omissions.Err()
}
