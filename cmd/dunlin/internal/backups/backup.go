package backups

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/backup"
)

// locationHelp ends the help of every command that takes the location of backups.
const locationHelp = `LOCATION is a directory or s3://bucket/path. S3 credentials come from the usual AWS_*
variables, from AWS_PROFILE, or from the role of the instance or pod.`

func newBackupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup",
		Short: "Create, list, verify, prune and export backups",
		Long: `A backup is one copy of a cluster's rows, schema and users. Every backup is complete,
and stores only what earlier ones in the same location lack. "dunlin restore" restores it
into a cluster of any size.

` + locationHelp,
		Example: `  dunlin backup create s3://backups/prod
  dunlin backup list s3://backups/prod --max-age 26h
  dunlin backup prune s3://backups/prod --keep 30d`,
	}
	cmd.AddCommand(newBackupCreateCommand(), newBackupListCommand(), newBackupVerifyCommand(), newBackupPruneCommand(), newBackupExportCommand())
	return cmd
}

// limitBackupHeap makes the collector run sooner where rows of many megabytes are in flight.
func limitBackupHeap() {
	const heapBytes = 160 << 20
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(heapBytes)
	}
}

// oneLocation checks the arguments of a command that takes only a location.
func oneLocation(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return errors.New("give one location, a directory or s3://bucket/path")
	}
	return nil
}

// notePassedOver names the newer backups that a command without --backup has not chosen.
func notePassedOver(cmd *cobra.Command, repo *backup.Repository, chosen *backup.Manifest) error {
	if cmd.Flags().Changed("backup") {
		return nil
	}
	newer, err := repo.NewerThan(cmd.Context(), chosen)
	if err != nil || len(newer) == 0 {
		return err
	}
	_, err = fmt.Fprintln(cmd.ErrOrStderr(), describePassedOver(chosen.ID, newer))
	return err
}

func describePassedOver(chosen string, newer []backup.Summary) string {
	newest := newer[len(newer)-1]
	reason := "is " + string(newest.State)
	if newest.State == backup.Finished {
		reason = "does not have all the tables that are asked for"
	}
	return fmt.Sprintf(`Warning: using the backup %s, and passing over %s. The newest, %s, %s: see "dunlin backup list".`,
		chosen, text.Count(len(newer), "newer one", "newer ones"), newest.ID, reason)
}
