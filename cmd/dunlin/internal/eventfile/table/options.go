// Package table turns the rows of CSV and TSV into events in JSON.
//
// A table that has one reading needs no option: the package finds its delimiter, its header, its column of
// times, its quoting, and the type of each column. Whatever has two readings becomes a doubt, which names
// the flag that decides. The reader then goes on with one of the readings, so that it finds all doubts of a
// table. Its caller must store no row from the first doubt on.
//
// A file is surveyed first, so its doubts are known before any row is stored. A pipe is judged by its rows so far.
package table

import "github.com/dunlindb/dunlin/internal/input/timeparse"

// Quotes says what a quote at the beginning of a cell means.
type Quotes string

// The meanings of quotes.
const (
	UnknownQuotes Quotes = ""
	TextQuotes    Quotes = "text" // as databases write TSV: a line is a row, and a quote is text
	CSVQuotes     Quotes = "csv"  // as spreadsheets write: quotes enclose a cell, and "" is a quote in it
)

// Options say how a table is written.
type Options struct {
	Delimiter      rune // 0: it is found
	UsualDelimiter rune // that of the format, which is tried first
	SkipLines      *int // above the header; nil: it is found
	Quotes         Quotes
	Decimal        Decimal

	// The names of the columns that fill those parts of an event, in any letter case. Empty means
	// the part's own name. Time may name several columns, such as "date,time".
	Time, Type, Stream string
	NoTime             bool   // the rows have no time
	HasStreams         bool   // each row names its stream
	Key                string // a column that must exist; may be empty

	Times timeparse.Parser // without a Sequence
	// IsGarbled reports whether text has bytes that are invalid in its encoding.
	IsGarbled func(text []byte) bool
	RowBytes  int // limits a row, which an open quote would extend to the end of the input
}
