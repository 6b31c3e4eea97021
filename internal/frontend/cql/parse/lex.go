package parse

import "strings"

type tokenKind uint8

const (
	tokenEnd tokenKind = iota
	tokenWord
	tokenSymbol // also any character that CQL has no use for
	tokenQuoted // a name in double quotes
	tokenOpen   // a string, name or comment that is not closed

	// The literals. Numbers have no sign.
	tokenString
	tokenUUID
	tokenHex
	tokenInteger
	tokenFloat
	tokenDuration
)

var literalKinds = [...]Kind{
	tokenString: String, tokenUUID: UUID, tokenHex: Hex, tokenInteger: Integer, tokenFloat: Float, tokenDuration: Duration,
}

type token struct {
	kind tokenKind
	at   int
	text string // as it is written
}

func (t token) end() int { return t.at + len(t.text) }

// is reports whether the token is a keyword or symbol.
func (t token) is(text string) bool {
	return len(t.text) == len(text) && strings.EqualFold(t.text, text)
}

// value returns what a token stands for: quotes are taken off, and words are in lower case.
func (t token) value() string {
	switch {
	case t.kind == tokenWord:
		return strings.ToLower(t.text)
	case t.kind == tokenQuoted:
		return strings.ReplaceAll(t.text[1:len(t.text)-1], `""`, `"`)
	case t.kind != tokenString:
		return t.text
	case t.text[0] == '$':
		return t.text[2 : len(t.text)-2]
	}
	return strings.ReplaceAll(t.text[1:len(t.text)-1], "''", "'")
}

// scan returns the first token from an offset on. It has no state, so looking ahead is scanning again.
func scan(text string, at int) token {
	for at < len(text) {
		n := blank(text[at:])
		if n == 0 {
			kind, n := measure(text[at:])
			return token{kind, at, text[at : at+n]}
		}
		at += n
	}
	return token{kind: tokenEnd, at: at}
}

// blank returns the length of the space or comment that s begins with.
func blank(s string) int {
	switch {
	case s[0] == ' ' || s[0] == '\n' || s[0] == '\t' || s[0] == '\r':
		return 1
	case strings.HasPrefix(s, "--") || strings.HasPrefix(s, "//"):
		return skip(s, 2, func(c byte) bool { return c != '\n' && c != '\r' })
	case strings.HasPrefix(s, "/*"):
		if n := strings.Index(s[2:], "*/"); n >= 0 {
			return n + 4
		}
	}
	return 0
}

// measure returns kind and length of the token that s begins with.
func measure(s string) (tokenKind, int) {
	const uuid, period = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx", "P9999-99-99T99:99:99"
	switch c := s[0]; {
	case fits(s, uuid):
		return tokenUUID, len(uuid)
	case c == 'P' && fits(s, period):
		return tokenDuration, len(period)
	case isLetter(c):
		return tokenWord, skip(s, 1, func(c byte) bool { return isLetter(c) || isDigit(c) || c == '_' })
	case isDigit(c):
		return measureNumber(s)
	case c == '\'':
		return measureQuoted(s, tokenString)
	case c == '"':
		return measureQuoted(s, tokenQuoted)
	case c >= 0x80:
		return tokenSymbol, skip(s, 1, func(c byte) bool { return c >= 0x80 })
	}
	switch s[:min(2, len(s))] {
	case "<=", ">=", "!=", "+=", "-=", "..":
		return tokenSymbol, 2
	case "$$":
		if n := strings.Index(s[2:], "$$"); n >= 0 {
			return tokenString, n + 4
		}
		return tokenOpen, len(s)
	case "/*":
		return tokenOpen, len(s)
	}
	return tokenSymbol, 1
}

// measureQuoted finds the closing quote. One that is doubled stands for itself.
func measureQuoted(s string, kind tokenKind) (tokenKind, int) {
	n := 0
	for byteAt(s, n) == s[0] {
		inner := strings.IndexByte(s[n+1:], s[0])
		if inner < 0 {
			return tokenOpen, len(s)
		}
		n += inner + 2
	}
	return kind, n
}

func measureNumber(s string) (tokenKind, int) {
	if s[0] == '0' && lower(byteAt(s, 1)) == 'x' {
		return tokenHex, skip(s, 2, isHex)
	}
	if n := measureDuration(s); n > 0 {
		return tokenDuration, n
	}
	kind, n := tokenInteger, skip(s, 0, isDigit)
	if byteAt(s, n) == '.' && (byteAt(s, n+1) != '.' || byteAt(s, n+2) == '.') { // 1..2 is a slice, and so is 1...2
		kind, n = tokenFloat, skip(s, n+1, isDigit)
	}
	if lower(byteAt(s, n)) == 'e' {
		digits := n + 1
		if c := byteAt(s, digits); c == '+' || c == '-' {
			digits++
		}
		if end := skip(s, digits, isDigit); end > digits {
			return tokenFloat, end
		}
	}
	return kind, n
}

// measureDuration returns the length of the numbers with units that s begins with.
func measureDuration(s string) (n int) {
	for isDigit(byteAt(s, n)) {
		digits := skip(s, n, isDigit)
		unit := measureUnit(s[digits:])
		if unit == 0 {
			break
		}
		n = digits + unit
	}
	return n
}

func measureUnit(s string) int {
	if byteAt(s, 0) < 'A' {
		return 0
	}
	for _, unit := range [...]string{"mo", "ms", "us", "µs", "ns", "y", "w", "d", "h", "m", "s"} {
		if len(s) >= len(unit) && strings.EqualFold(s[:len(unit)], unit) {
			return len(unit)
		}
	}
	return 0
}

// fits reports whether s begins as a pattern, in which 9 is a digit and x a hexadecimal one.
func fits(s, pattern string) bool {
	for i := range len(pattern) {
		c := byteAt(s, i)
		switch want := pattern[i]; {
		case want == 'x' && isHex(c), want == '9' && isDigit(c), want != 'x' && c == want:
		default:
			return false
		}
	}
	return true
}

func skip(s string, at int, while func(byte) bool) int {
	for at < len(s) && while(s[at]) {
		at++
	}
	return at
}

func byteAt(s string, at int) byte {
	if at < len(s) {
		return s[at]
	}
	return 0
}

func lower(letter byte) byte { return letter | 0x20 }
func isLetter(c byte) bool   { return 'a' <= lower(c) && lower(c) <= 'z' }
func isDigit(c byte) bool    { return '0' <= c && c <= '9' }
func isHex(c byte) bool      { return isDigit(c) || 'a' <= lower(c) && lower(c) <= 'f' }
