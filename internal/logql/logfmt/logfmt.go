// Package logfmt reads lines such as: level=info msg="disk is full" retry
//
// A Scanner accepts any bytes, takes linear time and does not allocate.
package logfmt

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// Scanner yields the pairs of a line. White space and control characters separate the pairs.
type Scanner struct {
	// Key is the key of the current pair. It aliases the line.
	Key []byte
	// Malformed says that Next has skipped text that is no pair: =value, a"b=c, or a value
	// without its closing quote.
	Malformed bool

	line   []byte
	at     int
	value  []byte // with its escapes
	quoted bool
}

// NewScanner returns a scanner that stands before the first pair.
func NewScanner(line []byte) Scanner { return Scanner{line: line} }

// endsWord has the bytes that a key cannot contain. Of these, a value without quotes can contain only =.
var endsWord = func() (table [256]bool) {
	for b := range table {
		table[b] = b <= ' ' || b == '=' || b == '"'
	}
	return table
}()

func skipWord(line []byte, i int) int {
	for i < len(line) && !endsWord[line[i]] {
		i++
	}
	return i
}

// Next moves to the next pair, and reports whether there is one. A key without = has an empty value.
func (s *Scanner) Next() bool {
	line, i := s.line, s.at
	for {
		for i < len(line) && line[i] <= ' ' {
			i++
		}
		if i == len(line) {
			s.at = i
			return false
		}
		end, ok := s.readPair(i)
		if ok {
			s.at = end
			return true
		}
		s.Malformed = true
		for i = end; i < len(line) && line[i] > ' '; {
			i++
		}
	}
}

// readPair reads the pair that starts at from. It returns the index after the pair, or else the
// index of the fault.
func (s *Scanner) readPair(from int) (end int, ok bool) {
	line := s.line
	end = skipWord(line, from)
	s.Key, s.value, s.quoted = line[from:end], line[end:end], false
	if end == from {
		return end, false
	}
	if end < len(line) && line[end] == '=' {
		from = end + 1
		if from < len(line) && line[from] == '"' {
			return s.readQuoted(from + 1)
		}
		end = skipWord(line, from)
		for end < len(line) && line[end] == '=' { // the value of a=b=c is b=c
			end = skipWord(line, end+1)
		}
		s.value = line[from:end]
	}
	return end, end == len(line) || line[end] <= ' '
}

// readQuoted reads a value from behind its opening quote.
func (s *Scanner) readQuoted(from int) (end int, ok bool) {
	line := s.line
	for end = from; ; end++ {
		next := bytes.IndexByte(line[end:], '"')
		if next < 0 {
			return len(line), false
		}
		end += next
		backslashes := 0
		for line[end-1-backslashes] == '\\' { // the opening quote ends this loop
			backslashes++
		}
		if backslashes%2 == 0 {
			s.value, s.quoted = line[from:end], true
			return end + 1, true
		}
	}
}

// Size returns the bytes that the current value has in the line.
func (s *Scanner) Size() int { return len(s.value) }

// Value returns the current value. In quotes, the escapes of JSON are decoded, and any other
// backslash stays, as in "C:\data". A value with a backslash is appended to *scratch; any other
// result aliases the line. The result is never nil.
func (s *Scanner) Value(scratch *[]byte) []byte {
	rest := s.value
	if !s.quoted || bytes.IndexByte(rest, '\\') < 0 {
		return rest
	}
	out, from := *scratch, len(*scratch)
	for {
		i := bytes.IndexByte(rest, '\\')
		if i < 0 {
			*scratch = append(out, rest...)
			return (*scratch)[from:]
		}
		char, size := '\\', 1
		if startsWithEscape(rest[i:]) {
			char, size = jsonwalk.Escape(rest[i:])
		}
		out = utf8.AppendRune(append(out, rest[:i]...), char)
		rest = rest[i+size:]
	}
}

// startsWithEscape reports whether the backslash that starts text begins an escape of JSON.
func startsWithEscape(text []byte) bool {
	if len(text) >= 6 && text[1] == 'u' {
		return len(bytes.TrimLeft(text[2:6], "0123456789abcdefABCDEF")) == 0
	}
	return len(text) >= 2 && strings.IndexByte(`"\/bfnrt`, text[1]) >= 0
}
