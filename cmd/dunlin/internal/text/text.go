// Package text formats command-line output: sizes, times, ids and tables.
//
// What a command prints is read by people and, in tests, held against golden
// strings: so the same thing is written in the same way everywhere, and nothing
// here looks at a terminal, a locale or the time of day. Functions are pure, apart
// from Table, which writes to the writer it is given. There are no goroutines.
package text

import (
	"bufio"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/internal/input/units"
)

// Bytes writes a size with a binary unit.
func Bytes(n uint64) string { return units.Bytes(n) }

// Seconds writes a length of time in whole seconds.
func Seconds(seconds float64) string {
	return time.Duration(seconds * float64(time.Second)).Round(time.Second).String()
}

// Time writes a moment; nil is none.
func Time(t *time.Time) string {
	if t == nil {
		return "-"
	}
	return t.UTC().Format("2006-01-02 15:04:05Z")
}

// Short is the beginning of an id, which is enough to tell members apart.
func Short(id string) string { return units.ShortID(id) }

// Count writes a number with its noun, in the singular if it is one.
func Count(n int, one, many string) string { return units.Count(n, one, many) }

// widestColumn limits the padding of a table. A wider cell shifts only the rest of its own row.
const widestColumn = 120

// Table aligns rows of cells under a header. What is in a cell is shown Plain.
func Table(out io.Writer, header []string, rows [][]string) error {
	lines := [][]string{header}
	for _, row := range rows {
		plain := make([]string, len(row))
		for i, cell := range row {
			plain[i] = Plain(cell)
		}
		lines = append(lines, plain)
	}
	const gap = 2
	widths := columnWidths(lines)
	w := bufio.NewWriter(out) // it keeps the first error for Flush
	for _, line := range lines {
		for i, cell := range line {
			w.WriteString(cell)
			if i < len(line)-1 {
				w.WriteString(strings.Repeat(" ", max(widths[i]-utf8.RuneCountInString(cell), 0)+gap))
			}
		}
		w.WriteByte('\n')
	}
	return w.Flush()
}

// columnWidths leaves out the last cell of each line, which is not padded.
func columnWidths(lines [][]string) map[int]int {
	widths := map[int]int{}
	for _, line := range lines {
		for i := range len(line) - 1 {
			if width := utf8.RuneCountInString(line[i]); width <= widestColumn {
				widths[i] = max(widths[i], width)
			}
		}
	}
	return widths
}
