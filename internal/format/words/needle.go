package words

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"strings"
)

// caseBit is set in a lower-case ASCII letter, and clear in its capital.
const caseBit = 0x20

// byFrequency lists the characters of words that are common in logs, the most common first.
const byFrequency = `et0aso1rin2cdl3m45up6789gf-hb_vwykxqjz`

// rarity is greatest for a byte that is not listed, such as a capital.
func rarity(b byte) uint { return uint(strings.IndexByte(byFrequency, b)) }

// needle is a text that is prepared for searches. bytes.Index looks for the first byte of a text,
// which may be common, and cannot ignore case.
type needle struct {
	Word
	// The indexes of the two rarest bytes. They are equal in a text of one byte.
	rarest, second int
}

func newNeedle(w Word) needle {
	n := needle{Word: w}
	for i, b := range w.Text {
		switch {
		case rarity(b) > rarity(w.Text[n.rarest]):
			n.rarest, n.second = i, n.rarest
		case n.second == n.rarest || rarity(b) > rarity(w.Text[n.second]):
			n.second = i
		}
	}
	return n
}

// A false hit of bytes.IndexByte costs as much as indexByPair takes for about missBytes of text.
const (
	missBytes  = 128
	freeMisses = 2
)

// index returns the offset of the needle's first occurrence at or after from, or -1.
//
// The fastest search is for one byte that is really rare. But each digit of an id is common in logs
// that are full of ids. So after too many false hits, the search goes on by pairs of bytes. Each call
// decides that anew, and so needs no state.
func (n *needle) index(text []byte, from int) int {
	if n.Folded {
		return n.indexByPair(text, from)
	}
	last := len(text) - len(n.Text) // the last possible start
	for at, misses := from, 0; at <= last; at, misses = at+1, misses+1 {
		if misses > freeMisses+(at-from)/missBytes {
			return n.indexByPair(text, at)
		}
		skipped := bytes.IndexByte(text[at+n.rarest:last+n.rarest+1], n.Text[n.rarest])
		if skipped < 0 {
			break
		}
		at += skipped
		if text[at+n.second] == n.Text[n.second] && n.startsAt(text, at) {
			return at
		}
	}
	return -1
}

// Each of these has one value in all bytes of a uint64.
const (
	ones     = 0x0101010101010101
	highBits = ones * 0x80
	lowBits  = ones * 0x7f
	caseless = lowBits &^ (ones * caseBit)
)

// stride is how many starts nextStride tests in one step.
const stride = 32

// indexByPair is index by the two rarest bytes. It tests eight starts at a time.
func (n *needle) indexByPair(text []byte, at int) int {
	last := len(text) - len(n.Text)
	if at > last {
		return -1
	}
	// Byte i of each slice belongs to the start i.
	rarest, second := text[n.rarest:][:last+1], text[n.second:][:last+1]
	wantRarest, wantSecond := ones*uint64(n.Text[n.rarest]), ones*uint64(n.Text[n.second])
	for at+8 <= len(rarest) {
		at += nextStride(rarest[at:], second[at:], wantRarest, wantSecond)
		for end := min(at+stride, len(rarest)); at+8 <= end; at += 8 {
			hits := ^differences(rarest[at:], second[at:], wantRarest, wantSecond) & highBits
			for ; hits != 0; hits &= hits - 1 {
				if start := at + bits.TrailingZeros64(hits)/8; n.startsAt(text, start) {
					return start
				}
			}
		}
	}
	for ; at <= last; at++ {
		if rarest[at]|caseBit == n.Text[n.rarest]|caseBit && n.startsAt(text, at) {
			return at
		}
	}
	return -1
}

// nextStride returns the offset of the first stride that may have the pair, or else of the
// incomplete stride at the end. The slices have one length.
func nextStride(a, b []byte, wantA, wantB uint64) (at int) {
	for ; at+stride <= len(a); at += stride {
		a, b := (*[stride]byte)(a[at:]), (*[stride]byte)(b[at:])
		all := differences(a[:], b[:], wantA, wantB) & differences(a[8:], b[8:], wantA, wantB) &
			differences(a[16:], b[16:], wantA, wantB) & differences(a[24:], b[24:], wantA, wantB)
		if all&highBits != highBits {
			break
		}
	}
	return at
}

// differences compares eight bytes of a and of b with the wanted bytes, apart from their case and
// their high bits. A byte of the result has its high bit set if either comparison finds a difference.
func differences(a, b []byte, wantA, wantB uint64) uint64 {
	return ((binary.LittleEndian.Uint64(a)^wantA)|(binary.LittleEndian.Uint64(b)^wantB))&caseless + lowBits
}

// startsAt reports whether the needle is at an offset. The text has room for it there.
func (n *needle) startsAt(text []byte, at int) bool {
	text = text[at : at+len(n.Text)]
	if !n.Folded {
		return bytes.Equal(text, n.Text)
	}
	for i, b := range text {
		if lower(b) != n.Text[i] {
			return false
		}
	}
	return true
}

func lower(b byte) byte {
	if 'A' <= b && b <= 'Z' {
		return b | caseBit
	}
	return b
}
