package parse

import "strings"

// Split cuts a script into statements, each from its first word to before its semicolon.
// A batch is one statement. rest is a last one that has not ended; it is empty if only
// spaces and comments are left.
func Split(script string) (statements []string, rest string) {
	for at := 0; ; {
		first := scan(script, at)
		end := endOf(script, first)
		if end.kind == tokenEnd {
			return statements, script[first.at:]
		}
		if end.at > first.at {
			statements = append(statements, script[first.at:end.at])
		}
		at = end.end()
	}
}

// endOf returns the token that ends the statement which begins with t.
func endOf(script string, t token) token {
	inBatch := t.is("BEGIN")
	for t.kind != tokenEnd && (inBatch || !t.is(";")) {
		inBatch = inBatch && !t.is("APPLY")
		t = scan(script, t.end())
	}
	return t
}

// HasPassword reports whether there may be a password in a text, which need not be valid CQL.
// Such a text belongs in no log and no history.
func HasPassword(text string) bool { return strings.Contains(strings.ToLower(text), "password") }
