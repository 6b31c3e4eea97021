package table

import (
	"encoding/csv"
	"fmt"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

// Row is a row of a table. Its slices are valid until the next one.
type Row struct {
	Line    int    // where it begins, from 1
	Event   []byte // in JSON, with the invalid bytes of the input
	Written []byte // its lines as they stand, without the last line end
	// Remarks are notes and warnings for the user. Each comes with only one row.
	Remarks []string
}

// Reader reads rows, each as soon as its last line has come.
type Reader struct {
	o   Options
	in  lineReader
	csv *csv.Reader

	reading
	doubts   doubts
	evidence evidence
	event    []byte

	rows int // examined so far

	hadRemarks, hadFormatted bool
	mixed                    []int // the columns that have had the warning of mixedColumns
}

// reading is how a table is read, as far as that is known.
type reading struct {
	header  *header // nil until it has been found
	quotes  Quotes
	columns columns
}

// NewReader returns a reader that knows nothing of its table yet.
func NewReader(lines Lines, o Options) *Reader {
	r := &Reader{o: o, in: lineReader{next: lines, rowBytes: o.RowBytes}, reading: reading{quotes: o.Quotes}}
	r.csv = newCSV(&r.in, o.UsualDelimiter)
	return r
}

// Key returns Options.Key as the header spells it. A row must have been read.
func (r *Reader) Key() string { return r.header.key }

// Doubts returns the doubts so far. Each is a sentence that ends with what the user can do.
func (r *Reader) Doubts() []string { return r.doubts.messages }

// Next returns the next row that is not empty. After a *client.BadLine it goes on. Any other error
// is a *HeaderError, a row above the limit, a second header, or that of the lines.
func (r *Reader) Next() (Row, error) {
	cells, err := r.examineRow()
	if err != nil {
		return Row{}, err
	}
	r.settleColumns()
	r.event = r.header.appendEvent(r.event[:0], cells, r.columns, r.o.Decimal)
	return Row{Line: r.in.first, Event: r.event, Written: r.in.written(), Remarks: r.remarksOn(cells)}, nil
}

// examineRow returns a cell for each column, and learns from them.
func (r *Reader) examineRow() ([]string, error) {
	if err := r.passHeader(); err != nil {
		return nil, err
	}
	cells, err := r.cells()
	for err == nil && r.header.equals(cells) { // as where files were joined
		cells, err = r.cells()
	}
	if err != nil {
		return nil, err
	}
	if r.header.isOtherHeader(cells) {
		return nil, fmt.Errorf("line %d is a header with other columns than the first one: load the table that begins there as a file of its own", r.in.first)
	}
	r.checkEncoding(r.in.row, r.in.first)
	if r.rows++; r.rows == 1 {
		r.header.noteFirstRow(cells)
	}
	row, fits := r.header.fit(cells)
	if !fits && len(cells) == len(r.header.names) {
		r.doubts.add(aboutWidth, "line %d has %d cells, as the header has, but the first row has %d. One of them has a cell that contains %q: put quotes around that cell",
			r.in.first, len(cells), r.header.width, r.header.delimiter)
	}
	if !fits {
		return nil, r.refuseRow("has %d cells, but the header has %d: give each row a cell for each column, "+
			"and put quotes around a cell that contains %q", len(cells), len(r.header.names), r.header.delimiter)
	}
	hasTime, err := r.checkTime(row)
	if err != nil {
		return nil, err
	}
	if hasTime { // a row of units or of sums is refused for its time, and must not change the type of a column
		r.columns.add(row, r.in.first)
	}
	return row, nil
}

// passHeader finds the header unless a survey has done so, and moves to the line after it.
func (r *Reader) passHeader() (err error) {
	if r.header == nil {
		if err = r.findHeader(); err != nil {
			return err
		}
	}
	if r.in.lines >= r.header.lastLine {
		return nil
	}
	r.csv.Comma = r.header.delimiter
	r.csv.TrimLeadingSpace = r.header.isPadded && canBePadded(r.header.delimiter)
	return r.in.skipThrough(r.header.lastLine)
}

func (r *Reader) checkEncoding(text []byte, line int) {
	if r.o.IsGarbled(text) {
		r.doubts.add(aboutEncoding, "line %d has bytes that are invalid in the table's encoding: correct that line, or name the right encoding, such as --encoding windows-1252. "+
			`If the table is UTF-8, --encoding utf-8 stores such bytes as text, such as \xFC`, line)
	}
}

// refuseRow returns the error of the row at hand.
func (r *Reader) refuseRow(format string, args ...any) error {
	r.countFault()
	return &client.BadLine{Line: r.in.first, Reason: fmt.Sprintf(format, args...)}
}

// cells returns the next row that has any text.
func (r *Reader) cells() ([]string, error) {
	for {
		line, err := r.in.begin()
		if err != nil {
			return nil, err
		}
		cells, err := r.splitRow(line)
		if err != nil || slices.ContainsFunc(cells, hasText) {
			return cells, err
		}
	}
}

func hasText(cell string) bool { return strings.TrimSpace(cell) != "" }
