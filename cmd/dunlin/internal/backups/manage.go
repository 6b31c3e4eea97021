package backups

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/archiveprint"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/backupstore"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/input/units"
)

func newBackupListCommand() *cobra.Command {
	var location backupstore.Flag
	var form cli.OutputFlag
	var maxAge time.Duration
	cmd := &cobra.Command{
		Use:   "list LOCATION",
		Short: "List the backups in a location",
		Long: `List the backups in a location, the oldest first. SIZE is all that a backup needs, and
ADDED is the part that earlier backups did not have. An archived backup has only the events
that "prune --keep-events" has kept. The last lines give the times whose events the location
covers, any gaps, and the streams that rules or TTLs have shortened. No cluster is needed.

` + locationHelp,
		Example: `  dunlin backup list /mnt/backups/prod
  dunlin backup list s3://backups/prod --max-age 26h   # for a monitoring check`,
		Args: oneLocation,
	}
	location.Add(cmd)
	form.Add(cmd, "text", "json")
	cmd.Flags().DurationVar(&maxAge, "max-age", 0, "exit with 1 if the newest backup started longer ago than this")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("max-age") && maxAge <= 0 {
			return cli.Usage(errors.New("--max-age must be positive, such as 26h"))
		}
		repo, err := location.Open(args[0])
		if err != nil {
			return err
		}
		stop := backupstore.ShowListing(cmd, repo)
		all, err := repo.ListSettled(cmd.Context())
		stop()
		if err != nil {
			return err
		}
		if len(all) == 0 {
			return repo.NoBackupsError()
		}
		period, periodErr := repo.Period(cmd.Context(), all)
		covered := archiveprint.CoveredBy(all, period)
		err = form.Print(cmd, map[string]any{"backups": all, "events": covered}, func(out io.Writer) error {
			defer covered.Print(out)
			return printBackups(out, all)
		})
		if err != nil {
			return err
		}
		problems := checkBackups(all, maxAge, time.Now())
		if periodErr != nil {
			return cli.Reported(errors.Join(periodErr, problems))
		}
		return problems
	}
	return cmd
}

func printBackups(out io.Writer, all []backup.Summary) error {
	var rows [][]string
	for _, b := range all {
		tables := "all"
		if len(b.Only) > 0 {
			tables = strings.Join(b.Only, ",")
		}
		row := []string{b.ID, string(b.State), text.Time(&b.Started), tables, "-", "-", "-"}
		if b.State.Readable() {
			copy(row[4:], []string{strconv.FormatInt(b.Rows, 10), text.Bytes(uint64(b.Bytes)), text.Bytes(uint64(b.StoredBytes))})
		}
		rows = append(rows, row)
	}
	if err := text.Table(out, []string{"ID", "STATE", "STARTED", "TABLES", "ROWS", "SIZE", "ADDED"}, rows); err != nil {
		return err
	}
	for _, b := range all {
		for _, warning := range b.Warnings {
			fmt.Fprintf(out, "%s: %s\n", b.ID, text.Plain(warning))
		}
	}
	return nil
}

// checkBackups fails if a backup is damaged or cold, or the newest is older than maxAge, unless that is 0.
func checkBackups(all []backup.Summary, maxAge time.Duration, now time.Time) error {
	var problems []error
	for _, b := range all {
		if b.State.Unreadable() {
			problems = append(problems, errors.New(b.Damage))
		}
	}
	newest := backup.Newest(all)
	switch {
	case maxAge == 0:
	case newest == nil:
		problems = append(problems, errors.New("no backup has finished"))
	case now.Sub(newest.Started) > maxAge:
		problems = append(problems, fmt.Errorf("the newest backup, %s, is %s old, and --max-age is %s: check the job that makes them",
			newest.ID, units.FormatDuration(now.Sub(newest.Started).Round(time.Second)), units.FormatDuration(maxAge)))
	case newest.Started.Sub(now) > time.Hour:
		problems = append(problems, fmt.Errorf("the newest backup, %s, is dated in the future: check the clocks", newest.ID))
	}
	if len(problems) == 0 {
		return nil
	}
	return cli.Reported(errors.Join(problems...))
}

func newBackupVerifyCommand() *cobra.Command {
	var location backupstore.Flag
	var form cli.OutputFlag
	var options backup.VerifyOptions
	cmd := &cobra.Command{
		Use:   "verify LOCATION",
		Short: "Check that backups are intact",
		Long: `Check the manifests and indexes of all backups, and that the files which they name are
there. In a directory, also read, checksum and decode every row. An object store checks
its own bytes, so its rows are read only with --read. No cluster is needed.
The exit code is 1 if anything is damaged, or in a cold storage class such as Glacier.

` + locationHelp,
		Example: "  dunlin backup verify /mnt/backups\n  dunlin backup verify s3://backups/prod --read",
		Args:    oneLocation,
	}
	location.Add(cmd)
	form.Add(cmd, "text", "json")
	cmd.Flags().BoolVar(&options.Read, "read", false, "read and decode all data (default: true in a directory, false in an object store)")
	cmd.Flags().StringVar(&options.ID, "backup", "", "check only the backup with this `ID`")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		repo, err := location.Open(args[0])
		if err != nil {
			return err
		}
		if !cmd.Flags().Changed("read") {
			options.Read = !strings.HasPrefix(repo.String(), "s3://")
		}
		progress := backupstore.ShowProgress(cmd)
		options.Report = progress.Report
		repo.OnList = progress.Report
		results, err := repo.Verify(cmd.Context(), options)
		progress.Stop()
		if err != nil {
			return err
		}
		if form.JSON() {
			err = cli.PrintJSON(cmd.OutOrStdout(), map[string]any{"read": options.Read, "backups": results})
		} else {
			printVerified(cmd.OutOrStdout(), results, options.Read)
		}
		if err != nil {
			return err
		}
		return checkVerified(results)
	}
	return cmd
}

func printVerified(out io.Writer, results []backup.Verified, read bool) {
	for _, result := range results {
		switch {
		case len(result.Damage) > 0:
			fmt.Fprintf(out, "%s  DAMAGED\n", result.ID)
		case len(result.Cold) > 0:
			fmt.Fprintf(out, "%s  NOT READABLE\n", result.ID)
		case read:
			fmt.Fprintf(out, "%s  ok: %s read\n", result.ID, text.Count(int(result.Rows), "row", "rows"))
		default:
			fmt.Fprintf(out, "%s  ok: all files are there (--read checks their contents)\n", result.ID)
		}
		for _, damage := range result.Damage {
			fmt.Fprintf(out, "  %s\n", text.Plain(damage))
		}
		for _, file := range result.Cold {
			fmt.Fprintf(out, "  %s is in a cold storage class, such as Glacier\n", text.Plain(file))
		}
		if len(result.GivenUp) > 0 {
			fmt.Fprintf(out, "  An erasure has given up damaged events %s\n", result.GivenUp.Bounds())
		}
		if len(result.Affected) > 0 {
			fmt.Fprintf(out, "  This extract cannot supply all its events %s\n", result.Affected.Bounds())
		}
	}
}

// checkVerified gives the advice for each kind of finding.
func checkVerified(results []backup.Verified) error {
	var backups, extracts, cold int
	for _, result := range results {
		switch {
		case len(result.Damage) > 0 && result.Extract:
			extracts++
		case len(result.Damage) > 0:
			backups++
		}
		if len(result.Cold) > 0 {
			cold++
		}
	}
	var problems []error
	if backups > 0 {
		problems = append(problems, fmt.Errorf(`%s damaged: run "dunlin backup create --full", for an intact backup at once. `+
			"In a directory, the next seven backups also repair the earlier ones, as far as the cluster still has their rows. "+
			"Otherwise put intact copies of the files back, or read the rest with --allow-gaps",
			text.Count(backups, "backup is", "backups are")))
	}
	if extracts > 0 {
		problems = append(problems, fmt.Errorf("%s damaged, which no new backup repairs: put intact copies of those files back, from an old version in the bucket "+
			"or a copy of the location. Until then, a search or an export with --allow-gaps reads all other events", text.Count(extracts, "extract is", "extracts are")))
	}
	if cold > 0 {
		problems = append(problems, fmt.Errorf("%s files in a cold storage class: %s", text.Count(cold, "backup has", "backups have"), backup.ColdCure))
	}
	if len(problems) == 0 {
		return nil
	}
	return cli.Reported(errors.Join(problems...))
}
