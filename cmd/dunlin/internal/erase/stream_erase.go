package erase

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/erase/eventerase"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	// eraseEvery is how often nodes are asked whether a stream is gone.
	eraseEvery = 5 * time.Second
	// eraseReportEvery is how often an erasure may repeat reasons that it has already printed.
	eraseReportEvery = 2 * time.Minute
	// earliestErasure is a timestamp of 1973. A smaller --at is a date in digits, or in a larger unit.
	// No event is that old, so a wait would certify a stream that still has all its events.
	earliestErasure = 1e14
)

const eraseHelp = `Erase a stream, or with --prefix all streams whose names start with PREFIX. A star is
never a wildcard here. A tombstone hides the events at once. The cluster then finishes the
erasure by itself, also across restarts and outages: it deletes the events' dead letters
and their records in dunlin/refused, and rewrites the files of all members. That includes
events that retention, an earlier delete or a topology change has removed.

On a terminal the command shows what it deletes and asks first, unless --yes is given.
A STREAM that ends in a star and shows no events needs --yes if it looks like a pattern
for other streams. Only the stream of that very name is then erased.

"dunlin erasure list" shows how far the erasure is. With --wait, the command returns only
when it has ended, and prints what it is waiting for. That takes 15 to 30 minutes with the
default settings, for tombstone GC. A node that is down must return or be removed. A
cluster of one node waits only for antientropy.purge_lag (5 minutes), and keeps the
tombstone, with the stream's name, for at least a day.

--prefix asks all members for the streams, so all must be up. It lists the streams and
asks before it deletes; a script needs --yes. An interrupted command can be repeated.

This covers what is kept of dunlin.events for undo. If a copy that was undropped or
restored under another name has a stream, the erasure names it, and waits until it is gone
there too. It does not cover backups, the disks of removed nodes, the stream's name in
logs, storage manifests, keys and cursors, or blocks that the file system has freed but
not overwritten.`

// eraser is one run of "stream erase".
type eraser struct {
	cmd     *cobra.Command
	client  *client.Client
	output  cli.OutputFlag
	nodes   cli.HTTPFlag
	consent consent.Flags

	prefix, level string
	wait          bool
	at            int64 // not 0: the deletion has happened before
}

// StreamCommand returns "dunlin stream erase".
func StreamCommand() *cobra.Command {
	e := &eraser{}
	e.cmd = &cobra.Command{
		Use:   "erase STREAM",
		Short: "Delete streams, and remove their events from all disks",
		Long:  eraseHelp,
		Example: `  dunlin stream erase harbour/tugs
  dunlin stream erase --prefix harbour/ --wait
  dunlin stream erase harbour/tugs --wait --at 1773468031250114`,
		Args: e.checkArguments,
		RunE: func(cmd *cobra.Command, args []string) error {
			return e.nodes.With(cmd, func(c *client.Client) error {
				e.client = c
				if len(args) == 0 {
					return e.erasePrefix(cmd.Context())
				}
				return e.eraseStream(cmd.Context(), args[0])
			})
		},
	}
	e.nodes.Add(e.cmd)
	e.output.Add(e.cmd, "text", "json")
	cli.AddLevelFlag(e.cmd, "w", &e.level)
	f := e.cmd.Flags()
	f.StringVar(&e.prefix, "prefix", "", "erase all streams whose names start with `PREFIX`")
	e.consent.Add(e.cmd, "what would be deleted")
	f.BoolVar(&e.wait, "wait", false, "wait until the events are gone from all disks")
	f.Int64Var(&e.at, "at", 0, "delete nothing, and wait for the earlier deletion with this `TIMESTAMP`")
	return e.cmd
}

func (e *eraser) checkArguments(cmd *cobra.Command, args []string) error {
	byPrefix := cmd.Flags().Changed("prefix")
	switch {
	case cmd.Flags().Changed("at") && e.at < earliestErasure:
		return errors.New("--at needs the timestamp that the erasure has printed, which is in microseconds")
	case e.at != 0 && !e.wait:
		return errors.New("--at needs --wait: it resumes waiting for an earlier deletion")
	case e.consent.DryRun && e.at != 0:
		return errors.New("--dry-run does not go with --at, which deletes nothing")
	case !byPrefix:
		return cobra.ExactArgs(1)(cmd, args)
	case len(args) > 0:
		return errors.New("give a stream or --prefix, not both")
	case e.prefix == "":
		return errors.New("--prefix is empty, which would erase all streams")
	}
	return nil
}

// erasedStream is the result for one name.
type erasedStream struct {
	Stream string `json:"stream"`
	At     int64  `json:"at"` // of the deletion
	Erased bool   `json:"erased"`
	// Visible says whether the stream had visible events; nil: that is not known.
	Visible *bool `json:"visible,omitempty"`
}

func (e *eraser) eraseStream(ctx context.Context, name string) (err error) {
	result := erasedStream{Stream: name, At: e.at, Erased: e.wait}
	if e.at == 0 {
		result.Visible = e.hasEvents(ctx, name)
	}
	seen := result.Visible != nil && *result.Visible
	if !seen && !e.consent.Yes {
		if err := e.refuseStar(ctx, name); err != nil {
			return err
		}
	}
	if e.at == 0 && e.consent.Previews(e.cmd) {
		if err := e.approveStream(ctx, result); err != nil {
			return err
		}
	}
	if e.at == 0 {
		if result.At, err = e.client.EraseExactStream(ctx, name, e.level); err != nil {
			return err
		}
	}
	if result.Visible != nil && !seen {
		e.suggestPrefix(ctx, name)
	}
	began := time.Now()
	if e.wait {
		fmt.Fprintf(e.cmd.ErrOrStderr(), "%s. To resume waiting later: --wait --at %d\n", result.deleted(e.at != 0), result.At)
		err := e.await(ctx, func() ([]client.Waiting, error) { return e.client.Erased(ctx, name, result.At) })
		if err != nil {
			return err
		}
	}
	if err := e.requireRecord(ctx, result.At); err != nil {
		return err
	}
	line := result.deleted(false) + ". " + eventerase.GoesOn(result.At)
	if result.Visible != nil && !seen {
		line = result.deleted(false) + ". " + nothingSeen("name", result.At)
	}
	if e.wait {
		line = fmt.Sprintf("%s, after %s", result.gone(), time.Since(began).Round(time.Second))
	}
	return e.print(result, line)
}

// nothingSeen takes the place of eventerase.GoesOn if no stream was found.
func nothingSeen(what string, at int64) string {
	return fmt.Sprintf("Unless the events were deleted before, check the %s. The cluster now removes any hidden bytes: dunlin erasure list --at %d", what, at)
}

// requireRecord fails unless the cluster has taken over the erasure.
func (e *eraser) requireRecord(ctx context.Context, at int64) error {
	_, err := recordedErasure(ctx, e.client, client.ErasureFilter{At: at})
	return err
}

// deleted says what the tombstone has achieved. Only a stream whose events were seen "is deleted":
// any other name may be misspelt.
func (r erasedStream) deleted(resumed bool) string {
	switch {
	case resumed:
		return fmt.Sprintf("Checking exactly the name %q", r.Stream)
	case r.Visible == nil:
		return fmt.Sprintf("Wrote a tombstone for exactly the name %q, without knowing whether it had events", r.Stream)
	case !*r.Visible:
		return fmt.Sprintf("No events were visible under exactly the name %q. Wrote a tombstone for hidden copies", r.Stream)
	}
	return text.Plain(r.Stream) + " is deleted"
}

// gone is like deleted, for the end of the wait.
func (r erasedStream) gone() string {
	switch {
	case r.Visible == nil:
		return fmt.Sprintf("Any events under exactly the name %q up to the deletion are gone from all disks", r.Stream)
	case !*r.Visible:
		return fmt.Sprintf("No events were visible under exactly the name %q. No hidden copies remain on any disk", r.Stream)
	}
	return text.Plain(r.Stream) + " is gone from all disks"
}

// hasEvents returns nil if the read fails. That must not stop the deletion: a user may be allowed
// to write but not to read, and --w any needs no replica.
func (e *eraser) hasEvents(ctx context.Context, name string) *bool {
	ctx, cancel := context.WithTimeout(ctx, cli.LookTimeout)
	defer cancel()
	for _, err := range e.client.Events(ctx, name, client.ReadOptions{Limit: 1, Level: cli.ReadLevel(e.level)}) {
		if err != nil {
			fmt.Fprintf(e.cmd.ErrOrStderr(), "Cannot check whether %q has events: %v\n", name, err)
			return nil
		}
		return new(true)
	}
	return new(false)
}

// refuseStar fails if a name under which nothing was found looks like a pattern for other streams,
// or if that cannot be ruled out.
func (e *eraser) refuseStar(ctx context.Context, name string) error {
	prefix, starred := strings.CutSuffix(name, "*")
	if !starred {
		return nil
	}
	other, err := e.otherStream(ctx, prefix, name)
	if other == "" && err == nil {
		return nil
	}
	found := fmt.Sprintf("other streams have the prefix, such as %q", other)
	if err != nil {
		found = fmt.Sprintf("other streams may have the prefix (%v)", err)
	}
	advice := "To erase all streams with the prefix: dunlin stream erase --prefix " + text.ShellWord(prefix)
	if prefix == "" {
		advice = "--prefix erases many streams, but needs a prefix that is not empty"
	}
	if e.prefix == "" {
		advice = fmt.Sprintf("If you mean only the stream with the name %q, add --yes.\n%s", name, advice)
	}
	return fmt.Errorf("nothing was deleted: a star is no wildcard here. No events were found under exactly %q, but %s.\n%s", name, found, advice)
}

// suggestPrefix says so if a name under which nothing was found is a prefix or a pattern of other streams.
func (e *eraser) suggestPrefix(ctx context.Context, name string) {
	prefix := strings.TrimSuffix(name, "*")
	if prefix == "" {
		return
	}
	if other, _ := e.otherStream(ctx, prefix, name); other != "" {
		fmt.Fprintf(e.cmd.ErrOrStderr(), "Streams such as %q are not erased. To erase them all: dunlin stream erase --prefix %s\n", other, text.ShellWord(prefix))
	}
}

// otherStream finds a stream with a prefix that is not name; empty: there is none.
func (e *eraser) otherStream(ctx context.Context, prefix, name string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, cli.LookTimeout)
	defer cancel()
	for s, err := range e.client.Streams(ctx, client.ListOptions{Prefix: prefix, Limit: 2}) {
		if s.Name != name || err != nil {
			return s.Name, err
		}
	}
	if prefix == "" {
		return "", nil
	}
	// Streams may be hidden, or kept for undo. Only all members together know those, and the
	// deletion of one name does not wait for all.
	stored, _ := e.client.PlanErasure(ctx, prefix)
	for _, other := range stored.Streams {
		if other != name {
			return other, nil
		}
	}
	return "", nil
}

// await is awaitErasure for a wait that --at can resume.
func (e *eraser) await(ctx context.Context, ask func() ([]client.Waiting, error)) error {
	err := awaitErasure(ctx, e.cmd, ask)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("interrupted (%w): the erasure is not confirmed. \"dunlin erasure list\" shows how far it is", ctx.Err())
	}
	return err
}

// awaitErasure asks until no node has anything any more, and says what it waits for.
// That no node answers is something to wait for too.
func awaitErasure(ctx context.Context, cmd *cobra.Command, ask func() ([]client.Waiting, error)) error {
	progress := waitReport{seen: map[string]bool{}}
	for {
		waiting, err := ask()
		var lines []string
		for _, w := range waiting {
			if w.Missed != "" {
				return fmt.Errorf("the erasure is incomplete: node %s %s. Run the command again, without --at", w.Node, w.Why)
			}
			lines = append(lines, fmt.Sprintf("waiting: node %s %s\n", text.Short(w.Node), w.Why))
		}
		var refused *client.Problem
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.As(err, &refused) && refused.Status < http.StatusInternalServerError:
			return err
		case err != nil:
			lines = []string{fmt.Sprintf("waiting: %v\n", err)}
		case len(waiting) == 0:
			return nil
		}
		fmt.Fprint(cmd.ErrOrStderr(), progress.update(lines, time.Now()))
		if err := conc.Sleep(ctx, eraseEvery); err != nil {
			return err
		}
	}
}

// waitReport decides when to print the reasons for which an erasure waits. Some reasons come and go
// with each round of anti-entropy, so printing every change would fill the terminal.
type waitReport struct {
	seen      map[string]bool // every line printed so far
	printed   string          // the last report
	printedAt time.Time
}

// update returns the text to print, if any. A new reason is printed at once, and any other change
// no sooner than eraseReportEvery after the last report.
func (r *waitReport) update(lines []string, now time.Time) string {
	due := now.Sub(r.printedAt) >= eraseReportEvery
	for _, line := range lines {
		due = due || !r.seen[line]
		r.seen[line] = true
	}
	report := strings.Join(lines, "")
	if !due || report == r.printed {
		return ""
	}
	r.printed, r.printedAt = report, now
	return report
}

func (e *eraser) print(result any, line string) error {
	return e.output.Print(e.cmd, result, func(out io.Writer) error {
		_, err := fmt.Fprintln(out, line)
		return err
	})
}
