// Package backupstore opens the location of backups that a command names, and shows the progress of long
// work there. Backups, restores, and the queries and erasures in an archive share it.
package backupstore

import (
	"cmp"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// The defaults of --sse and --sse-kms-key-id, for scheduled jobs. They do not begin with DUNLIN_,
// because a node refuses to start with such a variable that is not one of its settings.
const (
	sseVariable    = "BACKUP_SSE"
	sseKeyVariable = "BACKUP_SSE_KMS_KEY_ID"
)

// Flag has the flags that go with the location of backups.
type Flag struct {
	Options objstore.S3Options
	writes  bool // the command has the flags for encryption
}

// Add registers the flag on a command.
func (l *Flag) Add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&l.Options.Endpoint, "endpoint", "", "`URL` of an S3 server other than Amazon's (default: $AWS_ENDPOINT_URL)")
}

// AddEncryption adds the flags of a command that stores objects.
func (l *Flag) AddEncryption(cmd *cobra.Command) {
	l.writes = true
	f := cmd.Flags()
	f.StringVar(&l.Options.SSE, "sse", "", "ask S3 to encrypt with this `ALGORITHM`: AES256, aws:kms or aws:kms:dsse (default: $"+sseVariable+")")
	f.StringVar(&l.Options.SSEKeyID, "sse-kms-key-id", "", "`KEY` for --sse aws:kms (default: $"+sseKeyVariable+")")
}

// Open opens the backups in a directory or a bucket.
func (l *Flag) Open(location string) (*backup.Repository, error) {
	options := l.Options
	options.Warn = cli.WarnOfRetry
	if l.writes {
		options.SSE = cmp.Or(options.SSE, os.Getenv(sseVariable))
		options.SSEKeyID = cmp.Or(options.SSEKeyID, os.Getenv(sseKeyVariable))
	}
	store, err := objstore.Open(location, options)
	switch {
	case errors.As(err, new(objstore.CredentialsError)):
		return nil, err
	case err != nil:
		return nil, cli.Usage(err)
	}
	return backup.Open(store), nil
}
