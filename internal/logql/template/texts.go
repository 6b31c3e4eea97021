package template

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"sync"
	"unicode"
	"unicode/utf8"
)

// conversion is a function of one text, whose result has at most three times the bytes.
func conversion(convert func([]byte) []byte) *function {
	return &function{"s", func(_ *Machine, a arguments) value { return textValue(convert(a.text(0))) }}
}

func predicate(holds func(text, part []byte) bool) *function {
	return &function{"ss", func(_ *Machine, a arguments) value { return boolValue(holds(a.text(1), a.text(0))) }}
}

// maxCutset limits the characters to trim, which are searched once for each character of the text.
const maxCutset = 256

// trimmer is a function of a text, whose position is 0 or 1, and the characters to trim.
func trimmer(position int, trim func(text []byte, cutset string) []byte) *function {
	return &function{"ss", func(m *Machine, a arguments) value {
		cutset := a.text(1 - position)
		if len(cutset) > maxCutset {
			return m.fail(ErrLimit)
		}
		return textValue(trim(a.text(position), string(cutset)))
	}}
}

// title capitalizes the first letter of each word.
func title(text []byte) []byte {
	inWord := false
	return bytes.Map(func(char rune) rune {
		starts := !inWord
		inWord = char == '_' || unicode.IsLetter(char) || unicode.IsDigit(char)
		if starts {
			return unicode.ToTitle(char)
		}
		return char
	}, text)
}

// truncate keeps the first bytes or, for a negative count, the last.
func truncate(_ *Machine, a arguments) value {
	count, text := a.int(0), a.text(1)
	length := int64(len(text))
	if count < 0 {
		return textValue(text[max(length+count, 0):])
	}
	return textValue(text[:min(count, length)])
}

func substring(m *Machine, a arguments) value {
	start, end, text := max(a.int(0), 0), a.int(1), a.text(2)
	if end < 0 || end > int64(len(text)) {
		end = int64(len(text))
	}
	if start > end {
		return m.fail(ErrValue)
	}
	return textValue(text[start:end])
}

// replace replaces the first occurrences, or all if most is negative.
func (m *Machine) replace(text, old, replacement []byte, most int64) value {
	count := int64(bytes.Count(text, old))
	if most >= 0 {
		count = min(count, most)
	}
	if !m.fits(count, len(replacement)-len(old), len(text)) {
		return value{}
	}
	return textValue(bytes.Replace(text, old, replacement, int(count)))
}

func repeat(m *Machine, a arguments) value {
	count, text := a.int(0), a.text(1)
	if count < 0 {
		return m.fail(ErrValue)
	}
	if !m.fits(count, len(text), 0) {
		return value{}
	}
	return textValue(bytes.Repeat(text, int(count)))
}

func (m *Machine) indent(prefix string, a arguments) value {
	width, text := a.int(0), a.text(1)
	if width < 0 {
		return m.fail(ErrValue)
	}
	if !m.fits(width, bytes.Count(text, []byte("\n"))+1, len(text)) {
		return value{}
	}
	out := appendSpaces(append(m.texts, prefix...), width)
	for _, b := range text {
		out = append(out, b)
		if b == '\n' {
			out = appendSpaces(out, width)
		}
	}
	return m.made(out)
}

func appendSpaces(dst []byte, count int64) []byte {
	for range count {
		dst = append(dst, ' ')
	}
	return dst
}

// alignLeft cuts or pads the end of a text, to a width in characters.
func alignLeft(m *Machine, a arguments) value {
	width, text := a.int(0), a.text(1)
	if width < 0 || !m.fits(width, 1, 0) {
		return textValue(text)
	}
	end := 0
	for ; width > 0 && end < len(text); width-- {
		_, size := utf8.DecodeRune(text[end:])
		end += size
	}
	return m.made(appendSpaces(append(m.texts, text[:end]...), width))
}

// alignRight cuts or pads the start of a text, to a width in characters.
func alignRight(m *Machine, a arguments) value {
	width, text := a.int(0), a.text(1)
	if width < 0 || !m.fits(width, 1, 0) {
		return textValue(text)
	}
	start := len(text)
	for ; width > 0 && start > 0; width-- {
		_, size := utf8.DecodeLastRune(text[:start])
		start -= size
	}
	return m.made(append(appendSpaces(m.texts, width), text[start:]...))
}

// matchSteps is the cost of starting a regular expression.
const matchSteps = 4

func countMatches(m *Machine, a arguments) value {
	count := int64(0)
	for range a.finder.All(a.text(1)) {
		if !m.spend(matchSteps, 0) {
			break
		}
		count++
	}
	return intValue(count)
}

// replaceMatches replaces all matches. With expands, $1 and ${name} in the replacement stand for groups.
func (m *Machine) replaceMatches(a arguments, expands bool) value {
	text, replacement := a.text(1), a.text(2)
	references := 0
	if expands {
		references = bytes.Count(replacement, []byte("$"))
	}
	out, copied := m.texts, 0
	for match := range a.finder.All(text) {
		out = append(out, text[copied:match[0]]...)
		copied = match[1]
		// A reference yields at most the whole match.
		written := len(out) - len(m.texts) + len(replacement)
		if !m.spend(matchSteps+references, len(replacement)) || !m.fits(int64(references), match[1]-match[0], written) {
			return value{}
		}
		if references > 0 {
			out = a.finder.Expand(out, replacement, text, match)
		} else {
			out = append(out, replacement...)
		}
	}
	return m.made(append(out, text[copied:]...))
}

func urlDecode(m *Machine, a arguments) value {
	text, err := url.QueryUnescape(string(a.text(0)))
	if err != nil {
		return m.fail(ErrValue)
	}
	return textValue([]byte(text))
}

// base64Decode needs no padding.
func base64Decode(m *Machine, a arguments) value {
	out, err := base64.RawStdEncoding.AppendDecode(m.texts, bytes.TrimRight(a.text(0), "="))
	if err != nil {
		return m.fail(ErrValue)
	}
	return m.made(out)
}

// printAll puts a space between two values if neither is a text.
func printAll(m *Machine, a arguments) value {
	out := m.texts
	for i, v := range a.values {
		if i > 0 && v.kind != textKind && a.values[i-1].kind != textKind {
			out = append(out, ' ')
		}
		out = v.append(out)
	}
	return m.made(out)
}

// plainFormat has no verb that repeats an argument, or that takes its width from an argument.
var plainFormat = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:[^%]|%[-+# 0]*\d{0,3}(?:\.\d{0,3})?[a-zA-Z%])*$`)
})

func checkFormat(format []byte) error {
	if !plainFormat().Match(format) {
		return errors.New("the format of printf is not supported: write verbs such as %s, %-20s or %.2f, with widths below 1000")
	}
	return nil
}

// The most bytes that a verb of a plain format writes: for its width, its precision and the digits of
// a float, and for each byte of a text, as in "0x61 ".
const (
	verbBytes     = 1400
	verbExpansion = 5
)

func printFormatted(m *Machine, a arguments) value {
	operands, size := make([]any, 0, len(a.values)), 0
	for _, v := range a.values[1:] {
		switch v.kind {
		case intKind:
			operands = append(operands, int(v.n))
		case floatKind:
			operands = append(operands, v.f)
		case boolKind:
			operands = append(operands, v.n != 0)
		default:
			operands = append(operands, string(v.append(nil)))
		}
		size += len(v.text)
	}
	if !m.spend(len(operands)*numberSteps, 0) || !m.fits(int64(size), verbExpansion, len(operands)*verbBytes) {
		return value{}
	}
	return m.made(fmt.Appendf(m.texts, string(a.text(0)), operands...))
}
