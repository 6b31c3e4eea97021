// Package jsonwalk finds values in JSON without decoding the rest, and without allocating.
//
// It does not validate: stored data was checked when it was written. On invalid text a walk
// ends early or yields nonsense, but it always ends and never panics.
//
// The names and values that a walk gives to fields are part of the stored format of synopses: see
// package format.
package jsonwalk

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math/bits"
	"slices"
	"unicode/utf16"
	"unicode/utf8"
)

// Trim removes leading white space.
func Trim(text []byte) []byte { return text[skipSpace(text, 0):] }

func skipSpace(text []byte, i int) int {
	for i < len(text) && text[i] <= ' ' {
		i++
	}
	return i
}

// skipString returns the index after the string whose opening quote is at i.
// Most strings are too short to repay a call of bytes.IndexByte, so it tests eight bytes at a time.
func skipString(text []byte, i int) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	for i++; i < len(text); {
		if i+8 <= len(text) {
			word := binary.LittleEndian.Uint64(text[i:])
			quotes, backslashes := word^(ones*'"'), word^(ones*'\\')
			found := ((quotes-ones)&^quotes | (backslashes-ones)&^backslashes) & highs
			if found == 0 {
				i += 8
				continue
			}
			i += bits.TrailingZeros64(found) / 8
		}
		switch text[i] {
		case '"':
			return i + 1
		case '\\':
			i++
		}
		i++
	}
	return len(text)
}

// SkipValue returns the index after the value that starts at i, which is inside text.
func SkipValue(text []byte, i int) int {
	switch text[i] {
	case '"':
		return skipString(text, i)
	case '{', '[':
		return skipNested(text, i)
	}
	for i++; i < len(text) && text[i] > ' ' && text[i] != ',' && text[i] != '}' && text[i] != ']'; {
		i++
	}
	return i
}

func skipNested(text []byte, i int) int {
	for depth := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = skipString(text, i) - 1
		case '{', '[':
			depth++
		case '}', ']':
			if depth--; depth == 0 {
				return i + 1
			}
		}
	}
	return len(text)
}

// NextMember reads a key, from the end of the previous value or from behind the opening brace.
// It returns the key with its escapes, and the index of the value. After the last member, ok is
// false and at is the index after the object.
func NextMember(text []byte, i int) (key []byte, at int, ok bool) {
	for i < len(text) && (text[i] == ',' || text[i] <= ' ') {
		i++
	}
	if i >= len(text) || text[i] != '"' {
		return nil, min(i+1, len(text)), false
	}
	end := skipString(text, i)
	for at = end; at < len(text) && (text[at] == ':' || text[at] <= ' '); {
		at++
	}
	if at == len(text) {
		return nil, at, false
	}
	return text[i+1 : end-1], at, true
}

// Members yields the first members of the object that starts text, until one has none of the keys.
func Members(text []byte, keys ...string) iter.Seq2[string, []byte] {
	return func(yield func(key string, value []byte) bool) {
		for i := 1; ; {
			key, at, ok := NextMember(text, i)
			known := slices.IndexFunc(keys, func(k string) bool { return k == string(key) })
			if !ok || known < 0 {
				return
			}
			i = SkipValue(text, at)
			if !yield(keys[known], text[at:i]) {
				return
			}
		}
	}
}

// Pair returns the elements of the array that starts text, if it has two, and no white space between them.
func Pair(text []byte) (first, second []byte, ok bool) {
	if len(text) < len("[1,2]") {
		return nil, nil, false
	}
	comma := SkipValue(text, 1)
	if comma+1 >= len(text) || text[comma] != ',' {
		return nil, nil, false
	}
	end := SkipValue(text, comma+1)
	return text[1:comma], text[comma+1 : end], string(text[end:]) == "]"
}

// Items yields the members of the object, or the elements of the array, that starts text.
// A key has its escapes, and the key of an element is nil.
func Items(text []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for i := 1; ; {
			var key []byte
			var at int
			var ok bool
			if text[0] == '{' {
				key, at, ok = NextMember(text, i)
			} else {
				at, ok = nextElement(text, i)
			}
			if !ok {
				return
			}
			i = SkipValue(text, at)
			if !yield(key, text[at:i]) {
				return
			}
		}
	}
}

// nextElement returns the index of a value, from the end of the previous value or from behind the
// opening bracket.
func nextElement(text []byte, i int) (at int, ok bool) {
	for i < len(text) && (text[i] == ',' || text[i] <= ' ') {
		i++
	}
	return i, i < len(text) && text[i] != ']'
}

// Text returns a value as a label shows it: the content of a string, nothing for null, and else
// the JSON itself. A string with escapes is appended to *scratch; any other result aliases value.
func Text(value []byte, scratch *[]byte) []byte {
	if len(value) < 2 || value[0] != '"' {
		if string(value) == "null" {
			return nil
		}
		return value
	}
	return Unescaped(value[1:len(value)-1], scratch)
}

// Unescaped decodes the escapes in the content of a string, or in a whole JSON text, which has
// backslashes only in its strings. Without an escape the result is s, and else a part of *scratch.
func Unescaped(s []byte, scratch *[]byte) []byte {
	i := bytes.IndexByte(s, '\\')
	if i < 0 {
		return s
	}
	out, from := *scratch, len(*scratch)
	for ; i >= 0 && i+1 < len(s); i = bytes.IndexByte(s, '\\') {
		if s[i+1] == '"' { // the most common escape, as in a line of logfmt
			out = append(out, s[:i+1]...)
			out[len(out)-1], s = '"', s[i+2:]
			continue
		}
		r, n := Escape(s[i:])
		out = utf8.AppendRune(append(out, s[:i]...), r)
		s = s[i+n:]
	}
	*scratch = append(out, s...)
	return (*scratch)[from:]
}

// Escape decodes the escape at the start of s, which has at least two bytes. An unpaired surrogate
// becomes U+FFFD.
func Escape(s []byte) (r rune, size int) {
	switch s[1] {
	case 'b':
		return '\b', 2
	case 'f':
		return '\f', 2
	case 'n':
		return '\n', 2
	case 'r':
		return '\r', 2
	case 't':
		return '\t', 2
	case 'u':
		r, ok := codeUnit(s)
		if !ok {
			return utf8.RuneError, 2
		}
		if !utf16.IsSurrogate(r) {
			return r, 6
		}
		low, _ := codeUnit(s[6:])
		if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
			return r, 6
		}
		return r, 12
	}
	return rune(s[1]), 2
}

// codeUnit decodes \u and four hexadecimal digits.
func codeUnit(s []byte) (r rune, ok bool) {
	if len(s) < 6 || s[0] != '\\' || s[1] != 'u' {
		return 0, false
	}
	for _, b := range s[2:6] {
		switch lower := b | 0x20; {
		case '0' <= b && b <= '9':
			r = r<<4 | rune(b-'0')
		case 'a' <= lower && lower <= 'f':
			r = r<<4 | rune(lower-'a'+10)
		default:
			return 0, false
		}
	}
	return r, true
}
