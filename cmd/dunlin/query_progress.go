package main

import (
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// queryProgress shows a node's reports on a long query: on one line of a terminal, and otherwise
// as a line now and then. The results are written through it, so that they replace that line.
//
// Reports arrive on a goroutine of the HTTP client, while the command waits for the response.
type queryProgress struct {
	out      io.Writer
	loud     io.Writer
	terminal bool // standard error is a terminal
	started  time.Time

	drawn    atomic.Bool  // the terminal shows a report
	midLine  atomic.Bool  // the terminal shows half a result, which a report would erase
	lastLine atomic.Int64 // when a report was last printed, as the time since started
}

func newQueryProgress(cmd *cobra.Command) *queryProgress {
	return &queryProgress{out: cmd.OutOrStdout(), loud: cmd.ErrOrStderr(), terminal: interactive(), started: time.Now()}
}

func (p *queryProgress) report(now client.QueryProgress) {
	elapsed := time.Since(p.started)
	// Short enough for a narrow terminal, because a line that wraps cannot be redrawn.
	line := fmt.Sprintf("%d%%, %s examined, %s", int(now.Done*100), text.Count(int(now.Examined), "event", "events"), text.Seconds(elapsed.Seconds()))
	switch {
	case p.terminal && !p.midLine.Load():
		fmt.Fprint(os.Stderr, clearLine, line) // p.loud would escape clearLine
		p.drawn.Store(true)
	case !p.terminal && elapsed-time.Duration(p.lastLine.Load()) >= lineInterval:
		fmt.Fprintln(p.loud, line)
		p.lastLine.Store(int64(elapsed))
	}
}

// Write writes results to standard output.
func (p *queryProgress) Write(results []byte) (int, error) {
	p.clear()
	if len(results) > 0 {
		p.midLine.Store(results[len(results)-1] != '\n' && outIsTerminal())
	}
	return p.out.Write(results)
}

func (p *queryProgress) clear() {
	if p.drawn.Swap(false) {
		fmt.Fprint(os.Stderr, clearLine)
	}
}
