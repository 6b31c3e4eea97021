package main

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// cutoffProbeTimeout is the longest that a busy or damaged cluster delays a read for the sake of its warning.
const cutoffProbeTimeout = 3 * time.Second

// cutoffWarning is a node's warning that a command asks for times that retention has deleted. A
// command prints it once, however many pages and streams repeat it. It is safe for concurrent use.
type cutoffWarning struct {
	mu      sync.Mutex // guards the fields
	warning string     // the first that has come
	printed bool
}

// watch returns the context for the command's reads.
func (w *cutoffWarning) watch(ctx context.Context) context.Context {
	return client.WithCutoffHandler(ctx, func(cutoff client.Cutoff) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.warning == "" {
			w.warning = cutoff.Warning
		}
	})
}

func (w *cutoffWarning) print(loud io.Writer) {
	if warning := w.take(); warning != "" {
		fmt.Fprintln(loud, "Warning:", text.Plain(warning))
	}
}

func (w *cutoffWarning) take() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.printed {
		return ""
	}
	w.printed = w.warning != ""
	return w.warning
}

// askForPrefixCutoff gets the warning for a command that lists a prefix and reads each stream. Those
// reads would miss the streams of which nothing is left. The query covers only one instant.
// It is optional, so an error is ignored.
func askForPrefixCutoff(ctx context.Context, c *client.Client, prefix string, o client.ReadOptions) {
	ranges, ok := queryRanges(client.ReadOptions{From: o.From, To: o.To, After: o.After})
	hasStart := o.From != "" || o.After != ""
	if !ok || (!hasStart && o.To == "") || !utf8.ValidString(prefix) {
		return
	}
	instant := ranges[0].from
	if !hasStart { // such a read needs a warning only if it ends before a cutoff
		instant = ranges[0].to.Add(-time.Nanosecond)
	}
	ctx, cancel := context.WithTimeout(ctx, cutoffProbeTimeout)
	defer cancel()
	probe := client.QueryOptions{From: instant, To: instant.Add(time.Nanosecond), Limit: 1, Level: "one"}
	for range c.Query(ctx, eventFilter{}.logql(prefixMatcher(prefix)), probe) {
		return
	}
}
