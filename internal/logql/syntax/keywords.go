package syntax

import (
	"slices"
	"strings"
)

// Senders call their labels offset or pattern, so a keyword is a label wherever only a label can stand.

// startsFilter reports whether a token follows a pipe, and is the label of a comparison.
//
// Only | json != "a" and its like have two readings. They are a stage and a line filter, as in Loki.
// The filter on a label of that name is | (json != "a").
func startsFilter(tokens []Token, i int) bool {
	operator := valueAt(tokens, i+1)
	if valueAt(tokens, i-1) != "|" || !slices.Contains(comparisons, operator) {
		return false
	}
	isString := strings.IndexAny(valueAt(tokens, i+2), "\"`") == 0
	mayBeLineFilter := operator == "!~" || (operator == "!=" && isString)
	return !mayBeLineFilter || !slices.Contains(bareStages, strings.ToLower(tokens[i].Value))
}
