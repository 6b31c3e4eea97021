package backups

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/backupstore"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/export"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

const eventsTable = backup.EventsTable

func newBackupExportCommand() *cobra.Command {
	var location backupstore.Flag
	var id string
	var o export.Options
	var times exportTimes
	cmd := &cobra.Command{
		Use:   "export LOCATION --table KEYSPACE.TABLE",
		Short: "Write a table of a backup as NDJSON, without a cluster",
		Long: `Write a table of the newest backup to standard output, one JSON object per line, in no
particular order. No cluster is needed.

  dunlin.events   events with stream and id, as "dunlin event load" takes them
  dunlin.kv       bucket, key, the value in hexadecimal after 0x, and its content_type
  other tables    rows as INSERT JSON takes them; NaN and infinities are strings

What has expired is left out. An event or a value with a TTL has the field "expires", by
which a load keeps an event's TTL. Write timestamps, and the TTLs of other rows, are not
exported: "dunlin restore" keeps those. If the output is incomplete, the exit code is 1.
"dunlin event export" reads events from a live cluster.

With --since or --until, the events of those times come from all backups that supply them,
as in "dunlin query --archive". A gap is then an error.

` + locationHelp,
		Example: `  dunlin backup export /mnt/backups --table shop.orders > orders.ndjson
  dunlin backup export s3://backups/prod --prefix harbour/ | dunlin event load -f -
  dunlin backup export s3://backups/prod --since 200d --until 193d | dunlin event load -f -`,
		Args: oneLocation,
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.Table == "" && (cmd.Flags().Changed("prefix") || times.given()) {
				o.Table = eventsTable
			}
			if o.Table == "" {
				return cli.Usage(errors.New("--table is missing: name the table to export, such as --table " + eventsTable))
			}
			if err := checkTableName("--table", o.Table); err != nil {
				return cli.Usage(err)
			}
			if err := times.resolve(o.Table); err != nil {
				return err
			}
			repo, err := location.Open(args[0])
			if err != nil {
				return err
			}
			o.Prefix = strings.TrimSuffix(o.Prefix, "*")
			if times.given() {
				return cli.Wrap("backup export", times.export(cmd, repo, id, o.Prefix))
			}
			return cli.Wrap("backup export", exportBackup(cmd, repo, id, o))
		},
	}
	location.Add(cmd)
	times.add(cmd)
	f := cmd.Flags()
	f.StringVar(&id, "backup", "", "`ID` of the backup, or its beginning (default: the newest)")
	f.StringVar(&o.Table, "table", "", "`KEYSPACE.TABLE` to export (default with --prefix, --since or --until: "+eventsTable+")")
	f.StringVar(&o.Prefix, "prefix", "", "export only the streams whose names start with `PREFIX`; a trailing star is optional")
	return cmd
}

func exportBackup(cmd *cobra.Command, repo *backup.Repository, id string, o export.Options) error {
	limitBackupHeap()
	stopListing := backupstore.ShowListing(cmd, repo)
	defer stopListing()
	tables, err := repo.ResolveTables(cmd.Context(), id, []string{o.Table})
	if err != nil {
		return err
	}
	o.Table = tables[0]
	m, err := repo.Find(cmd.Context(), id, tables)
	stopListing()
	if err != nil {
		return err
	}
	if err := notePassedOver(cmd, repo, m); err != nil {
		return err
	}
	loud := cmd.ErrOrStderr()
	for _, warning := range m.Warnings {
		fmt.Fprintln(loud, "Warning:", warning)
	}
	stop := func() {}
	if !cli.OutIsTerminal() { // a bar would garble the lines
		display := backupstore.ShowProgress(cmd)
		o.Progress = display.Report
		stop = display.Stop
	}
	o.Now = time.Now()
	counts, err := export.Table(cmd.Context(), repo, m, cmd.OutOrStdout(), o)
	stop()
	if err != nil {
		return repo.ExplainPruned(cmd.Context(), m, err)
	}
	fmt.Fprintf(loud, "Exported %s of %s from the backup %s.\n", text.Count(int(counts.Lines), "row", "rows"), o.Table, m.ID)
	if counts.Expired > 0 {
		fmt.Fprintf(loud, "%s left out.\n", text.Count(int(counts.Expired), "expired row was", "expired rows were"))
	}
	if counts.Expiring > 0 {
		fmt.Fprintf(loud, "%s a TTL, which the export does not keep.\n", text.Count(int(counts.Expiring), "row has", "rows have"))
	}
	warnOfUnloadable(loud, m.Table(o.Table).Definition, counts)
	if id == "" && o.Table == eventsTable {
		noteArchive(cmd.Context(), repo, loud)
	}
	return nil
}

// warnOfUnloadable counts the rows that INSERT JSON does not bring back as they were.
func warnOfUnloadable(loud io.Writer, table *schema.Table, counts export.Counts) {
	warn := func(rows int64, what string) {
		if rows > 0 {
			fmt.Fprintf(loud, "Warning: %s %s. \"dunlin restore\" brings back every row.\n", text.Count(int(rows), "row has", "rows have"), what)
		}
	}
	warn(counts.Inexact, "a time outside the day, which INSERT JSON refuses, or an IPv4-mapped address, which it reads as IPv4")
	warn(counts.Long, "more JSON than one statement takes (limits.cql_row_bytes)")
	if table.HasCounters() {
		warn(counts.Lines, "counters, which INSERT JSON cannot set")
	}
}
