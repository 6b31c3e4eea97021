package erase

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/erase/eventerase"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventread"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/timeflag"
	"github.com/dunlindb/dunlin/internal/format/labelset"
)

const eventEraseHelp = `Delete the events that a LogQL log query finds, such as lines with a leaked password.
Without --since and --until, all times count. You need write and read on every stream
that the selector may match.

Each member searches its own disk, so all must be up. The command shows the count and
some examples, and asks before it deletes; a script needs --yes. It deletes nothing if
more than --max-matches events match. An interrupted command can be repeated.

It refuses a query that probably matches more than you mean: a matcher that the selector
ignores, a value that is empty or matches the empty text, and a filter without its parser.
Write =~".+" for any value, and !~".+" for a missing label. Line filters also find text
that JSON has escaped. If nothing matches, the last line names a likely cause. The exit
code is then 1 if the query's text proves the mistake.

With a selector on pushed labels, line filters see structured metadata only with
--metadata. Without that flag, the command spares the lines that have the text only
there. It then prints the command that erases them, and exits with 1. If the text is there
only by chance, as digits are in a trace's id, --spare-metadata makes that a warning.

No node logs, lists or stores the query. To keep it out of the shell's history and the
list of processes too, leave it out or give -, and type or pipe it in. Examples and
warnings quote events and the query only on a terminal, or with --show-text.

The command deletes the matches, and then their dead letters and their records in
dunlin/refused, which needs a second search. If it is interrupted before that, repeat it.
The cluster then removes the bytes by itself, also those of overwritten and deleted
versions, and even if nothing has matched. "dunlin erasure list" shows how far it is.

With --wait, the command returns when no member's files hold a match that was written
before the search. That takes 15 to 30 minutes with the default settings, and 5 on a
single node, plus the time for further searches. The command also waits if it could not
search some place, such as a hint, because only it has the query to check that place.

The names of streams, with their labels, are not erased. "dunlin stream erase --help"
lists what else no erasure covers.

Backups keep their copies until you repeat the command with --archive LOCATION. It then
uses no cluster. It reads every file of the location, writes a replacement for each backup
and extract with a match, reads that back, and deletes the old files last. Erase in the
cluster first, and pause "backup create" and "backup prune": the command fails while a
backup is unfinished. Run one erasure at a time in a location. In a versioned bucket, it
also removes the old versions with a match for good, or fails and lists them.`

// eventEraseFlags are the flags of dunlin event erase.
type eventEraseFlags struct {
	eventerase.Options
	nodes        cli.HTTPFlag
	output       cli.OutputFlag
	times        timeflag.Flags
	since, until string
	consent      consent.Flags
	archive      archiveEraseFlags
}

// EventCommand returns "dunlin event erase".
func EventCommand() *cobra.Command {
	var f eventEraseFlags
	cmd := &cobra.Command{
		Use:   "erase [LOGQL|-]",
		Short: "Delete what a query finds, and remove it from all disks",
		Long:  eventEraseHelp,
		Example: `  dunlin event erase '{namespace="shop"} |= "hunter2"' --dry-run
  dunlin event erase '{namespace="shop"} |= "hunter2"' --since 30d --wait
  dunlin event erase --yes --wait < query.txt
  dunlin event erase --archive s3://backups/prod '{namespace="shop"} |= "ada@example.com"' --dry-run`,
		Args: cobra.MaximumNArgs(1),
		RunE: f.run,
	}
	f.nodes.Add(cmd)
	f.output.Add(cmd, "text", "json")
	f.archive.add(cmd)
	f.times.Add(cmd)
	f.times.Exact = true
	flags := cmd.Flags()
	flags.StringVar(&f.since, "since", "", "start `TIME`: 30d for 30 days ago, a date, RFC 3339, Unix time or a common log format (default all times)")
	flags.StringVar(&f.until, "until", "", "end `TIME`, exclusive")
	timeflag.AddAlias(cmd, &f.since, "since", "from", "start `TIME`")
	timeflag.AddAlias(cmd, &f.until, "until", "to", "end `TIME`")
	flags.StringVar(&f.Tenant, "tenant", "", "the `TENANT` whose pushed lines the query sees: their X-Scope-OrgID")
	flags.BoolVar(&f.Metadata, "metadata", false, "let line filters also find their text in the structured metadata of pushed lines")
	flags.BoolVar(&f.SpareMetadata, "spare-metadata", false, "only warn, and exit with 0, if the text stays in the structured metadata of other lines")
	flags.IntVar(&f.MaxMatches, "max-matches", eventerase.DefaultMaxMatches, fmt.Sprintf("refuse a query that matches more events; at most %d", eventerase.HighestMaxMatches))
	f.consent.Add(cmd, "the count and the examples")
	flags.BoolVar(&f.ShowText, "show-text", false, "let examples, warnings and syntax errors quote events and the query, also to a pipe or a file")
	flags.BoolVar(&f.Wait, "wait", false, "wait until the events are gone from all disks")
	return cmd
}

func (f *eventEraseFlags) run(cmd *cobra.Command, args []string) (err error) {
	if err := cmp.Or(f.check(cmd), f.archive.check(cmd.Flags().Changed)); err != nil {
		return cli.Usage(err)
	}
	if err := f.readTimes(cmd); err != nil {
		return cli.Usage(err)
	}
	f.DryRun = f.consent.DryRun
	if !cmd.Flags().Changed("show-text") {
		f.ShowText = cli.OutIsTerminal() && term.IsTerminal(int(os.Stderr.Fd()))
	}
	queryIsArgument := len(args) == 1 && args[0] != "-"
	if queryIsArgument {
		f.Query = args[0]
	} else if f.Query, err = eventerase.ReadQuery(cmd.Context(), cmd.InOrStdin(), consent.OnTerminal(cmd), cmd.ErrOrStderr()); err != nil {
		return err
	}
	if err := f.CheckQuery(); err != nil {
		return cli.Usage(eventread.ExplainSyntax(f.Query, err))
	}
	f.MetadataCommand = f.metadataCommand(cmd, queryIsArgument)
	if cmd.Flags().Changed("archive") {
		return f.eraseArchive(cmd)
	}
	return f.nodes.With(cmd, func(c *client.Client) error {
		erasure := eventerase.Erasure{
			Options: f.Options, Cluster: c, Messages: cmd.ErrOrStderr(),
			Confirm: func(preview, question string) error {
				return f.confirm(cmd, f.nodes.Target(cmd.Context(), c), preview, question)
			},
			Await: func(ctx context.Context, ask func() ([]client.Waiting, error)) error {
				return awaitErasure(ctx, cmd, ask)
			},
			Recorded: func(ctx context.Context, filter client.ErasureFilter) (*client.Erasure, error) {
				return recordedErasure(ctx, c, filter)
			},
		}
		result, err := erasure.Run(cmd.Context())
		if err != nil {
			return err
		}
		report := func() error { return f.report(cmd, result) }
		if f.DryRun {
			return f.consent.Approve(cmd, consent.Deletion{Target: f.nodes.Target(cmd.Context(), c), Report: report})
		}
		return report()
	})
}

func (f *eventEraseFlags) confirm(cmd *cobra.Command, target, preview, question string) error {
	return f.consent.Approve(cmd, consent.Deletion{
		Target:   target,
		Loss:     consent.Linef("%s", strings.TrimSuffix(preview, "\n")),
		Question: question,
		NeedsYes: cli.Usage(errors.New("nothing was deleted: standard input is no terminal, so the command needs --yes")),
	})
}

func (f *eventEraseFlags) report(cmd *cobra.Command, result *eventerase.Result) error {
	err := f.output.Print(cmd, result, result.Print)
	if f.output.JSON() {
		fmt.Fprint(cmd.ErrOrStderr(), result.Caution())
	}
	if err != nil {
		return err
	}
	if err := result.Incomplete(); err != nil {
		return cli.Reported(err)
	}
	return nil
}

// metadataCommand returns this command with --metadata. It keeps the flags that say where and what to erase,
// but not --yes, since nobody has seen the further matches. It quotes only a query that was an argument, and
// so is in the shell's history already.
func (f *eventEraseFlags) metadataCommand(cmd *cobra.Command, queryIsArgument bool) string {
	words := []string{"dunlin event erase --metadata"}
	add := func(flag, value string) { words = append(words, "--"+flag, text.ShellWord(value)) }
	for _, name := range []string{"tenant", "node", "http", "archive", "endpoint", "sse", "sse-kms-key-id", "max-matches"} {
		if flag := cmd.Flags().Lookup(name); flag.Changed {
			add(name, flag.Value.String())
		}
	}
	if !f.From.IsZero() {
		add("since", client.FormatTime(f.From))
	}
	if !f.To.IsZero() {
		add("until", client.FormatTime(f.To))
	}
	if f.Wait {
		words = append(words, "--wait")
	}
	isPrintable := text.Plain(f.Query) == f.Query
	if f.ShowText && queryIsArgument && isPrintable {
		words = append(words, text.ShellWord(f.Query))
	} else {
		words = append(words, "-")
	}
	return strings.Join(words, " ")
}

func (f *eventEraseFlags) check(cmd *cobra.Command) error {
	// An unset variable of a script must not widen the erasure.
	for _, name := range []string{"since", "from", "until", "to", "tenant", "archive"} {
		if flag := cmd.Flags().Lookup(name); flag.Changed && flag.Value.String() == "" {
			return fmt.Errorf("--%s is empty: give a value, or leave the flag out", name)
		}
	}
	if f.Metadata && f.SpareMetadata {
		return errors.New("--metadata erases the lines that --spare-metadata keeps: give only one of them")
	}
	if f.MaxMatches < 1 || f.MaxMatches > eventerase.HighestMaxMatches {
		return fmt.Errorf("--max-matches is %d: give 1 to %d", f.MaxMatches, eventerase.HighestMaxMatches)
	}
	if err := labelset.CheckTenant(f.Tenant); err != nil {
		return fmt.Errorf("--tenant %w", err)
	}
	return nil
}

func (f *eventEraseFlags) readTimes(cmd *cobra.Command) (err error) {
	since, twoStarts := timeflag.TypedName(cmd.Flags().Changed, "since", "from")
	until, twoEnds := timeflag.TypedName(cmd.Flags().Changed, "until", "to")
	if err := cmp.Or(twoStarts, twoEnds, f.times.CheckUnit(since, f.since), f.times.CheckUnit(until, f.until)); err != nil {
		return err
	}
	if f.From, err = f.times.At(since, f.since, time.Time{}); err != nil {
		return err
	}
	if f.To, err = f.times.DeleteUntil(until, f.until); err != nil {
		return err
	}
	if !f.To.IsZero() && !f.From.Before(f.To) {
		return fmt.Errorf("%s is %s, which is not before %s, %s", since, client.FormatTime(f.From), until, client.FormatTime(f.To))
	}
	return nil
}
