package eventread

import (
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// Progress shows a node's reports on a long query: on one line of a terminal, and otherwise
// as a line now and then. The results are written through it, so that they replace that line.
//
// Reports arrive on a goroutine of the HTTP client, while the command waits for the response.
type Progress struct {
	out      io.Writer
	loud     io.Writer
	Terminal bool // standard error is a terminal
	started  time.Time

	drawn    atomic.Bool  // the terminal shows a report
	midLine  atomic.Bool  // the terminal shows half a result, which a report would erase
	lastLine atomic.Int64 // when a report was last printed, as the time since started
}

// NewProgress starts the clock of a query that a command runs.
func NewProgress(cmd *cobra.Command) *Progress {
	return &Progress{out: cmd.OutOrStdout(), loud: cmd.ErrOrStderr(), Terminal: cli.Interactive(), started: time.Now()}
}

// Report shows how far the query is.
func (p *Progress) Report(now client.QueryProgress) {
	elapsed := time.Since(p.started)
	// Short enough for a narrow terminal, because a line that wraps cannot be redrawn.
	line := fmt.Sprintf("%d%%, %s examined, %s", int(now.Done*100), text.Count(int(now.Examined), "event", "events"), text.Seconds(elapsed.Seconds()))
	switch {
	case p.Terminal && !p.midLine.Load():
		fmt.Fprint(os.Stderr, cli.ClearLine, line) // p.loud would escape cli.ClearLine
		p.drawn.Store(true)
	case !p.Terminal && elapsed-time.Duration(p.lastLine.Load()) >= cli.LineInterval:
		fmt.Fprintln(p.loud, line)
		p.lastLine.Store(int64(elapsed))
	}
}

// Write writes results to standard output.
func (p *Progress) Write(results []byte) (int, error) {
	p.Clear()
	if len(results) > 0 {
		p.midLine.Store(results[len(results)-1] != '\n' && cli.OutIsTerminal())
	}
	return p.out.Write(results)
}

// Clear removes a report from the terminal.
func (p *Progress) Clear() {
	if p.drawn.Swap(false) {
		fmt.Fprint(os.Stderr, cli.ClearLine)
	}
}
