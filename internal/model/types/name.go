package types

import "strings"

var reserved = func() map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(`add allow alter and apply asc authorize batch begin by columnfamily create
		delete desc describe drop entries execute from full grant if in index infinity insert into is keyspace limit
		materialized modify nan norecursive not null of on or order primary rename revoke schema select set table to
		token truncate unlogged update use using view where with`) {
		set[word] = true
	}
	return set
}()

// Reserved reports whether a word, in lower case, is a name only in quotes.
func Reserved(word string) bool { return reserved[word] }

// Quote returns a name as CQL writes it: in double quotes if it would else be read as something other.
func Quote(name string) string {
	if plain(name) && !Reserved(name) && name != "true" && name != "false" {
		return name
	}
	return quoted(name)
}

func quoted(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

func plain(name string) bool {
	for i, c := range name {
		if (c < 'a' || c > 'z') && (i == 0 || c != '_' && (c < '0' || c > '9')) {
			return false
		}
	}
	return name != ""
}

// JSONName returns the key that a column or field has in JSON: one that is not all
// lower case is in double quotes there too.
func JSONName(name string) string {
	if name == strings.ToLower(name) && !strings.HasPrefix(name, `"`) {
		return name
	}
	return quoted(name)
}

// FromJSONName is the inverse of JSONName. A key without quotes may be in any case.
func FromJSONName(key string) string {
	if n := len(key); n >= 2 && key[0] == '"' && key[n-1] == '"' {
		return strings.ReplaceAll(key[1:n-1], `""`, `"`)
	}
	return strings.ToLower(key)
}
