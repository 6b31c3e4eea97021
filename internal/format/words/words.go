// Package words tells from stored bytes, without decoding them, that an event cannot match a query.
//
// A word consists of ASCII letters, digits, _ and -. Stored data spells these characters as they
// are, with rare exceptions that HasOtherSpelling finds. So data that has neither a word nor such an
// exception does not have the word in any decoded form either.
//
// IsCharacter and HasOtherSpelling are part of the stored format of synopses: see package format.
// How a Set is chosen, and how it is searched for, may change freely.
package words

import (
	"bytes"
	"math"
	"slices"
)

// Word is a text of characters for which IsCharacter is true.
type Word struct {
	Text []byte
	// Folded says that the word matches in any case, as after (?i). In a Set, Text is then in lower case.
	Folded bool
}

// IsCharacter reports whether a word may have a byte.
func IsCharacter(b byte) bool {
	return 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z' || '0' <= b && b <= '9' || b == '_' || b == '-'
}

// Set is a condition on an event's data cell: the cell has a word of each group. A Set never
// changes, so it is safe for concurrent use.
type Set struct {
	groups   [][]Word   // the most selective first
	needles  [][]needle // by group
	shortest int
	// foldsBeyondASCII says that a folded word has a k or an s.
	foldsBeyondASCII bool
}

// These limits only make a set exclude less.
const (
	// maxLength limits what a comparison at one position can cost. Text that has a word has its start too.
	maxLength = 64
	// maxGroups limits the passes over a text. The groups with the longest words stay.
	maxGroups = 8
)

// New returns the set of some groups, or nil if they exclude nothing. It leaves out a group that has
// no word or an empty word.
func New(groups [][]Word) *Set {
	s := &Set{groups: longest(groups)}
	if len(s.groups) == 0 {
		return nil
	}
	s.shortest = shortestOf(s.groups[0])
	slices.SortStableFunc(s.groups, func(a, b []Word) int { return selectivity(b) - selectivity(a) })
	for _, group := range s.groups {
		var needles []needle
		for _, w := range group {
			needles = append(needles, newNeedle(w))
			s.foldsBeyondASCII = s.foldsBeyondASCII || w.Folded && bytes.ContainsAny(w.Text, "ks")
		}
		s.needles = append(s.needles, needles)
	}
	return s
}

// longest returns normalized copies of at most maxGroups groups, by the length of their shortest words.
func longest(groups [][]Word) (chosen [][]Word) {
	groups = slices.Clone(groups)
	slices.SortStableFunc(groups, func(a, b []Word) int { return shortestOf(b) - shortestOf(a) })
	for _, group := range groups {
		if len(chosen) == maxGroups || shortestOf(group) == 0 {
			break
		}
		group = normalized(group)
		if !slices.ContainsFunc(chosen, func(other []Word) bool { return slices.EqualFunc(group, other, Word.equal) }) {
			chosen = append(chosen, group)
		}
	}
	return chosen
}

// normalized returns a sorted copy of a group, without repeats.
func normalized(group []Word) (words []Word) {
	for _, w := range group {
		w.Text = bytes.Clone(w.Text[:min(len(w.Text), maxLength)])
		if w.Folded {
			w.Text = bytes.ToLower(w.Text)
		}
		words = append(words, w)
	}
	slices.SortStableFunc(words, func(a, b Word) int { return bytes.Compare(a.Text, b.Text) })
	return slices.CompactFunc(words, Word.equal)
}

// selectivity guesses how rare the most common word of a group is. A digit counts three times: in
// request_id=35b68519, the name is in every line, and the shorter value in few.
func selectivity(group []Word) int {
	least := math.MaxInt
	for _, w := range group {
		score := len(w.Text)
		for _, b := range w.Text {
			if '0' <= b && b <= '9' {
				score += 2
			}
		}
		least = min(least, score)
	}
	return least
}

func (w Word) equal(other Word) bool {
	return w.Folded == other.Folded && bytes.Equal(w.Text, other.Text)
}

// shortestOf returns the length of a group's shortest word, or 0 if the group has none.
func shortestOf(group []Word) int {
	if len(group) == 0 {
		return 0
	}
	return len(slices.MinFunc(group, func(a, b Word) int { return len(a.Text) - len(b.Text) }).Text)
}

// Groups returns the groups, the most selective first. The caller must not change them.
func (s *Set) Groups() [][]Word { return s.groups }

// Shortest returns a length below which no text has a word of each group.
func (s *Set) Shortest() int { return s.shortest }

// MayOccurIn reports whether a text has a word of each group, or may spell a word in another way.
// If it is false for a text, then it is false for each part of that text.
func (s *Set) MayOccurIn(text []byte) bool {
	for _, group := range s.needles {
		if !occursIn(group, text) {
			return hasOtherSpelling(text, s.foldsBeyondASCII)
		}
	}
	return true
}

func occursIn(group []needle, text []byte) bool {
	for i := range group {
		if group[i].index(text, 0) >= 0 {
			return true
		}
	}
	return false
}

// AppendHits appends the offsets at which words of the most selective group start in a text, in
// ascending order; an offset may repeat. With exact, a part of the text in which no hit starts cannot satisfy the set.
// Otherwise the text may spell a word in another way, and the caller must test each part.
func (s *Set) AppendHits(hits []int, text []byte) (_ []int, exact bool) {
	first, group := len(hits), s.needles[0]
	for i := range group {
		for at := group[i].index(text, 0); at >= 0; at = group[i].index(text, at+1) {
			hits = append(hits, at)
		}
	}
	if len(group) > 1 {
		slices.Sort(hits[first:])
	}
	return hits, !hasOtherSpelling(text, s.foldsBeyondASCII)
}
