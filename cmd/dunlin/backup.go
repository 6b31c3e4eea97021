package main

import (
	"errors"
	"os"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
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

// locationFlag is --endpoint, which goes with the location of backups.
type locationFlag struct {
	options objstore.S3Options
}

func (l *locationFlag) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&l.options.Endpoint, "endpoint", "", "`URL` of an S3 server other than Amazon's (default: $AWS_ENDPOINT_URL)")
}

func (l *locationFlag) open(location string) (*backup.Repository, error) {
	store, err := objstore.Open(location, l.options)
	switch {
	case errors.As(err, new(objstore.CredentialsError)):
		return nil, err
	case err != nil:
		return nil, &usageError{err}
	}
	return backup.Open(store), nil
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
