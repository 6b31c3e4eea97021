package syntax

import (
	"slices"
	"strings"
)

// Keywords and functions may be written in any case, as in SUM(…) BY (a). Labels keep their case,
// and a label may be called OR or SUM. So the tokens around a name decide which of the two it is.

// lowerKeywords returns the query with its keywords and functions in lower case, and changes the
// tokens alike. Names are ASCII, so all positions stay.
func lowerKeywords(text string, tokens []Token) string {
	lowered := []byte(text)
	for i := range tokens {
		if t := &tokens[i]; isKeyword(tokens, i) {
			t.Value = strings.ToLower(t.Value)
			copy(lowered[t.Pos.Offset:], t.Value)
		}
	}
	return string(lowered)
}

// isKeyword reports whether a token is a keyword or a function. It is never true of a label.
func isKeyword(tokens []Token, i int) bool {
	word := strings.ToLower(tokens[i].Value)
	previous, next := valueAt(tokens, i-1), strings.ToLower(valueAt(tokens, i+1))
	switch {
	case !isName(word), startsFilter(tokens, i):
		return false
	case next == "(", (next == "by" || next == "without") && valueAt(tokens, i+2) == "(" && previous != "|":
		return true
	case word == "bool" && previous != "=" && slices.Contains(comparisons, previous):
		return true
	case previous == "|":
		return slices.Contains(keywords, word) || refusedStages[word] != ""
	}
	if slices.Contains(comparisons, next) {
		return false // a further condition, as in | a=1 By=2
	}
	return endsOperand(previous) && slices.Contains([]string{"and", "or", "unless", "offset", "by", "without", "group_left", "group_right"}, word)
}

// endsOperand reports whether a token is a string, a number or a closing bracket.
func endsOperand(token string) bool {
	return token != "" && strings.ContainsRune("\"`0123456789.)]}", rune(token[0]))
}
