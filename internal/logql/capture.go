package logql

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"sync"
)

// This file splits a line by an expression of the pattern stage, such as: <ip> - <_> "<method> <path>"
//
// A capture takes the text up to the first occurrence of the literal that follows it. A match never
// goes back, so it reads the line once. It does not allocate.

// captureExpression is immutable.
type captureExpression struct {
	prefix   []byte // the literal before the first capture
	captures []capture
	names    []string
}

type capture struct {
	named bool
	until []byte // empty only for a capture that ends the expression
}

// capturePlaceholder matches a capture. Any other < is a part of a literal.
var capturePlaceholder = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`<[a-zA-Z_]\w*>`) })

// parseCaptures reads an expression.
func parseCaptures(text string) (*captureExpression, error) {
	literals := capturePlaceholder().Split(text, -1)
	e := &captureExpression{prefix: []byte(literals[0])}
	found := capturePlaceholder().FindAllString(text, -1)
	for i, written := range found {
		name, until := written[1:len(written)-1], literals[i+1]
		switch {
		case until == "" && i+1 < len(found):
			return nil, fmt.Errorf("nothing separates %.40s from %.40s: put the text that lies between them there", written, found[i+1])
		case slices.Contains(e.names, name):
			return nil, fmt.Errorf("it has %.40s twice: rename one, or write <_>", written)
		case name != "_":
			e.names = append(e.names, name)
		}
		e.captures = append(e.captures, capture{named: name != "_", until: []byte(until)})
	}
	if len(e.names) == 0 {
		return nil, errors.New("it captures nothing: name a part of the line, as in <_> status=<status> <_>")
	}
	return e, nil
}

// Names returns the names of the captures, without <_>.
func (e *captureExpression) Names() []string { return e.names }

// Match yields the index in Names and the text of each capture. A line that does not start with the
// expression's first literal has no captures. If a later literal is missing, the capture before
// that literal takes the rest of the line, and is the last.
func (e *captureExpression) Match(line []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		rest, more := bytes.CutPrefix(line, e.prefix)
		index := 0
		for i := 0; more && index < len(e.names); i++ {
			c, text := &e.captures[i], rest
			if len(c.until) > 0 {
				text, rest, more = bytes.Cut(rest, c.until)
			}
			if !c.named {
				continue
			}
			if !yield(index, text) {
				return
			}
			index++
		}
	}
}
