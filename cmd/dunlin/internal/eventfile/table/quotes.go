package table

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"
)

// TSV has two dialects. A database writes no quotes of its own, so a cell may begin with one. A spreadsheet
// quotes as in CSV. They differ only at a cell that begins with a quote. Read in the wrong dialect, such a cell
// loses its quotes, or swallows the rows up to the next quote.

const quotesAdvice = `give --quotes text if a quote is text, as databases write TSV, or --quotes csv if quotes enclose cells, as spreadsheets write`

func newCSV(in io.Reader, delimiter rune) *csv.Reader {
	r := csv.NewReader(in)
	r.Comma = delimiter
	r.FieldsPerRecord = -1
	return r
}

// splitRow returns the cells of the row that begins with a line.
func (r *Reader) splitRow(line string) ([]string, error) {
	unquoted := r.header.split(line)
	if !strings.Contains(line, `"`) {
		return unquoted, nil
	}
	if !slices.ContainsFunc(unquoted, r.header.beginsWithQuote) {
		r.noteBareQuote()
		return unquoted, nil
	}
	if r.quotes == UnknownQuotes {
		r.quotes = r.chooseQuotes(line, unquoted)
	}
	if r.quotes == TextQuotes {
		return unquoted, nil
	}
	if r.evidence.firstQuote == 0 {
		r.evidence.firstQuote = r.in.first
	}
	cells, err := r.quotedRow()
	if err == nil && r.o.Quotes == UnknownQuotes && r.hasSwallowedRows() {
		r.doubts.add(aboutQuotes, "a quote on line %d makes one row of the lines up to %d, which are rows by themselves too: %s", r.in.first, r.in.lines, quotesAdvice)
	}
	return cells, err
}

// noteBareQuote notes a quote inside a cell that does not begin with one. No spreadsheet writes that.
func (r *Reader) noteBareQuote() {
	switch {
	case r.header.delimiter != '\t':
	case r.quotes == UnknownQuotes:
		r.quotes = TextQuotes
	case r.quotes == CSVQuotes:
		r.countFault()
	}
}

// chooseQuotes decides the dialect of a pipe, at its first cell that begins with a quote. It must not wait for later lines.
func (r *Reader) chooseQuotes(line string, unquoted []string) Quotes {
	if r.header.delimiter != '\t' || !r.header.isWhole(unquoted, r.o) {
		return CSVQuotes
	}
	if isCSV(line, '\t') || endsInQuotes(line, '\t') {
		r.doubtQuotes(r.in.first)
	}
	return TextQuotes
}

func isCSV(text string, delimiter rune) bool {
	_, err := newCSV(strings.NewReader(text), delimiter).Read()
	return err == nil
}

// endsInQuotes reports whether a text would be a row of CSV if a later line closed its last cell.
func endsInQuotes(text string, delimiter rune) bool { return isCSV(text+"\n\"", delimiter) }

func (r *Reader) doubtQuotes(line int) {
	r.doubts.add(aboutQuotes, "line %d has a cell that begins with a quote, which has two readings: %s", line, quotesAdvice)
}

// quotedRow reads the row at hand as CSV, with as many more lines as its quotes enclose.
func (r *Reader) quotedRow() ([]string, error) {
	cells, err := r.csv.Read()
	if errors.Is(err, csv.ErrBareQuote) {
		r.noteBareQuote()
		// For the whole input, LazyQuotes would let an open quote swallow rows.
		lazy := newCSV(bytes.NewReader(r.in.row), r.header.delimiter)
		lazy.LazyQuotes = true
		lazy.TrimLeadingSpace = r.csv.TrimLeadingSpace
		if cells, err = lazy.Read(); err == nil && strings.Contains(cells[len(cells)-1], "\n") {
			err = &csv.ParseError{Err: csv.ErrQuote}
		}
	}
	if _, ok := errors.AsType[*csv.ParseError](err); ok {
		return nil, r.refuseRow("has a cell that begins with a quote, and does not end with one by line %d, up to which nothing is stored: "+
			`close the quote, and write a quote inside the cell as "". If quotes are text in this table, give --quotes text`, r.in.lines)
	}
	return cells, err
}

// hasSwallowedRows reports whether the lines of the row at hand look like rows by themselves. Commas are
// common in text, and tabs are not, so CSV needs more evidence than the number of cells in one line.
func (r *Reader) hasSwallowedRows() bool {
	h := r.header
	lines := splitLines(string(r.in.written()), h.delimiter)
	if len(lines) == 1 {
		return false
	}
	if !h.isWhole(lines[0], r.o) {
		// The last line of any cell ends as a row does. So a later line counts only if the row's time came before.
		hasTime := h.time != nil && slices.Max(h.time) < len(lines[0]) && isTime(h.timeOf(lines[0], r.o.Decimal), r.o)
		return hasTime && slices.ContainsFunc(lines[1:], func(cells []string) bool { return h.isWhole(cells, r.o) })
	}
	fitting, timed := 0, 0
	for _, cells := range lines[1:] {
		if _, fits := h.fit(cells); fits {
			fitting++
		}
		if h.time != nil && h.isWhole(cells, r.o) {
			timed++
		}
	}
	return timed > 0 || (h.delimiter == '\t' && fitting > 0) || (h.time == nil && fitting == len(lines)-1)
}
