package loosejson

import (
	"bytes"
	"unicode/utf8"
)

// Repair makes JSON of the values that loggers write and JSON forbids:
//
//   - a raw control character in a string is escaped;
//   - a backslash that begins no escape of JSON, as in \x22 or C:\Users, stands for itself;
//   - NaN and the infinities become the strings "NaN", "Infinity" and "-Infinity".
//
// It mends no structure. If there is nothing to repair it returns text itself, and false;
// otherwise the result is appended to dst. A byte that is not UTF-8 makes it return true too, but
// stays, for ReplaceInvalid and EscapeInvalidJSON.
func Repair(dst, text []byte) (repaired []byte, changed bool) {
	copied := 0 // bytes of text that dst stands for
	quoted := false
	for at := 0; at < len(text); {
		size := 1
		with := ""
		switch c := text[at]; {
		case c == '"':
			quoted = !quoted
		case quoted && (c < ' ' || c == '\\' || c >= utf8.RuneSelf):
			size, with = inString(text[at:])
		case !quoted && isWordByte(c):
			word := wordAt(text, at)
			size = len(word)
			with = nonFinite(word)
		}
		if with != "" {
			dst = append(append(dst, text[copied:at]...), with...)
			copied = at + size
		}
		at += size
	}
	if copied == 0 {
		return text, false
	}
	return append(dst, text[copied:]...), true
}

// inString returns the length of the character or escape that the rest of a string begins with,
// and what must replace it; "" if nothing must.
func inString(rest []byte) (size int, with string) {
	const hex = "0123456789abcdef"
	switch c := rest[0]; {
	case c == '\t':
		return 1, `\t`
	case c == '\n':
		return 1, `\n`
	case c == '\r':
		return 1, `\r`
	case c < ' ':
		return 1, `\u00` + string(hex[c>>4]) + string(hex[c&0xf])
	case c == '\\' && isEscape(rest):
		return 2, ""
	case c == '\\':
		return 1, `\\`
	}
	r, size := utf8.DecodeRune(rest)
	if r == utf8.RuneError && size == 1 {
		return 1, string(rest[:1])
	}
	return size, ""
}

func isEscape(rest []byte) bool {
	if len(rest) < 2 {
		return false
	}
	if rest[1] != 'u' {
		return bytes.IndexByte([]byte(`"\/bfnrt`), rest[1]) >= 0
	}
	return len(rest) >= 6 && len(bytes.Trim(rest[2:6], "0123456789abcdefABCDEF")) == 0
}

// nonFinite returns the JSON string for a word that names NaN or an infinity, as JavaScript, Python,
// Go or C print them; else "".
func nonFinite(word []byte) string {
	name := word
	if len(word) > 0 && (word[0] == '-' || word[0] == '+') {
		name = word[1:]
	}
	switch {
	case bytes.EqualFold(name, []byte("nan")):
		return `"NaN"`
	case !bytes.EqualFold(name, []byte("inf")) && !bytes.EqualFold(name, []byte("infinity")):
		return ""
	case word[0] == '-':
		return `"-Infinity"`
	}
	return `"Infinity"`
}
