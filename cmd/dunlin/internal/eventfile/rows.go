package eventfile

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventfile/table"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
)

// This file connects a source to the reader of CSV and TSV.

// IsTable reports whether a format is CSV or TSV.
func IsTable(format string) bool { return format == CSV || format == TSV }

func (s *Source) tableOptions() table.Options {
	o := s.o.Table
	o.UsualDelimiter = ','
	if s.o.Format == TSV {
		o.UsualDelimiter = '\t'
	}
	if s.o.Format == CSV && o.Delimiter == '\t' && o.Quotes == table.UnknownQuotes {
		o.Quotes = table.CSVQuotes
	}
	if s.o.Key != "line" {
		o.Key = s.o.Key
	}
	o.HasStreams = s.o.Stream == ""
	o.Times = s.o.Times
	o.Times.Sequence, o.Times.RecentNumbers = nil, true
	o.IsGarbled = s.isGarbled
	o.RowBytes = recordMax
	return o
}

// isGarbled finds no fault if the user has named UTF-8, which asks for every byte to be kept.
func (s *Source) isGarbled(text []byte) bool {
	return s.text.HasLost(text) || (s.o.Encoding != unicode.UTF8 && !utf8.Valid(text))
}

func (s *Source) tableLine() ([]byte, error) {
	record, err := s.record()
	if err == nil && record.Long {
		err = fmt.Errorf("line %d: %w", record.Line, tooLong(record))
	}
	return record.Text, err
}

// surveyTable reads a whole table, and returns its doubts.
func (s *Source) surveyTable(whole func() *io.SectionReader) (doubts []string, err error) {
	var pass *Source
	o := s.tableOptions()
	o.IsGarbled = func(text []byte) bool { return pass.isGarbled(text) }
	surveyed, err := table.Survey(func() table.Lines {
		pass = s.pass(whole())
		if s.mayGrow() { // half a line must not decide the type of a column
			pass.o.Ending = Growing
		}
		return pass.tableLine
	}, o)
	if err != nil {
		return nil, &UnreadableError{Reason: err.Error()}
	}
	s.table = surveyed.Reopen(s.tableLine, s.isGarbled)
	return surveyed.Doubts(), nil
}

// refuseDoubts returns the error for the rest of a table that may be read wrongly.
func (s *Source) refuseDoubts(doubts []string) error {
	reason := doubts[0]
	if len(doubts) > 1 {
		reason = "the table needs several flags:\n  - " + strings.Join(doubts, "\n  - ")
	}
	if s.opening.hasEvent {
		return errors.New(reason)
	}
	return &UnreadableError{Reason: reason}
}

// eventRecord returns the next record, with a row of a table as an event in JSON. written is the
// record as the input has it.
func (s *Source) eventRecord() (record loosejson.Record, written []byte, err error) {
	if s.table == nil {
		record, err = s.record()
		return record, record.Text, err
	}
	s.open() // its survey replaces s.table
	row, err := s.table.Next()
	if header, ok := errors.AsType[*table.HeaderError](err); ok {
		return record, nil, &UnreadableError{Reason: header.Reason}
	}
	if err != nil {
		return record, nil, err
	}
	s.line, s.onLine = row.Line, 0
	if len(row.Remarks) > 0 {
		s.addTableRemarks(row.Remarks)
	}
	if key := s.table.Key(); key != "" {
		s.o.Key = key
	}
	return loosejson.Record{Text: row.Event, Line: row.Line}, row.Written, nil
}

func (s *Source) addTableRemarks(more []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tableRemarks = append(s.tableRemarks, more...)
}

func (s *Source) remarksOfTable() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tableRemarks
}

// keyedRow is the last row of a stream, in a table whose rows are identified by a column.
type keyedRow struct {
	time time.Time
	key  string
}

// keyedStreamsMax bounds the memory for noteKeyedRow.
const keyedStreamsMax = 1 << 16

// noteKeyedRow finds the first row that has the time of the row before it. Their ids come from their keys,
// so that they stay the same when the table changes, and a read returns them in the order of those ids.
func (s *Source) noteKeyedRow(ev *event.Event) {
	if s.table == nil || s.Counts().FirstTied > 0 {
		return
	}
	if s.keyedRows == nil || len(s.keyedRows) >= keyedStreamsMax {
		s.keyedRows = map[string]keyedRow{}
	}
	last, ok := s.keyedRows[string(ev.Stream)]
	if ok && last.time.Equal(ev.Time) && last.key != string(ev.Key) {
		s.count(func(c *Counts) { c.FirstTied = s.line })
	}
	s.keyedRows[string(ev.Stream)] = keyedRow{time: ev.Time, key: string(ev.Key)}
}
