package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// locationHelp ends the help of every command that takes the location of backups.
const locationHelp = `LOCATION is a directory or s3://bucket/path. S3 credentials come from the usual AWS_*
variables, from AWS_PROFILE, or from the role of the instance or pod.`

// The defaults of --sse and --sse-kms-key-id, for scheduled jobs. They do not begin with DUNLIN_,
// because a node refuses to start with such a variable that is not one of its settings.
const (
	sseVariable    = "BACKUP_SSE"
	sseKeyVariable = "BACKUP_SSE_KMS_KEY_ID"
)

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

// locationFlag has the flags that go with the location of backups.
type locationFlag struct {
	options objstore.S3Options
	writes  bool // the command has the flags for encryption
}

func (l *locationFlag) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&l.options.Endpoint, "endpoint", "", "`URL` of an S3 server other than Amazon's (default: $AWS_ENDPOINT_URL)")
}

// addEncryption adds the flags of a command that stores objects.
func (l *locationFlag) addEncryption(cmd *cobra.Command) {
	l.writes = true
	f := cmd.Flags()
	f.StringVar(&l.options.SSE, "sse", "", "ask S3 to encrypt with this `ALGORITHM`: AES256, aws:kms or aws:kms:dsse (default: $"+sseVariable+")")
	f.StringVar(&l.options.SSEKeyID, "sse-kms-key-id", "", "`KEY` for --sse aws:kms (default: $"+sseKeyVariable+")")
}

// warnOfRetry may run beside a progress display, so it writes its line in one piece, over any bar.
func warnOfRetry(message string) {
	line := "Warning: " + text.Plain(message) + "\n"
	if interactive() {
		line = clearLine + line
	}
	fmt.Fprint(os.Stderr, line)
}

func (l *locationFlag) open(location string) (*backup.Repository, error) {
	options := l.options
	options.Warn = warnOfRetry
	if l.writes {
		options.SSE = cmp.Or(options.SSE, os.Getenv(sseVariable))
		options.SSEKeyID = cmp.Or(options.SSEKeyID, os.Getenv(sseKeyVariable))
	}
	store, err := objstore.Open(location, options)
	switch {
	case errors.As(err, new(objstore.CredentialsError)):
		return nil, err
	case err != nil:
		return nil, &usageError{err}
	}
	return backup.Open(store), nil
}

// showListing shows the progress of reading a location's manifests, for a command that has no display yet.
func showListing(cmd *cobra.Command, repo *backup.Repository) (stop func()) {
	display := showProgress(cmd)
	repo.OnList = display.report
	return display.stop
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
