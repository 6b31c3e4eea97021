package textfile

import (
	"bufio"
	"bytes"
)

// lineEnds turns CRLF into LF, and CR too if the text ends its lines with it.
//
// In other texts a lone CR is content: a progress bar in a log, or part of a quoted
// string. Breaking the line there would change the data and the line numbers. The
// first piece of input that has a line end decides which kind of text it is.
type lineEnds struct {
	in       *bufio.Reader
	keepCRLF bool

	decided bool
	crEnds  bool
	afterCR bool // the last byte was a CR that ended a line

	// Until it is decided:
	first   firstLine
	content int // bytes of the input that are known to be no line end
}

func (l *lineEnds) Read(p []byte) (int, error) {
	if l.keepCRLF && l.decided && !l.crEnds {
		return l.in.Read(p)
	}
	n := 0
	for n < len(p) && (n == 0 || l.in.Buffered() > 0) {
		if _, err := l.in.Peek(1); err != nil {
			return 0, err
		}
		piece, _ := l.in.Peek(l.in.Buffered())
		if !l.decided && l.content == 0 {
			l.decide(piece)
		}
		skipLF := l.afterCR && piece[0] == '\n'
		l.afterCR = false
		used := 1
		switch {
		case skipLF:
		case l.content > 0:
			used = copy(p[n:], piece[:l.content])
			l.content -= used
			n += used
		case piece[0] != '\r':
			piece = piece[:min(len(piece), len(p)-n)]
			if cr := bytes.IndexByte(piece, '\r'); cr >= 0 {
				piece = piece[:cr]
			}
			used = copy(p[n:], piece)
			n += used
		case l.keepCRLF && !l.decided: // the CR is the last byte at hand, and the next one decides
			if _, err := l.in.Peek(2); err != nil {
				l.decided = true
				l.crEnds = true
			}
			continue
		case l.crEnds || !l.decided:
			l.afterCR = true
			p[n] = '\n'
			n++
		case len(piece) == 1 && n > 0:
			return n, nil // the byte after the CR may be long in coming
		default:
			if pair, _ := l.in.Peek(2); l.keepCRLF || string(pair) != "\r\n" {
				p[n] = '\r'
				n++
			}
		}
		_, _ = l.in.Discard(used) // they are in the buffer
	}
	return n, nil
}

// decide looks at the next piece of the first line. It leaves the question open if
// that is content, or only a CR. That CR ends a line, so that a pipe does not stall.
func (l *lineEnds) decide(piece []byte) {
	if l.afterCR {
		l.decided = true
		l.crEnds = piece[0] != '\n'
		return
	}
	l.content = l.first.content(piece)
	if l.content > 0 || string(piece) == "\r" {
		return
	}
	l.decided = true
	loneCRs := bytes.Count(piece, []byte("\r")) - bytes.Count(piece, []byte("\r\n"))
	l.crEnds = piece[0] == '\r' && loneCRs > bytes.Count(piece, []byte("\n"))
}

// firstLine finds the first line end. In JSON, a CR inside a string is none.
type firstLine struct {
	begun, isJSON   bool
	quoted, escaped bool
}

// content consumes the bytes of piece that come before the line end, and counts them.
func (f *firstLine) content(piece []byte) int {
	if !f.begun {
		f.begun = true
		f.isJSON = piece[0] == '{' || piece[0] == '['
	}
	for i, b := range piece {
		switch {
		case b == '\n' || b == '\r' && !f.quoted:
			return i
		case b == '"' && f.isJSON && !f.escaped:
			f.quoted = !f.quoted
		}
		f.escaped = b == '\\' && !f.escaped
	}
	return len(piece)
}
