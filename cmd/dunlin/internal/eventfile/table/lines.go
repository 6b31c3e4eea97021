package table

import (
	"bytes"
	"fmt"

	"github.com/dunlindb/dunlin/internal/input/textfile"
)

// Lines returns the next line of a text, without its line end.
type Lines func() ([]byte, error)

// lineReader gives encoding/csv one line at a time, and keeps the lines of the row at hand.
type lineReader struct {
	next     Lines
	rowBytes int

	ahead [][]byte // lines that peek has read, and take has not
	err   error    // of next; it follows ahead

	lines  int // taken so far
	first  int // the line on which row begins
	row    []byte
	unread []byte // the end of row
}

// peek returns a line that has not been taken, from 0. It waits for that line, and for no later one.
func (l *lineReader) peek(i int) (line string, ok bool) {
	for len(l.ahead) <= i && l.err == nil {
		var text []byte
		if text, l.err = l.next(); l.err == nil {
			l.ahead = append(l.ahead, bytes.Clone(text))
		}
	}
	if i >= len(l.ahead) {
		return "", false
	}
	return string(bytes.TrimSuffix(withoutMark(l.ahead[i]), []byte("\r"))), true
}

// withoutMark removes the byte order mark of a file that was appended.
func withoutMark(line []byte) []byte { return bytes.TrimPrefix(line, []byte(textfile.BOM)) }

func (l *lineReader) pop() (line []byte, err error) {
	switch {
	case len(l.ahead) > 0:
		line, l.ahead = l.ahead[0], l.ahead[1:]
	case l.err == nil:
		line, l.err = l.next()
		err = l.err
	default:
		err = l.err
	}
	if err == nil {
		l.lines++
	}
	return line, err
}

// skipThrough drops the lines up to a number.
func (l *lineReader) skipThrough(line int) (err error) {
	for l.lines < line && err == nil {
		_, err = l.pop()
	}
	return err
}

// begin takes the first line of the next row, and returns it. An empty line begins none.
func (l *lineReader) begin() (string, error) {
	l.row = l.row[:0]
	for len(l.row) == 0 {
		if err := l.take(); err != nil {
			return "", err
		}
	}
	return string(bytes.TrimSuffix(l.written(), []byte("\r"))), nil
}

// written is the lines of the row as they stand, without the last line end.
func (l *lineReader) written() []byte { return bytes.TrimSuffix(l.row, []byte("\n")) }

func (l *lineReader) Read(p []byte) (int, error) {
	for len(l.unread) == 0 {
		if err := l.take(); err != nil {
			return 0, err
		}
	}
	n := copy(p, l.unread)
	l.unread = l.unread[n:]
	return n, nil
}

// take adds the next line to the row.
func (l *lineReader) take() error {
	line, err := l.pop()
	if err != nil {
		return err
	}
	from := len(l.row)
	if from == 0 {
		l.first = l.lines
		line = withoutMark(line)
	}
	if from+len(line) > l.rowBytes {
		return fmt.Errorf("the row of line %d is above the maximum event size, or has a quote that is never closed", l.first)
	}
	if from+len(line) > 0 {
		l.row = append(append(l.row, line...), '\n')
	}
	l.unread = l.row[from:]
	return nil
}
