package pattern

import (
	"bytes"
	"strings"
)

// needle is a literal to search for.
type needle struct {
	text []byte
	// fold ignores case. The text is then ASCII, in lower case.
	fold bool
	// anchor is the index of the byte that a search with fold looks for first.
	anchor  int
	hasKOrS bool
}

// byFrequency lists the characters that are common in logs, the most common first.
const byFrequency = `" e:,t0aso1rin2cd.l3m45up6789gf-hb/_vwykxqjz`

func (n *needle) prepare() {
	if !n.fold {
		return
	}
	n.hasKOrS = bytes.ContainsAny(n.text, "ks")
	rarity := func(b byte) uint { return uint(strings.IndexByte(byFrequency, b)) } // unlisted: the greatest
	for i, b := range n.text {
		if rarity(b) > rarity(n.text[n.anchor]) {
			n.anchor = i
		}
	}
}

// in reports whether text contains the needle. It folds only ASCII letters.
func (n *needle) in(text []byte) bool {
	if !n.fold {
		return bytes.Contains(text, n.text)
	}
	b := n.text[n.anchor]
	return n.foundAt(text, b) || 'a' <= b && b <= 'z' && n.foundAt(text, b-'a'+'A')
}

// foundAt tries each position at which text has b in the anchor's place.
func (n *needle) foundAt(text []byte, b byte) bool {
	for len(text) >= len(n.text) {
		start := bytes.IndexByte(text[n.anchor:len(text)-len(n.text)+n.anchor+1], b)
		if start < 0 {
			return false
		}
		if n.startsFolded(text[start:]) {
			return true
		}
		text = text[start+1:]
	}
	return false
}

func (n *needle) startsFolded(text []byte) bool {
	for i, want := range n.text {
		b := text[i]
		if 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		if b != want {
			return false
		}
	}
	return true
}
