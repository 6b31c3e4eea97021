package loosejson

import (
	"encoding/json"
	"unicode/utf8"
)

// This file has the two forms of a text with bytes that are not UTF-8. The escaped form is stored,
// because it keeps those bytes. Ids, keys and the names of streams are derived from the replaced form,
// which must never change: a load that is repeated in a later release has to reach the same events.

// ReplaceInvalid replaces each byte that is not UTF-8 by U+FFFD. If there is none it returns text
// itself, and false.
func ReplaceInvalid(text []byte) (valid []byte, changed bool) {
	if utf8.Valid(text) {
		return text, false
	}
	for _, r := range string(text) {
		valid = utf8.AppendRune(valid, r)
	}
	return valid, true
}

// EscapeInvalid writes each byte of a text that is not UTF-8 as four characters, such as \xFC.
// In a text that is a JSON object it does what EscapeInvalidJSON does, so that queries can parse the text.
func EscapeInvalid(text []byte) []byte {
	replaced, changed := ReplaceInvalid(text)
	switch {
	case !changed:
		return text
	case text[0] == '{' && json.Valid(replaced):
		return EscapeInvalidJSON(text)
	}
	return escape(text, `\x`)
}

// EscapeInvalidJSON is EscapeInvalid for the contents of the strings in a JSON text.
func EscapeInvalidJSON(text []byte) []byte { return escape(text, `\\x`) }

func escape(text []byte, prefix string) []byte {
	const hex = "0123456789ABCDEF"
	escaped := make([]byte, 0, len(text))
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if r == utf8.RuneError && size == 1 {
			escaped = append(append(escaped, prefix...), hex[text[0]>>4], hex[text[0]&0xf])
		} else {
			escaped = append(escaped, text[:size]...)
		}
		text = text[size:]
	}
	return escaped
}
