// Package cqlname reads the name of a table or keyspace on a command line. A name is read as CQL
// reads it: in lower case, unless it is in double quotes. But a table that has exactly the name
// that was typed comes first, because commands print names without quotes, and shells remove them.
//
// A name in the catalog is KEYSPACE or KEYSPACE.TABLE, of letters, digits and underscores.
package cqlname

import (
	"regexp"
	"slices"
	"strings"
)

const identifier = `\s*("[^"]+"|\w+)\s*`

var qualified = regexp.MustCompile(`^` + identifier + `(?:\.` + identifier + `)?$`)

// Resolve returns the catalog's spelling of a name. known has the names of tables or keyspaces.
func Resolve(typed string, known []string) string {
	exact := func(name string) bool { return name == typed || strings.HasPrefix(name, typed+".") }
	if slices.ContainsFunc(known, exact) {
		return typed
	}
	return Read(typed)
}

// ResolveAll is Resolve for several names.
func ResolveAll(typed, known []string) (names []string) {
	for _, name := range typed {
		names = append(names, Resolve(name, known))
	}
	return names
}

// Ambiguous reports whether the result of Resolve depends on the names that are known.
func Ambiguous(typed string) bool {
	return !strings.Contains(typed, `"`) && Read(typed) != typed
}

// Read reads a name as CQL does. Text that is no name is returned as it is, and names nothing.
func Read(typed string) string {
	parts := qualified.FindStringSubmatch(typed)
	switch {
	case parts == nil:
		return typed
	case parts[2] == "":
		return readIdentifier(parts[1])
	}
	return readIdentifier(parts[1]) + "." + readIdentifier(parts[2])
}

func readIdentifier(text string) string {
	if strings.HasPrefix(text, `"`) {
		return strings.Trim(text, `"`)
	}
	return strings.ToLower(text)
}

// Argument writes a name of the catalog for a command line in a shell. The result means that name
// even if no table has it yet.
func Argument(name string) string {
	if name == strings.ToLower(name) {
		return name
	}
	return `'"` + strings.ReplaceAll(name, ".", `"."`) + `"'`
}
