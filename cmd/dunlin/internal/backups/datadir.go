package backups

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/datadir"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// dataDirsFlag is --from-data-dir. It may be repeated, and the arguments after it are directories
// too, as a shell's glob gives them.
type dataDirsFlag struct {
	flags            *pflag.FlagSet
	dirs             []string
	argsBefore       int // how many arguments came before its first use
	allowDeletedRows bool
	rescue           bool
}

func (f *dataDirsFlag) add(cmd *cobra.Command) {
	f.flags = cmd.Flags()
	f.flags.Var(f, "from-data-dir", "read the data directories `DIR...` of stopped nodes, or snapshots, instead of a running cluster")
	f.flags.BoolVar(&f.allowDeletedRows, "allow-deleted-rows", false,
		"with --from-data-dir: merge a directory that is much older than the others, although deleted rows may come back")
	f.flags.BoolVar(&f.rescue, "rescue", false,
		"with --from-data-dir: read all that is readable of damaged directories, although deleted or older rows may reappear")
}

func (f *dataDirsFlag) String() string { return strings.Join(f.dirs, " ") }
func (f *dataDirsFlag) Type() string   { return "stringArray" }

func (f *dataDirsFlag) Set(dir string) error {
	if dir == "" || strings.HasPrefix(dir, "--") {
		return errors.New("give a data directory")
	}
	if len(f.dirs) == 0 {
		f.argsBefore = f.flags.NArg()
	}
	f.dirs = append(f.dirs, dir)
	return nil
}

// checkArgs wants the location first. After several directories it could not be told from them.
func (f *dataDirsFlag) checkArgs(cmd *cobra.Command, args []string) error {
	if len(f.dirs) == 0 {
		if f.allowDeletedRows {
			return errors.New("--allow-deleted-rows needs --from-data-dir")
		}
		if f.rescue {
			return errors.New("--rescue needs --from-data-dir")
		}
		return oneLocation(cmd, args)
	}
	if f.argsBefore != 1 && len(args) != 1 {
		return errors.New("give one location before --from-data-dir and its directories")
	}
	for _, other := range []string{"every", "admin", "data-dir"} {
		if f.flags.Changed(other) {
			return fmt.Errorf("--%s is for a running cluster: it cannot be combined with --from-data-dir", other)
		}
	}
	if err := cli.CheckPaths("from-data-dir", args[1:]); err != nil {
		return err
	}
	f.dirs = append(f.dirs, args[1:]...)
	if dir := enclosingDataDir(args[0]); dir != "" {
		return fmt.Errorf("the backup would be written into the data directory %s: give another location, before --from-data-dir", dir)
	}
	return nil
}

// enclosingDataDir returns the data directory that a location is, or lies in; "" if there is none.
func enclosingDataDir(location string) string {
	path, err := filepath.Abs(location)
	if err != nil || strings.Contains(location, "://") {
		return ""
	}
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if _, err := os.Stat(filepath.Join(path, "meta", "LOCK")); err == nil {
			return path
		}
	}
	return ""
}

// fromDataDirs makes one backup of data directories.
func (c *backupCreate) fromDataDirs(cmd *cobra.Command, repo *backup.Repository) (err error) {
	level, _ := quorum.ParseLevel(c.options.Level) // check has parsed it
	source, err := datadir.Open(cmd.Context(), c.from.dirs, datadir.Options{
		Tables:           c.options.Tables,
		Level:            level,
		AllowDeletedRows: c.from.allowDeletedRows,
		Rescue:           c.from.rescue,
		Now:              time.Now(),
	})
	if err != nil {
		return fmt.Errorf("backup create: %w", err)
	}
	defer func() { err = errors.Join(err, source.Close()) }()

	oldest, newest := source.Times()
	if err := refuseNewerBackups(cmd.Context(), repo, source, newest); err != nil {
		return fmt.Errorf("backup create: %w", err)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "Reading %s. The oldest was last written at about %s.\n",
		text.Count(len(c.from.dirs), "data directory", "data directories"), oldest.UTC().Format(time.RFC3339))
	c.options.Source = backup.SourceDirectories
	result, err := c.create(cmd, source, repo)
	if err != nil {
		return err
	}
	return c.show(cmd, repo, result)
}

// refuseNewerBackups keeps an old snapshot from becoming the last backup of a location, which is
// the one that a restore takes and a prune keeps.
func refuseNewerBackups(ctx context.Context, repo *backup.Repository, source *datadir.Source, lastWritten time.Time) error {
	all, err := repo.List(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(b backup.Summary) bool {
		return b.State == backup.Finished && b.Cluster == source.Cluster() && b.Started.After(lastWritten)
	})
	if i < 0 {
		return nil
	}
	return fmt.Errorf("%s has the backup %s, which is newer than these directories (%s). A restore takes the backup that was made last: "+
		"give this one a location of its own", repo, all[i].ID, lastWritten.UTC().Format(time.RFC3339))
}
