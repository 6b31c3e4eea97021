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
	// anchor is the index of the byte that a search looks for first: the rarest.
	anchor  int
	hasKOrS bool
}

// byFrequency lists the characters that are common in logs, the most common first.
const byFrequency = `" e:,t0aso1rin2cd.l3m45up6789gf-hb/_vwykxqjz`

// maxAnchored is the length up to which a search by the rarest byte replaces bytes.Contains.
// That function looks for the first byte, which may be common, but it has the better worst case.
const maxAnchored = 36

func (n *needle) prepare() {
	n.hasKOrS = n.fold && bytes.ContainsAny(n.text, "ks")
	rarity := func(b byte) uint { return uint(strings.IndexByte(byFrequency, b)) } // unlisted: the greatest
	for i, b := range n.text {
		if rarity(b) > rarity(n.text[n.anchor]) {
			n.anchor = i
		}
	}
}

// in reports whether text contains the needle. It folds only ASCII letters.
func (n *needle) in(text []byte) bool {
	if !n.fold && (len(n.text) == 0 || len(n.text) > maxAnchored) {
		return bytes.Contains(text, n.text)
	}
	b := n.text[n.anchor]
	return n.foundAt(text, b) || n.fold && 'a' <= b && b <= 'z' && n.foundAt(text, b-'a'+'A')
}

// foundAt tries each position at which text has b in the anchor's place.
func (n *needle) foundAt(text []byte, b byte) bool {
	for len(text) >= len(n.text) {
		start := bytes.IndexByte(text[n.anchor:len(text)-len(n.text)+n.anchor+1], b)
		if start < 0 {
			return false
		}
		if n.starts(text[start:]) {
			return true
		}
		text = text[start+1:]
	}
	return false
}

func (n *needle) starts(text []byte) bool {
	for i, want := range n.text {
		b := text[i]
		if n.fold && 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		if b != want {
			return false
		}
	}
	return true
}
