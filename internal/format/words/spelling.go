package words

import (
	"bytes"
	"encoding/hex"
)

// This file finds the other spellings of a word's characters.
//
// Stored data is valid JSON. A query decodes it at most twice: a string to a line, and then a JSON
// or logfmt value in that line. Both know only JSON's escapes, of which only \u can yield a character
// of a word. An escape of the inner level shows in the stored bytes too: \u0041 is stored as
// \\u0041, unless the outer level escapes one of its characters by \u, as in \u005cu0041.
//
// Stored trigram filters rely on HasOtherSpelling. So a parser that learns a further escape, such as
// \x41, must not give words to a query.

// The two other characters that (?i) equates with ASCII letters.
const (
	kelvinSign = '\u212a' // k
	longS      = '\u017f' // s
)

var escapeStart = newNeedle(Word{Text: []byte(`\u`)})

// HasOtherSpelling reports whether a text may spell a character of a word other than as its ASCII byte.
func HasOtherSpelling(text []byte) bool { return hasOtherSpelling(text, true) }

// hasOtherSpelling counts kelvinSign and longS only with wide.
func hasOtherSpelling(text []byte, wide bool) bool {
	for at := escapeStart.index(text, 0); at >= 0; at = escapeStart.index(text, at+1) {
		// The escapes that logs are full of, such as those of <, >, & and of terminal colours, do not count.
		switch r := escaped(text[at+len(escapeStart.Text):]); {
		case r == '\\', r < 0x80 && IsCharacter(byte(r)):
			return true
		case wide && (r == kelvinSign || r == longS):
			return true
		}
	}
	return wide && (bytes.Contains(text, []byte(string(kelvinSign))) || bytes.Contains(text, []byte(string(longS))))
}

// escaped returns the value of the four hexadecimal digits that start a text, or else 0.
func escaped(text []byte) rune {
	var unit [2]byte
	if len(text) < 4 {
		return 0
	}
	if _, err := hex.Decode(unit[:], text[:4]); err != nil {
		return 0
	}
	return rune(unit[0])<<8 | rune(unit[1])
}
