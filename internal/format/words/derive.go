package words

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// This file builds the groups of a Set. Each function returns a conjunction of groups with the
// longest words first, or nil if it knows no word.

// MinLength is the length from which a word is worth a search of its own, and has a trigram.
const MinLength = 3

// Of returns the groups of a text that a match must contain: each word of the text is a group.
func Of(text string, folded bool) (groups [][]Word) {
	separates := func(r rune) bool { return r >= utf8.RuneSelf || !IsCharacter(byte(r)) }
	for word := range strings.FieldsFuncSeq(text, separates) {
		groups = append(groups, []Word{{Text: []byte(word), Folded: folded}})
	}
	return Best(groups)
}

// Best returns the groups that are worth a search. Words below MinLength count only if all groups have such words.
func Best(groups [][]Word) [][]Word {
	groups = longest(groups)
	if short := slices.IndexFunc(groups, IsWeak); short >= 0 {
		return groups[:max(short, 1)]
	}
	return groups
}

// IsWeak reports whether a group has a word below MinLength.
func IsWeak(group []Word) bool { return shortestOf(group) < MinLength }

// Either returns groups that a text satisfies if it satisfies one of several conjunctions.
// For example, "connection refused" or "timeout" gives (connection or timeout) and (refused or timeout).
func Either(alternatives [][][]Word) (groups [][]Word) {
	most := 0
	for _, conjunction := range alternatives {
		if len(conjunction) == 0 {
			return nil
		}
		most = max(most, len(conjunction))
	}
	groups = make([][]Word, most)
	for i := range groups {
		for _, conjunction := range alternatives {
			groups[i] = append(groups[i], conjunction[i%len(conjunction)]...)
		}
	}
	return Best(groups)
}
