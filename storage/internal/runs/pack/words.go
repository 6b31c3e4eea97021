package pack

import (
	"bytes"
	"slices"
)

// Words are strings of ASCII letters, digits, _ and -, which are sought in values of JSON.
type Words struct {
	words    [][]byte
	shortest int // the length of the shortest word
}

// escape begins the only other spelling that JSON has for such characters.
var escape = []byte(`\u00`)

// NewWords returns nil if there are no words.
func NewWords(words [][]byte) *Words {
	if len(words) == 0 {
		return nil
	}
	return &Words{words: words, shortest: len(slices.MinFunc(words, func(a, b []byte) int { return len(a) - len(b) }))}
}

// MayOccurIn reports whether a text has one of the words, or an escape that may be part of one.
func (w *Words) MayOccurIn(text []byte) bool {
	for _, word := range w.words {
		if bytes.Contains(text, word) {
			return true
		}
	}
	for {
		_, rest, found := bytes.Cut(text, escape)
		if !found || len(rest) < 2 {
			return false
		}
		if escapesWordCharacter(rest[0], rest[1]|0x20) {
			return true
		}
		text = rest
	}
}

// escapesWordCharacter takes the last two digits of an escape, in lower case. The escapes that logs
// are full of, such as those of <, >, & and of terminal colours, do not count.
func escapesWordCharacter(high, low byte) bool {
	return high == '2' && low == 'd' || high == '3' && low <= '9' || '4' <= high && high <= '7'
}

// MayHave reports whether one of the words may occur in a value. It builds no row. If the values
// cannot be decoded it returns true, and leaves the error to Value.
func (p *Pack) MayHave(w *Words) bool {
	if p.searched != w {
		p.searched = w
		p.hit = p.open() != nil || w.MayOccurIn(p.values.text) || p.values.mayHaveInNumbers(w)
	}
	return p.hit
}

// mayHaveInNumbers searches the short strings that are stored as numbers.
func (t *tableReader) mayHaveInNumbers(w *Words) bool {
	var space [widthMax]byte
	for i := range t.groups {
		g := &t.groups[i]
		for field, form := range g.forms {
			if form.inText() || int(form.width) < w.shortest {
				continue
			}
			column := g.column(g.numbers + field)
			for row, n := range column {
				if (row == 0 || n != column[row-1]) && w.MayOccurIn(form.restore(&space, n)) {
					return true
				}
			}
		}
	}
	return false
}
