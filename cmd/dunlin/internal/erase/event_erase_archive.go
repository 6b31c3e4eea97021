package erase

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/backupstore"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/erase/eventerase"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/backup"
)

// archiveEraseFlags make dunlin event erase work on backups in place of a cluster.
type archiveEraseFlags struct {
	location string
	store    backupstore.Flag
	files    backup.EraseOptions
}

func (f *archiveEraseFlags) add(cmd *cobra.Command) {
	f.store.Add(cmd)
	f.store.AddEncryption(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.location, "archive", "", "erase from the backups in `LOCATION`, a directory or s3://bucket/path, and from no cluster")
	flags.BoolVar(&f.files.AbandonUnfinished, "abandon-unfinished", false, "with --archive: give up the unfinished backups, since no create or prune is running")
	flags.BoolVar(&f.files.DropDamaged, "drop-damaged", false, "with --archive: give up the damaged chunks, which cannot be searched")
}

func (f *archiveEraseFlags) check(given func(flag string) bool) error {
	misplaced := []string{"endpoint", "sse", "sse-kms-key-id", "abandon-unfinished", "drop-damaged"}
	why := "is for an erasure from backups: add --archive LOCATION"
	if given("archive") {
		misplaced = []string{"wait", "node", "http"}
		why = "is for an erasure in a cluster, which is a command of its own: leave out that flag or --archive"
	}
	for _, name := range misplaced {
		if given(name) {
			return fmt.Errorf("--%s %s", name, why)
		}
	}
	return nil
}

func (f *eventEraseFlags) eraseArchive(cmd *cobra.Command) error {
	repo, err := f.archive.store.Open(f.archive.location)
	if err != nil {
		return err
	}
	target := func(r *eventerase.Result) string {
		return fmt.Sprintf("Location: %s, with backups of the cluster with the id %s", text.Plain(f.archive.location), r.Archive.Cluster)
	}
	erasure := eventerase.ArchiveErasure{
		Options: f.Options, Repository: repo, Files: f.archive.files, Messages: cmd.ErrOrStderr(),
		ShowProgress: func() (func(backup.Progress), func()) {
			display := backupstore.ShowProgress(cmd)
			return display.Report, display.Stop
		},
		Confirm: func(found *eventerase.Result, preview, question string) error {
			return f.confirm(cmd, target(found), preview, question)
		},
	}
	result, err := erasure.Run(cmd.Context())
	if err != nil {
		return err
	}
	report := func() error { return f.report(cmd, result) }
	if f.DryRun {
		return f.consent.Approve(cmd, consent.Deletion{Target: target(result), Report: report})
	}
	return report()
}
