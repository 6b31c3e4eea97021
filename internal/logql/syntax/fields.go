package syntax

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// A field such as @timestamp, größe or log.level is no name of a label. The lexer splits such a
// field into several tokens, and an error about one of those would name another cause.

// refuseFields returns an error for the first field that stands in the place of a label, in a
// query that cannot be parsed.
func refuseFields(text string, tokens []Token) error {
	for i := 0; i < len(tokens); i++ {
		end := endOfField(tokens, i)
		if end == i {
			continue
		}
		field := text[tokens[i].Pos.Offset : tokens[end-1].Pos.Offset+len(tokens[end-1].Value)]
		label := jsonwalk.Name(field)
		_, notNumber := strconv.ParseFloat(field, 64)
		if label != field && notNumber != nil && strings.ContainsFunc(field, unicode.IsLetter) && expectsLabel(tokens, i, end) {
			return Errorf(tokens[i].Pos, "%s is not a label's name, which has only ASCII letters, digits and _, and starts with no digit: %s",
				Show(field), fieldAdvice(tokens[:i], field, label))
		}
		i = end - 1
	}
	return nil
}

// endOfField returns the index after the tokens from i on that touch each other, and that could be
// parts of a field's name.
func endOfField(tokens []Token, i int) int {
	foreign := func(r rune) bool {
		return !unicode.In(r, unicode.Letter, unicode.Number, unicode.Mark) && !strings.ContainsRune("_@.-", r)
	}
	offset := tokens[i].Pos.Offset
	for ; i < len(tokens); i++ {
		t := tokens[i]
		if t.EOF() || t.Pos.Offset != offset || strings.ContainsFunc(t.Value, foreign) {
			break
		}
		offset += len(t.Value)
	}
	return i
}

// expectsLabel reports whether tokens[from:end] stand where only a label can.
func expectsLabel(tokens []Token, from, end int) bool {
	previous, next := valueAt(tokens, from-1), valueAt(tokens, end)
	if slices.Contains(beforeLabel, previous) {
		return next != "(" && !strings.HasPrefix(tokens[from].Value, "-") // neither a function nor a flag
	}
	switch previous {
	case ",":
		return next != "(" && next != "by" && next != "without" // not the second argument of topk
	case "(":
		clause := valueAt(tokens, from-2)
		return slices.Contains([]string{"by", "without", "on", "ignoring", "approx_count_distinct"}, clause) || slices.Contains(comparisons, next)
	case "|", "{", "and", "or":
		return slices.Contains(comparisons, next)
	}
	return false
}

// fieldAdvice recommends no label for a field with other letters than those of ASCII. Each such letter
// becomes _, so other fields of the same length have that label too.
func fieldAdvice(before []Token, field, label string) string {
	switch {
	case !isASCII(field) && unclosed(before) == "{":
		return fmt.Sprintf("a pushed label of this name is called %.100s. For a field of the data, write | json %s=%s | %[2]s=… after the selector", label, initial(field), Show(field))
	case !isASCII(field):
		return fmt.Sprintf("choose a name for the field, as in | json %s=%s", initial(field), Show(field))
	case unclosed(before) == "{":
		return fmt.Sprintf("a pushed label of this name is called %.100s. For a field of the data, write | json | %.100[1]s=… after the selector", label)
	case strings.Contains(field, "."): // in a path, a dot always means a nested object
		return fmt.Sprintf("as a pushed label or metadata, or after a plain | json, it is the label %.100s", label)
	}
	return fmt.Sprintf("as a pushed label or metadata, or after a plain | json, it is the label %.100s. For a field, you may choose a name, as in | json %s=%s",
		label, initial(field), Show(field))
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII })
}

// initial returns a short name of a label for a field.
func initial(field string) string {
	for _, r := range strings.ToLower(field) {
		if 'a' <= r && r <= 'z' {
			return string(r)
		}
	}
	return "field"
}
