package backups

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/backupstore"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/lookup"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/moves"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/remote"
	"github.com/dunlindb/dunlin/internal/backup/restore"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// restoreCommand is "dunlin restore".
type restoreCommand struct {
	port     cli.AdminFlag
	location backupstore.Flag
	output   cli.OutputFlag

	options     restore.Options
	backup      string
	replication string
	consent     consent.Flags
}

func newRestoreCommand() *cobra.Command {
	var c restoreCommand
	cmd := &cobra.Command{
		Use:   "restore LOCATION",
		Short: "Restore a backup into a cluster of any size",
		Long: `Restore the newest backup in a location, or some of its tables. Missing keyspaces and
types are created. Each table is filled offline, read back and compared with the backup.
Then all tables get their names in one step. Timestamps and TTLs stay as they were, and
what has expired is left out.

A table that has rows, or another definition, is replaced only with --replace. On a
terminal the command asks first. "dunlin table undrop" brings the replaced table back.
A script needs --yes only if that undo is not possible.

Run an interrupted restore again to resume it. A table that was restored from the same
backup before is left as it is, unless it has changed and --replace is given.

The events of the streams in "dunlin erasure list" stay erased. An erasure by a query that
is newer than the backup becomes incomplete: repeat it. The list goes back a week.

A table gets the backup's retention period, or keeps its present one if that is longer
or suspended. A period that would delete restored rows at once is turned off.

` + locationHelp,
		Example: `  dunlin restore s3://backups/prod --users
  dunlin restore /mnt/backups --replication 1 --dry-run
  dunlin restore /mnt/backups --table shop.orders --as shop.orders_then
  dunlin restore /mnt/backups --backup 20260301 --table shop.orders --replace`,
		Args: oneLocation,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.check(cmd); err != nil {
				return cli.Usage(err)
			}
			return cli.Wrap("restore", c.run(cmd, args[0]))
		},
	}
	c.port.Add(cmd)
	c.location.Add(cmd)
	c.output.Add(cmd, "text", "json")
	f := cmd.Flags()
	f.StringVar(&c.backup, "backup", "", "`ID` of the backup, or its beginning (default: the newest)")
	f.Var((*lookup.TablesFlag)(&c.options.Tables), "table", "restore only this `KEYSPACE.TABLE`; may be repeated")
	f.StringVar(&c.options.As, "as", "", "restore the one --table under this `KEYSPACE.TABLE`")
	f.BoolVar(&c.options.Replace, "replace", false, "replace tables that have rows, or another definition")
	f.BoolVar(&c.options.Users, "users", false, "also add the users that the cluster lacks, with their passwords and permissions")
	f.StringVar(&c.replication, "replication", "", "replication of the keyspaces that are created: a `FACTOR`, or DC=FACTOR,… (default: as in the backup)")
	c.consent.Add(cmd, "what would be restored")
	return cmd
}

// check completes the options from the command line.
func (c *restoreCommand) check(cmd *cobra.Command) (err error) {
	o := &c.options
	// An unset shell variable must not turn into a restore of more, or of something else.
	for _, name := range []string{"backup", "as", "replication"} {
		if flag := cmd.Flags().Lookup(name); flag.Changed && flag.Value.String() == "" {
			return fmt.Errorf("--%s is empty", name)
		}
	}
	if cmd.Flags().Changed("table") && len(o.Tables) == 0 {
		return errors.New("--table is empty")
	}
	for _, name := range o.Tables {
		if err := checkTableName("--table", name); err != nil {
			return err
		}
	}
	if o.As != "" && len(o.Tables) != 1 {
		return errors.New("--as needs exactly one --table")
	}
	if o.As != "" {
		if err := checkTableName("--as", o.As); err != nil {
			return err
		}
	}
	if c.replication != "" {
		o.Replication, err = parseReplication(c.replication)
	}
	return err
}

func checkTableName(flag, name string) error {
	if keyspace, table, _ := strings.Cut(name, "."); keyspace == "" || table == "" {
		return fmt.Errorf("%s is %q: give keyspace.table, such as dunlin.events", flag, name)
	}
	return nil
}

// parseReplication reads --replication. The cluster checks the names of the datacenters.
func parseReplication(argument string) (map[string]int, error) {
	var named []string
	for part := range strings.SplitSeq(argument, ",") {
		datacenter, _, found := strings.Cut(part, "=")
		if !found {
			datacenter = ""
		}
		named = append(named, datacenter)
	}
	if strings.ContainsAny(argument, ",=") && slices.Contains(named, "") {
		return nil, fmt.Errorf("--replication is %q: give one factor, such as 3, or one for each datacenter, such as east=3,west=2", argument)
	}
	factors, err := moves.ParseFactors(argument, named)
	return factors, cli.Wrap("--replication", err)
}

func (c *restoreCommand) run(cmd *cobra.Command, location string) error {
	ctx := cmd.Context()
	limitBackupHeap()
	repo, err := c.location.Open(location)
	if err != nil {
		return err
	}
	stopListing := backupstore.ShowListing(cmd, repo)
	defer stopListing()
	c.options.Tables, err = repo.ResolveTables(ctx, c.backup, c.options.Tables)
	if err != nil {
		return err
	}
	manifest, err := repo.Find(ctx, c.backup, c.options.Tables)
	stopListing()
	if err != nil {
		return err
	}
	if err := notePassedOver(cmd, repo, manifest); err != nil {
		return err
	}
	cfg, err := c.port.Cluster()
	if err != nil {
		return cli.Usage(err)
	}
	cluster, err := remote.Connect(ctx, cfg)
	if err != nil {
		return err
	}
	defer cluster.Close()
	if err := c.resolveAs(cmd); err != nil {
		return err
	}

	display := backupstore.ShowProgress(cmd)
	c.options.Progress = func(p backup.Progress) { display.Report(p) }
	prepared, err := restore.Prepare(ctx, repo, manifest, cluster, c.options)
	display.Stop()
	if err != nil {
		return err
	}
	report := prepared.Report()
	if err := c.approve(cmd, report, manifest.Cluster, cluster.ID()); err != nil {
		return err
	}

	display = backupstore.ShowProgress(cmd)
	report, err = prepared.Run(ctx)
	display.Stop()
	if err != nil {
		return err
	}
	return c.output.Print(cmd, report, func(out io.Writer) error { return printRestored(out, report) })
}

// resolveAs reads --as, which names a table of the cluster, and not of the backup.
func (c *restoreCommand) resolveAs(cmd *cobra.Command) error {
	typed := c.options.As
	if typed == "" {
		return nil
	}
	port, err := c.port.Client()
	if err != nil {
		return err
	}
	c.options.As, err = lookup.Name(cmd.Context(), port, typed)
	if err != nil {
		return err
	}
	lookup.NoteLowerCase(cmd, typed, c.options.As)
	return nil
}

// approve asks before tables are replaced. A script needs --yes only if that cannot be undone.
func (c *restoreCommand) approve(cmd *cobra.Command, plan *restore.Report, source, cluster uuid.UUID) error {
	replaces := slices.ContainsFunc(plan.Tables, func(t restore.TableReport) bool { return t.Replaces })
	forGood := replaces && plan.UndoSeconds == 0
	if !c.consent.Previews(cmd) && !forGood {
		return nil
	}
	port, err := c.port.Client()
	if err != nil {
		return err
	}
	plan.DryRun = c.consent.DryRun
	d := consent.Deletion{
		Target: c.port.Target(cmd.Context(), port),
		Loss:   func(out io.Writer) error { return printRestorePlan(out, plan) },
		Report: c.output.ReportAsJSON(cmd, plan),
	}
	if source != cluster {
		d.Target += fmt.Sprintf("\nThe backup is of another cluster, with the id %s.", source)
	}
	if replaces {
		d.Question = "Replace these tables?"
	}
	if forGood {
		d.NeedsYes = errors.New("the replaced tables would be deleted at once, because tables.undo_window is 0 or a disk is full: add --yes to confirm")
	}
	return c.consent.Approve(cmd, d)
}

func printRestorePlan(out io.Writer, r *restore.Report) error {
	if r.Extract != nil {
		fmt.Fprintf(out, "The backup %s is an extract: it has only the events %s.\n\n", r.Backup, r.Extract.Times)
	} else {
		fmt.Fprintf(out, "The backup %s has what was written before %s.\n\n", r.Backup, text.Time(&r.Started))
	}
	var rows [][]string
	replaces := false
	for _, t := range r.Tables {
		action := string(t.Action)
		switch {
		case t.Action == restore.ActionKeep:
			action = "keep: restored from this backup before"
		case t.Replaces:
			action += ", replacing the existing table"
			replaces = true
		}
		rows = append(rows, []string{restoredName(&t), fmt.Sprint(t.Rows), text.Bytes(uint64(t.Bytes)), action})
	}
	if err := text.Table(out, []string{"TABLE", "ROWS", "SIZE", "ACTION"}, rows); err != nil {
		return err
	}
	fmt.Fprintln(out)
	switch {
	case replaces && r.UndoSeconds == 0:
		fmt.Fprintln(out, "Replaced tables are deleted at once, because tables.undo_window is 0 or a disk is full.")
	case replaces:
		fmt.Fprintf(out, "Replaced tables can be undropped for %s.\n", units.FormatDuration(time.Duration(r.UndoSeconds)*time.Second))
	}
	printRestoreExtras(out, r, "Create", "Add")
	return nil
}

func printRestored(out io.Writer, r *restore.Report) error {
	var rows [][]string
	var filled, kept int
	var undo []string
	for _, t := range r.Tables {
		rows = append(rows, []string{restoredName(&t), fmt.Sprint(t.Rows), fmt.Sprint(t.Expired), restoredResult(&t)})
		if t.Action == restore.ActionKeep {
			kept++
		} else {
			filled++
		}
		if t.Replaces && !t.UndoUntil.IsZero() {
			undo = append(undo, fmt.Sprintf("The replaced %s is kept until %s. To get it back: dunlin table undrop %[1]s --replace", t.Name, text.Time(&t.UndoUntil)))
		}
	}
	if err := text.Table(out, []string{"TABLE", "ROWS", "EXPIRED", "RESULT"}, rows); err != nil {
		return err
	}
	fmt.Fprintln(out)
	printRestoreExtras(out, r, "Created", "Added")
	for _, line := range undo {
		fmt.Fprintln(out, text.Plain(line))
	}
	if kept > 0 {
		fmt.Fprintf(out, "%s restored from this backup before, and not touched. --replace restores those that have changed since.\n", text.Count(kept, "table was", "tables were"))
	}
	_, err := fmt.Fprintf(out, "Restored %s from the backup %s of %s.\n", text.Count(filled, "table", "tables"), r.Backup, text.Time(&r.Started))
	return err
}

func restoredName(t *restore.TableReport) string {
	if t.Source != t.Name {
		return t.Source + " as " + t.Name
	}
	return t.Name
}

func restoredResult(t *restore.TableReport) string {
	if t.Action == restore.ActionKeep {
		return "restored before"
	}
	parts := []string{"restored and verified"}
	if t.Replaces && t.UndoUntil.IsZero() {
		parts = append(parts, "the replaced table is deleted")
	}
	if t.Skipped > 0 {
		parts = append(parts, text.Count(int(t.Skipped), "row was", "rows were")+" sent by an earlier run")
	}
	if t.Erased > 0 {
		parts = append(parts, text.Count(int(t.Erased), "erased event was", "erased events were")+" left out")
	}
	if t.Trimmed > 0 {
		parts = append(parts, text.Count(int(t.Trimmed), "row has", "rows have")+" lost expired cells")
	}
	return strings.Join(parts, "; ")
}

// printRestoreExtras prints all but the tables, with the verbs of a plan or of a result.
func printRestoreExtras(out io.Writer, r *restore.Report, create, add string) {
	for _, k := range r.NewKeyspaces {
		fmt.Fprintln(out, text.Plain(fmt.Sprintf("%s the keyspace %s (%s).", create, k.Name, k.Replication)))
	}
	if len(r.NewUsers) > 0 {
		fmt.Fprintf(out, "%s users: %s\n", add, text.Plain(strings.Join(r.NewUsers, ", ")))
	}
	if len(r.KeptUsers) > 0 {
		fmt.Fprintf(out, "These users exist, and keep their passwords and permissions: %s\n", text.Plain(strings.Join(r.KeptUsers, ", ")))
	}
	for _, note := range r.Notes {
		fmt.Fprintln(out, "note:", text.Plain(note))
	}
}
