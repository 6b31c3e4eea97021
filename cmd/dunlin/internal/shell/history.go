package shell

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
)

const historyLines = 1000

// history is the lines that were typed, the oldest first. It is a term.History.
type history struct {
	file  string // empty: none
	lines []string
}

// Add takes nothing: a line does not tell whether it is part of a statement with a password.
func (h *history) Add(string)      {}
func (h *history) Len() int        { return len(h.lines) }
func (h *history) At(i int) string { return h.lines[len(h.lines)-1-i] }

// load reads the file, and shortens it if it has grown too long.
func (h *history) load() error {
	all, err := os.ReadFile(h.file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if h.lines = linesOf(string(all)); len(h.lines) <= historyLines {
		return err
	}
	h.lines = h.lines[len(h.lines)-historyLines:]
	return h.write(h.lines, os.O_TRUNC)
}

// keep takes all lines of whole statements.
func (h *history) keep(typed string) error {
	if parse.HasPassword(typed) {
		return nil
	}
	lines := linesOf(typed)
	h.lines = append(h.lines, lines...)
	return h.write(lines, os.O_APPEND)
}

func (h *history) write(lines []string, how int) error {
	if h.file == "" || len(lines) == 0 {
		return nil
	}
	f, err := os.OpenFile(h.file, os.O_WRONLY|os.O_CREATE|how, 0o600)
	if err != nil {
		h.file = "" // one complaint will do
		return err
	}
	_, err = f.WriteString(strings.Join(lines, "\n") + "\n")
	return errors.Join(err, f.Close())
}

func linesOf(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}
