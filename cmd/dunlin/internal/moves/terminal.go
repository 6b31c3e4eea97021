package moves

import (
	"os"

	"golang.org/x/term"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
)

// ProgressShow draws progress on standard error: a bar on a terminal, else lines.
func ProgressShow() Show {
	if cli.Interactive() {
		return Bars(os.Stderr, terminalWidth)
	}
	return Lines(os.Stderr)
}

func terminalWidth() int {
	width, _, err := term.GetSize(int(os.Stderr.Fd()))
	if err != nil || width < 1 {
		return 80
	}
	return width
}
