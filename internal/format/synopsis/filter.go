package synopsis

import (
	"strings"

	"github.com/dunlindb/dunlin/internal/format/varint"
	"github.com/dunlindb/dunlin/internal/format/words"
)

// The trigram filter holds each sequence of three word characters in the data, with case folded.
//
// The filter has two bitmaps, each stored with its size. One is for the trigrams of hexadecimal
// digits, and one for all others. Ids and numbers make most of a pack's trigrams, but there are only
// 4,096 such trigrams, and an id has many. So they need few bits each. In a shared bitmap they would
// crowd out the trigrams of words, of which a short word has only a few to be excluded by.
//
// The filter is made of the data as stored, and holds for its decoded forms too. Decoding an escape
// that spells no word character only cuts a sequence shorter: "a\nfoo" has the trigrams nfo and foo.
// A pack with any other escape has no filter.

// alphabet has the word characters in the order of their codes.
const alphabet = "0123456789abcdefghijklmnopqrstuvwxyz_-"

const (
	hexDigits = 16
	// noCharacter is the code of all other bytes.
	noCharacter = len(alphabet)
	// radix combines the codes a, b and c to the trigram (a*radix+b)*radix+c.
	radix        = 40
	hexTrigrams  = hexDigits * hexDigits * hexDigits
	exactHexSize = hexTrigrams / 8
	// mixer is 2^64 divided by the golden ratio.
	mixer = 0x9e3779b97f4a7c15
)

var characterCodes = func() (codes [256]uint8) {
	for b := range codes {
		codes[b] = uint8(noCharacter)
	}
	upper := strings.ToUpper(alphabet)
	for code := range len(alphabet) {
		codes[alphabet[code]], codes[upper[code]] = uint8(code), uint8(code)
	}
	return codes
}()

// trigram is a number below hexTrigrams for three hexadecimal digits, and else at least hexTrigrams.
type trigram uint32

func trigramOf(a, b, c uint8) trigram {
	if a|b|c < hexDigits {
		return trigram(a)<<8 | trigram(b)<<4 | trigram(c)
	}
	return hexTrigrams + (trigram(a)*radix+trigram(b))*radix + trigram(c)
}

// trigramAt returns the trigram at an offset of a text, if the three bytes are word characters.
func trigramAt[Text string | []byte](text Text, i int) (_ trigram, ok bool) {
	a, b, c := characterCodes[text[i]], characterCodes[text[i+1]], characterCodes[text[i+2]]
	return trigramOf(a, b, c), int(max(a, b, c)) < noCharacter
}

type filter struct {
	// An empty bitmap says that the data has no trigram of its kind.
	hex, other []byte
	// salt differs from pack to pack. Otherwise, a word whose trigrams collide with the common ones
	// of a table would be a false hit in every pack.
	salt uint64
}

func readFilter(in *varint.Reader, salt uint64) filter {
	return filter{hex: in.Bytes(), other: in.Bytes(), salt: salt}
}

// hexByte returns the byte of f.hex that stands for a byte of the exact bitmap, which has a bit for
// each trigram. The odd factor permutes those bytes, so all bytes of f.hex stand for equally many.
func (f *filter) hexByte(exact int) *byte {
	return &f.hex[exact*317%exactHexSize*len(f.hex)/exactHexSize]
}

// otherBits returns the two bits of a trigram in f.other.
func (f *filter) otherBits(t trigram) (first, second uint64) {
	hash := (uint64(t) + f.salt) * mixer
	hash = (hash ^ hash>>32) * mixer
	size := uint64(8 * len(f.other))
	return (hash >> 32) * size >> 32, uint64(uint32(hash)) * size >> 32
}

func setBit(bitmap []byte, bit uint64)      { bitmap[bit/8] |= 1 << (bit % 8) }
func hasBit(bitmap []byte, bit uint64) bool { return bitmap[bit/8]&(1<<(bit%8)) != 0 }

func (f *filter) lacks(t trigram) bool {
	if t < hexTrigrams {
		return len(f.hex) == 0 || *f.hexByte(int(t / 8))&(1<<(t%8)) == 0
	}
	first, second := f.otherBits(t)
	return len(f.other) == 0 || !hasBit(f.other, first) || !hasBit(f.other, second)
}

// lacksKeyOf reports whether no keys can flatten to a label. An underscore may stand for any
// character, but the letters and digits between two underscores are those of one key.
func (f *filter) lacksKeyOf(label string) bool {
	for part := range strings.SplitSeq(label, "_") {
		for i := range len(part) - 2 {
			if t, ok := trigramAt(part, i); ok && f.lacks(t) {
				return true
			}
		}
	}
	return false
}

// Query is a set of words as trigrams. It never changes, so it is safe for concurrent use.
type Query struct {
	groups [][][]trigram // the data has, for each group, all trigrams of one of its words
}

// NewQuery returns the query for a set, which may be nil. It returns nil if no filter can exclude
// the set, and Reader.Lacks accepts that.
func NewQuery(set *words.Set) *Query {
	if set == nil {
		return nil
	}
	var q Query
	for _, group := range set.Groups() {
		if trigrams := trigramsOf(group); trigrams != nil {
			q.groups = append(q.groups, trigrams)
		}
	}
	if q.groups == nil {
		return nil
	}
	return &q
}

// trigramsOf returns the trigrams of each word, or nil if a word has none: any pack may have that word.
func trigramsOf(group []words.Word) (all [][]trigram) {
	for _, word := range group {
		var trigrams []trigram
		for i := range len(word.Text) - 2 {
			if t, ok := trigramAt(word.Text, i); ok {
				trigrams = append(trigrams, t)
			}
		}
		if trigrams == nil {
			return nil
		}
		all = append(all, trigrams)
	}
	return all
}

func (f *filter) excludes(q *Query) bool {
	for _, group := range q.groups {
		if f.lacksAll(group) {
			return true
		}
	}
	return false
}

func (f *filter) lacksAll(group [][]trigram) bool {
	for _, word := range group {
		if !f.lacksWord(word) {
			return false
		}
	}
	return true
}

func (f *filter) lacksWord(word []trigram) bool {
	for _, t := range word {
		if f.lacks(t) {
			return true
		}
	}
	return false
}
