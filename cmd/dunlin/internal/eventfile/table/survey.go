package table

import (
	"errors"
	"io"
	"slices"

	"github.com/dunlindb/dunlin/client"
)

// evidence is what a pass over a table has found for or against its reading of quotes.
type evidence struct {
	faultyLines int // those of rows that are refused, or that their dialect does not allow
	firstQuote  int // the first line with a cell that was read as enclosed by quotes; 0: none
	// hasQuotedHeader settles the dialect, since no name of a column begins with a quote.
	hasQuotedHeader bool
}

func (r *Reader) countFault() { r.evidence.faultyLines += r.in.lines - r.in.first + 1 }

// Survey reads a whole table, once or twice, by the lines that open returns. The result has the table's doubts,
// and serves only for Reopen. The error is a *HeaderError. Any other is left to the reader that Reopen returns.
func Survey(open func() Lines, o Options) (*Reader, error) {
	if o.Quotes != UnknownQuotes {
		return surveyAs(o.Quotes, open(), o)
	}
	quoted, err := surveyAs(CSVQuotes, open(), o)
	if quoted.header == nil || quoted.header.delimiter != '\t' || quoted.evidence.firstQuote == 0 || quoted.evidence.hasQuotedHeader {
		return quoted, err
	}
	text, _ := surveyAs(TextQuotes, open(), o) // without a header, that dialect is the wrong one
	switch {
	case text.header == nil || text.evidence.faultyLines > quoted.evidence.faultyLines:
	case text.evidence.faultyLines < quoted.evidence.faultyLines:
		return text, nil
	default:
		quoted.doubtQuotes(quoted.evidence.firstQuote)
	}
	return quoted, nil
}

func surveyAs(quotes Quotes, lines Lines, o Options) (*Reader, error) {
	r := NewReader(lines, o)
	r.quotes = quotes
	var err error
	for goesOn := true; goesOn; {
		_, err = r.examineRow()
		_, isRefused := errors.AsType[*client.BadLine](err)
		goesOn = err == nil || isRefused
	}
	if _, ok := errors.AsType[*HeaderError](err); ok {
		return r, err
	}
	if err != io.EOF {
		r.countFault()
	}
	if r.header != nil {
		r.settleColumns()
	}
	return r, nil
}

// Reopen returns a reader of the same table from its beginning, which knows what r has learned.
// If the table has grown meanwhile, it judges the new rows as those of a pipe.
func (r *Reader) Reopen(lines Lines, isGarbled func([]byte) bool) *Reader {
	again := NewReader(lines, r.o)
	again.o.IsGarbled = isGarbled
	if r.header != nil {
		again.reading = r.reading
		again.columns = slices.Clone(r.columns)
	}
	return again
}
