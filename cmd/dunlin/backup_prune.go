package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/archivecmd"
	"github.com/dunlindb/dunlin/cmd/dunlin/text"
	"github.com/dunlindb/dunlin/internal/backup"
)

// keepEventsVariable is the default of --keep-events, for scheduled jobs.
const keepEventsVariable = "BACKUP_KEEP_EVENTS"

func newBackupPruneCommand() *cobra.Command {
	var location locationFlag
	var form outputFlag
	var options backup.PruneOptions
	var keepEvents time.Duration
	cmd := &cobra.Command{
		Use:   "prune LOCATION --keep DURATION",
		Short: "Delete old backups",
		Long: `Delete the backups that started more than --keep before the newest one, and the files that
no other backup needs. The newest backup always stays. An unfinished one stays for a week,
with what it builds on. It is safe to prune while a backup runs; on NFS, only on the machine
that makes the backup. Pause it during a restore or an export, whose backup it may delete.
In a versioned bucket it frees nothing by itself. No cluster is needed.

--keep-events makes the location an archive for "dunlin query --archive". Before prune deletes
a backup, it copies the events of that period which no newer backup has. The location
remembers the period, and releases up to 0.5 refuse it from then on. A shorter period shows
what it deletes, and asks on a terminal; elsewhere it needs --yes.

` + locationHelp,
		Example: `  dunlin backup prune s3://backups/prod --keep 30d --dry-run
  dunlin backup prune s3://backups/prod --keep 7d --keep-events 365d`,
		Args: oneLocation,
	}
	location.add(cmd)
	location.addEncryption(cmd)
	form.add(cmd, "text", "json")
	cmd.Flags().DurationVar(&options.Keep, "keep", 0, "how far back to keep backups, such as 30d; 0 keeps only the newest")
	cmd.Flags().DurationVar(&keepEvents, "keep-events", 0,
		"how far back to keep events, such as 365d; 0 ends the archive (default: $"+keepEventsVariable+", or the location's period)")
	cmd.Flags().BoolVar(&options.Shorten, "yes", false, "shorten the archive's period without asking")
	cmd.Flags().BoolVar(&options.DryRun, "dry-run", false, "show what would be deleted")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed("keep") || options.Keep < 0 {
			return &usageError{errors.New("say how far back to keep backups, such as --keep 30d")}
		}
		given, err := resolveKeepEvents(cmd, &keepEvents)
		if err != nil {
			return &usageError{err}
		}
		if given {
			options.KeepEvents = &keepEvents
		}
		repo, err := location.open(args[0])
		if err != nil {
			return err
		}
		result, err := prune(cmd, repo, options)
		if shortening, ok := errors.AsType[*backup.ShorteningError](err); ok {
			result, err = pruneIfConfirmed(cmd, repo, options, shortening)
		}
		if err != nil {
			return err
		}
		return reportPruned(cmd, &form, result)
	}
	return cmd
}

// resolveKeepEvents checks the period of the flag or its variable, and reports whether there is one.
func resolveKeepEvents(cmd *cobra.Command, period *time.Duration) (given bool, err error) {
	const name = "keep-events"
	if value := os.Getenv(keepEventsVariable); value != "" && !cmd.Flags().Changed(name) {
		if err := cmd.Flags().Set(name, value); err != nil {
			return false, fmt.Errorf("%s: %w", keepEventsVariable, err)
		}
	}
	if *period != 0 && *period < time.Hour {
		return false, errors.New("--keep-events must be at least an hour, such as 365d, or 0 to end the archive")
	}
	return cmd.Flags().Changed(name), nil
}

func prune(cmd *cobra.Command, repo *backup.Repository, o backup.PruneOptions) (backup.Pruned, error) {
	progress := showProgress(cmd)
	defer progress.stop()
	o.Report = progress.report
	o.Now = time.Now()
	return repo.Prune(cmd.Context(), o)
}

// pruneIfConfirmed shows what a shorter period deletes, and asks.
func pruneIfConfirmed(cmd *cobra.Command, repo *backup.Repository, o backup.PruneOptions, shortening error) (backup.Pruned, error) {
	dry := o
	dry.DryRun = true
	preview, err := prune(cmd, repo, dry)
	if err != nil {
		return backup.Pruned{}, err
	}
	printPruned(cmd.ErrOrStderr(), preview)
	if !onTerminal(cmd) { // a usage error, so that a timer does not repeat the job
		return backup.Pruned{}, &usageError{fmt.Errorf("nothing was changed, because %w: add --yes to accept that", shortening)}
	}
	if err := confirm(cmd, fmt.Sprintf("Warning: %v. Continue?", shortening)); err != nil {
		return backup.Pruned{}, err
	}
	o.Shorten = true
	return prune(cmd, repo, o)
}

func reportPruned(cmd *cobra.Command, form *outputFlag, result backup.Pruned) error {
	err := form.print(cmd, result, func(out io.Writer) error {
		printPruned(out, result)
		return nil
	})
	if err != nil || result.Events == nil || len(result.Events.Failures) == 0 {
		return err
	}
	return reportedError{fmt.Errorf("%s\nSuch a backup stays whole, and can still be searched. The next prune tries again", strings.Join(result.Events.Failures, "\n"))}
}

func printPruned(out io.Writer, result backup.Pruned) {
	removed, summary := "removed", "Removed %s, kept %d, and freed %s.\n"
	if result.DryRun {
		removed, summary = "would be removed", "Would remove %s, keep %d, and free %s.\n"
	}
	for _, id := range result.Removed {
		fmt.Fprintf(out, "%s  %s\n", id, removed)
	}
	for _, kept := range result.Kept {
		if kept.Reason != backup.KeptRecent && kept.Reason != backup.KeptEvents {
			fmt.Fprintf(out, "%s  kept: %s\n", kept.ID, kept.Reason)
		}
	}
	freed := text.Bytes(uint64(result.FreedBytes))
	if result.VersionedBytes > 0 {
		freed = "nothing"
	}
	fmt.Fprintf(out, summary, text.Count(len(result.Removed), "backup", "backups"), len(result.Kept), freed)
	if result.Events != nil {
		archivecmd.PrintPruned(out, result.Events, result.DryRun)
	}
	if result.VersionedBytes > 0 {
		fmt.Fprintf(out, "The bucket is versioned: the deleted files (%s) stay as old versions, with any erased data, "+
			"until a lifecycle rule with NoncurrentVersionExpiration removes them.\n", text.Bytes(uint64(result.VersionedBytes)))
	}
}
