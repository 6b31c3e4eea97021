package causes

import (
	"slices"
	"strings"
	"unicode"
)

// closest returns the label that a name or a path most probably means, or "".
func closest(wanted string, labels []string) string {
	plain := plainName(wanted)
	if plain == "" {
		return ""
	}
	for _, resembles := range []func(label string) bool{
		func(label string) bool { return plainName(label) == plain },            // @timestamp, log.level, statusCode
		func(label string) bool { return strings.HasSuffix(label, "_"+wanted) }, // a nested field
		func(label string) bool { return strings.HasPrefix(label, wanted+"_") }, // an object
		func(label string) bool { return len(plain) > 3 && oneTypo(plainName(label), plain) },
	} {
		if i := slices.IndexFunc(labels, resembles); i >= 0 {
			return labels[i]
		}
	}
	return ""
}

// plainName keeps only the ASCII letters and digits of a name, in lower case.
func plainName(name string) string {
	return strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// oneTypo reports whether two names differ only by one added or changed letter, or by two swapped letters.
func oneTypo(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	swapped := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	return swapped || len(a) <= 1 && len(b) <= 1
}
