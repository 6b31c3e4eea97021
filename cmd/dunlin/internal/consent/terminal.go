package consent

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// OnTerminal reports whether a person can answer a question of the command. Input that is no file
// may say so itself.
func OnTerminal(cmd *cobra.Command) bool {
	switch in := cmd.InOrStdin().(type) {
	case *os.File:
		return term.IsTerminal(int(in.Fd()))
	case interface{ IsTerminal() bool }:
		return in.IsTerminal()
	}
	return false
}

// screenOf returns where the preview and the question go. That is standard error, but a person who has
// redirected it must still learn why the command waits. A file gets a copy beside the terminal. A pipe
// usually leads to tee and so to the terminal, where a copy would double every line. But a pipe may
// also buffer, so the terminal gets a summary.
func screenOf(cmd *cobra.Command, d *Deletion) io.Writer {
	loud := cmd.ErrOrStderr()
	terminal, isFile := cmd.InOrStdin().(*os.File)
	if !isFile || term.IsTerminal(int(os.Stderr.Fd())) {
		return loud
	}
	if info, err := os.Stderr.Stat(); err == nil && info.Mode()&(os.ModeNamedPipe|os.ModeSocket) != 0 {
		fmt.Fprintf(text.NewTerminal(terminal), "%s\n%s\nThe preview goes to standard error. If your pipe hides it, answer n.\n", d.Target, d.Question)
		return loud
	}
	return io.MultiWriter(loud, bestEffort{text.NewTerminal(terminal)})
}

// bestEffort hides the errors of a terminal that was opened only for reading.
type bestEffort struct{ out io.Writer }

func (b bestEffort) Write(p []byte) (int, error) {
	_, _ = b.out.Write(p)
	return len(p), nil
}

// readYes reads one answer. Anything but y or yes is no, and so is Ctrl-C.
func readYes(cmd *cobra.Command) bool {
	answers := make(chan string, 1)
	go func() { // a read cannot be interrupted: after Ctrl-C this ends with the process
		line, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case answer := <-answers:
		return answer == "y" || answer == "yes"
	case <-cmd.Context().Done():
		return false
	}
}
