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
		if !l.decided {
			l.decide(piece)
		}
		skipLF := l.afterCR && piece[0] == '\n'
		l.afterCR = false
		used := 1
		switch {
		case skipLF:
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

// decide leaves the question open if piece has no line end, or only a CR as its
// last byte. That CR ends a line, so that a pipe does not stall on it.
func (l *lineEnds) decide(piece []byte) {
	first := bytes.IndexAny(piece, "\r\n")
	switch {
	case l.afterCR:
		l.decided = true
		l.crEnds = piece[0] != '\n'
	case first < 0 || first == len(piece)-1 && piece[first] == '\r':
	default:
		l.decided = true
		loneCRs := bytes.Count(piece, []byte("\r")) - bytes.Count(piece, []byte("\r\n"))
		l.crEnds = piece[first] == '\r' && loneCRs > bytes.Count(piece, []byte("\n"))
	}
}
