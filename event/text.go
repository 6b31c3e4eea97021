package event

import (
	"bytes"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"
)

// unescape resolves the escapes of a JSON string that was walked before. A
// surrogate without its other half is refused: it names no character.
func unescape(s []byte) ([]byte, error) {
	out := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' {
			out = append(out, s[i])
			continue
		}
		i++
		switch s[i] {
		case 'b':
			out = append(out, '\b')
		case 'f':
			out = append(out, '\f')
		case 'n':
			out = append(out, '\n')
		case 'r':
			out = append(out, '\r')
		case 't':
			out = append(out, '\t')
		case 'u':
			r, _ := hex4(s[i+1:])
			i += 4
			if utf16.IsSurrogate(r) {
				var low rune
				if i+2 < len(s) && s[i+1] == '\\' && s[i+2] == 'u' {
					low, _ = hex4(s[i+3:])
				}
				if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
					return nil, &FieldError{Reason: "a string has an unpaired surrogate"}
				}
				i += 6
			}
			out = utf8.AppendRune(out, r)
		default: // '"', '\\' and '/'
			out = append(out, s[i])
		}
	}
	return out, nil
}

// AppendString appends a JSON string.
func AppendString(dst, s []byte) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	for rest := (scanner{text: s}); ; rest.at++ {
		from := rest.at
		rest.plain()
		dst = append(dst, s[from:rest.at]...)
		if rest.at == len(s) {
			return append(dst, '"')
		}
		switch b := s[rest.at]; {
		case b == '"' || b == '\\':
			dst = append(dst, '\\', b)
		case b == '\n':
			dst = append(dst, '\\', 'n')
		case b == '\r':
			dst = append(dst, '\\', 'r')
		case b == '\t':
			dst = append(dst, '\\', 't')
		default:
			dst = append(dst, '\\', 'u', '0', '0', hex[b>>4], hex[b&0xf])
		}
	}
}

// JoinLines replaces the line breaks of a JSON text by spaces, in place. They lie between its tokens,
// since strings write them as escapes.
func JoinLines(text []byte) {
	if bytes.IndexByte(text, '\n') < 0 && bytes.IndexByte(text, '\r') < 0 {
		return
	}
	for i, b := range text {
		if b == '\n' || b == '\r' {
			text[i] = ' '
		}
	}
}

// lineSeparators may stand in a JSON string, but some readers end a line at them, such as Node's
// readline and Python's splitlines.
var lineSeparators = [...]struct{ raw, escaped []byte }{
	{[]byte("\u0085"), []byte(`\u0085`)},
	{[]byte("\u2028"), []byte(`\u2028`)},
	{[]byte("\u2029"), []byte(`\u2029`)},
}

// EscapeSeparators writes U+0085, U+2028 and U+2029 as escapes in the JSON text dst[from:], whose
// value stays the same. Every line of NDJSON that Dunlin prints or serves needs that.
func EscapeSeparators(dst []byte, from int) []byte {
	// Few texts have one of the bytes with which these characters begin.
	if bytes.IndexByte(dst[from:], 0xc2) < 0 && bytes.IndexByte(dst[from:], 0xe2) < 0 {
		return dst
	}
	for _, s := range lineSeparators {
		if bytes.Contains(dst[from:], s.raw) {
			dst = append(dst[:from], bytes.ReplaceAll(dst[from:], s.raw, s.escaped)...)
		}
	}
	return dst
}

// UnescapeSeparators returns a copy of a JSON text in which those characters stand for their escapes.
func UnescapeSeparators(text []byte) []byte {
	pairs := []string{`\\`, `\\`} // an escaped backslash begins no escape
	for _, s := range lineSeparators {
		pairs = append(pairs, string(s.escaped), string(s.raw))
	}
	return []byte(strings.NewReplacer(pairs...).Replace(string(text)))
}

// EndLine makes the JSON text dst[from:] a line of NDJSON.
func EndLine(dst []byte, from int) []byte {
	JoinLines(dst[from:])
	return append(EscapeSeparators(dst, from), '\n')
}

// AppendJSON appends an event as answers show it: id, time, type if it has one,
// and data. The stream comes first if stream is not nil.
func AppendJSON(dst, stream []byte, id ID, typ, data []byte) []byte {
	return AppendExpiringJSON(dst, stream, id, time.Time{}, typ, data)
}

// AppendLine appends an event as a line of NDJSON. It is AppendJSON's text after EndLine.
func AppendLine(dst, stream []byte, id ID, typ, data []byte) []byte {
	return AppendExpiringLine(dst, stream, id, time.Time{}, typ, data)
}
