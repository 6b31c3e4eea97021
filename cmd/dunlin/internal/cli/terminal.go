package cli

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/term"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// WarnOfRetry may run beside a progress display, so it writes its line in one piece, over any bar.
func WarnOfRetry(message string) {
	line := "Warning: " + text.Plain(message) + "\n"
	if Interactive() {
		line = ClearLine + line
	}
	fmt.Fprint(os.Stderr, line)
}

// Interactive reports whether standard error is a terminal, where progress may
// be drawn.
func Interactive() bool { return term.IsTerminal(int(os.Stderr.Fd())) }

// OutIsTerminal reports whether a person reads the output.
func OutIsTerminal() bool { return term.IsTerminal(int(os.Stdout.Fd())) }

// LineInterval is the pause between two lines of progress where no bar can be drawn.
const LineInterval = 10 * time.Second

// ClearLine erases the line of a terminal on which the cursor is.
const ClearLine = "\r\x1b[K"
