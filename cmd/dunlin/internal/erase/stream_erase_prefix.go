package erase

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/erase/eventerase"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// erasedPrefix is the result for a prefix. A resumed wait has no streams, and a dry run no timestamp.
type erasedPrefix struct {
	Prefix  string   `json:"prefix"`
	Streams []string `json:"streams,omitzero"`
	At      int64    `json:"at,omitempty"`
	Erased  bool     `json:"erased"`
}

func (e *eraser) erasePrefix(ctx context.Context) error {
	if e.at != 0 {
		return e.resumePrefix(ctx)
	}
	plan, err := e.plan(ctx)
	if err != nil {
		return err
	}
	if plan, err = e.approve(ctx, plan); err != nil {
		return err
	}
	if err := e.client.ErasePrefix(ctx, plan, e.level); err != nil {
		return fmt.Errorf("some streams may not be deleted, so repeat the command: %w", err)
	}
	deleted, gone := "Deleted "+describeStreams(plan), "Erased "+describeStreams(plan)+": the events are gone from all disks"
	if len(plan.Streams) == 0 {
		deleted = fmt.Sprintf("No stream has the prefix %q, so nothing was deleted", e.prefix)
		gone = fmt.Sprintf("No stream had the prefix %q. No hidden copies remain on any disk", e.prefix)
	}
	result := erasedPrefix{Prefix: e.prefix, Streams: plan.Streams, At: plan.At}
	if !e.wait {
		if err := e.requireRecord(ctx, plan.At); err != nil {
			return err
		}
		if len(plan.Streams) == 0 {
			return e.print(result, deleted+". "+nothingSeen("prefix", plan.At))
		}
		return e.print(result, deleted+". "+eventerase.GoesOn(plan.At))
	}
	return e.awaitPrefix(ctx, result, deleted, gone)
}

// resumePrefix waits for an earlier deletion. Its streams may be gone, so nothing shows whether the
// prefix is misspelt. A star cannot be refused either: the names may have had one.
func (e *eraser) resumePrefix(ctx context.Context) error {
	subject := fmt.Sprintf("exactly the prefix %q", e.prefix)
	if strings.HasSuffix(e.prefix, "*") {
		subject += " (the star is no wildcard, and other names are not checked)"
	}
	gone := fmt.Sprintf("Any events under %s up to the deletion are gone from all disks", subject)
	return e.awaitPrefix(ctx, erasedPrefix{Prefix: e.prefix, At: e.at}, "Checking "+subject, gone)
}

// plan finds the streams.
func (e *eraser) plan(ctx context.Context) (client.PrefixErasure, error) {
	plan, err := e.client.PlanErasure(ctx, e.prefix)
	switch {
	case cli.HasStatus(err, http.StatusForbidden):
		return plan, fmt.Errorf("nothing was deleted, and --prefix needs both --write and --read on the prefix: %w", err)
	case err != nil:
		return plan, fmt.Errorf("nothing was deleted: %w", err)
	case !strings.HasSuffix(e.prefix, "*"):
		return plan, nil
	}
	// The star is meant literally only if it leads to events. The plan may have no more than the
	// tombstone of an earlier mistake.
	for _, err := range e.client.Streams(ctx, client.ListOptions{Prefix: e.prefix, Limit: 1, Level: "quorum"}) {
		return plan, err
	}
	return plan, e.refuseStar(ctx, e.prefix)
}

// approve shows the streams, and returns the plan to carry out if the command may go on.
func (e *eraser) approve(ctx context.Context, shown client.PrefixErasure) (client.PrefixErasure, error) {
	loud := e.cmd.ErrOrStderr()
	listNames := func(out io.Writer) error { return printNames(out, shown.Streams) }
	plan := shown
	d := consent.Deletion{
		Target:   e.nodes.Target(ctx, e.client),
		Loss:     listNames,
		Question: fmt.Sprintf("Erase %s, and any that are added meanwhile? This cannot be undone.", describeStreams(shown)),
		NeedsYes: cli.Usage(fmt.Errorf("found %s, and deleted nothing: a script needs --yes", describeStreams(shown))),
		Report: func() error {
			fmt.Fprintf(loud, "Found %s. Nothing was deleted.\n", describeStreams(shown))
			return e.output.Print(e.cmd, erasedPrefix{Prefix: e.prefix, Streams: shown.Streams}, listNames)
		},
		// The user expects the erasure to cover all up to the answer.
		Recheck: func() (err error) {
			if plan, err = e.plan(ctx); err != nil {
				return err
			}
			return printNames(loud, slices.DeleteFunc(slices.Clone(plan.Streams), func(name string) bool {
				_, known := slices.BinarySearch(shown.Streams, name)
				return known
			}))
		},
	}
	if len(shown.Streams) == 0 && e.consent.Asks(e.cmd) {
		d.Question = ""
	}
	err := e.consent.Approve(e.cmd, d)
	return plan, err
}

func (e *eraser) awaitPrefix(ctx context.Context, result erasedPrefix, begun, gone string) error {
	fmt.Fprintf(e.cmd.ErrOrStderr(), "%s. To resume waiting later: --wait --at %d\n", begun, result.At)
	began := time.Now()
	err := e.await(ctx, func() ([]client.Waiting, error) { return e.client.PrefixErased(ctx, e.prefix, result.At) })
	if err == nil {
		err = e.requireRecord(ctx, result.At)
	}
	if err != nil {
		return err
	}
	result.Erased = true
	return e.print(result, fmt.Sprintf("%s, after %s", gone, time.Since(began).Round(time.Second)))
}

func describeStreams(plan client.PrefixErasure) string {
	return fmt.Sprintf("%s with the prefix %q", text.Count(len(plan.Streams), "stream", "streams"), plan.Prefix)
}

func printNames(to io.Writer, names []string) error {
	out := bufio.NewWriter(to)
	for _, name := range names {
		fmt.Fprintln(out, text.Plain(name))
	}
	return out.Flush()
}
