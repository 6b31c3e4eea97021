package push

import (
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
)

var errLabelText = problem.BadInput("labels", `cannot be read: write them as {name="value", other="value"}`)

// setLabelText is setLabels for labels in the form of a selector.
func (c *converter) setLabelText(text []byte, buffer *[]labelset.Label) {
	labels, err := parseLabels((*buffer)[:0], string(text), strconv.Unquote)
	if err != nil {
		c.refuseLabels(text, err)
		return
	}
	c.setLabels(labels)
	*buffer = labels
	if c.stream.hasReplacement {
		c.stream.originals = originalsOfText(text)
	}
}

// unquoter decodes a string with Go's escapes.
type unquoter func(quoted string) (string, error)

// parseLabels appends the labels of {name="value", …}. A name may be in quotes too.
func parseLabels(labels []labelset.Label, text string, unquote unquoter) ([]labelset.Label, error) {
	text = strings.TrimSpace(text)
	if text == "" {
		return labels, nil
	}
	if text[0] != '{' || text[len(text)-1] != '}' {
		return nil, errLabelText
	}
	for rest := skipSpace(text[1 : len(text)-1]); rest != ""; {
		if len(labels) == maxPairs {
			return nil, errManyLabels
		}
		var l labelset.Label
		var named, valued, more bool
		l.Name, rest, named = cutName(rest)
		l.Value, rest, valued = cutQuoted(skipSpace(rest), unquote)
		rest, more = strings.CutPrefix(skipSpace(rest), ",")
		if !named || !valued || !more && rest != "" {
			return nil, errLabelText
		}
		labels = append(labels, l)
		rest = skipSpace(rest)
	}
	return labels, nil
}

// cutName reads a name and the = after it.
func cutName(text string) (name, rest string, ok bool) {
	if name, rest, ok = cutQuoted(text, strconv.Unquote); ok {
		rest, ok = strings.CutPrefix(skipSpace(rest), "=")
		return name, rest, ok
	}
	name, rest, ok = strings.Cut(text, "=")
	name = strings.TrimSpace(name)
	return name, rest, ok && name != "" && !strings.ContainsAny(name, `,"!`)
}

// cutQuoted reads a string with Go's escapes. Some senders escape nothing, so a value with an
// invalid escape, such as "C:\logs", is taken as it stands.
func cutQuoted(text string, unquote unquoter) (value, rest string, ok bool) {
	if !strings.HasPrefix(text, `"`) {
		return "", text, false
	}
	escaped := false
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			escaped = true
			i++
		case '"':
			if !escaped {
				return text[1:i], text[i+1:], true
			}
			value, err := unquote(text[:i+1])
			if err != nil {
				value = text[1:i]
			}
			return value, text[i+1:], true
		}
	}
	return "", text, false
}

func skipSpace(text string) string { return strings.TrimLeft(text, " \t\r\n") }
