package access

import (
	"fmt"
	"strings"
)

const (
	bucketMark  = "bucket:" // begins the text of a scope of buckets
	bucketTable = "kv"
)

// Bucket is one bucket of keys and values, or all of them if the name is empty.
func Bucket(name string) Scope {
	return Scope{Keyspace: "dunlin", Table: bucketTable, Bucket: name, Prefix: name == ""}
}

// Buckets is those whose names begin alike. Even all of them are less than their table, which CQL asks for.
func Buckets(prefix string) Scope {
	s := Bucket(prefix)
	s.Prefix = true
	return s
}

// OfBuckets reports whether the scope is one that Bucket or Buckets returns.
func (s Scope) OfBuckets() bool { return s.Bucket != "" || s.Prefix && s.Table == bucketTable }

// parseBuckets reads what follows bucketMark. A final star makes a prefix, unless a backslash
// escapes it. Other backslashes directly before that star are doubled.
func parseBuckets(text string) Scope {
	escaped, starred := strings.CutSuffix(text, "*")
	if !starred {
		return Bucket(text)
	}
	stem := strings.TrimRight(escaped, `\`)
	backslashes := len(escaped) - len(stem)
	stem += strings.Repeat(`\`, backslashes/2)
	if backslashes%2 == 1 {
		return Bucket(stem + "*")
	}
	return Buckets(stem)
}

// bucketText is the inverse of parseBuckets.
func (s Scope) bucketText() string {
	stem, end := s.Bucket, "*"
	if !s.Prefix {
		var starred bool
		if stem, starred = strings.CutSuffix(stem, "*"); !starred {
			return stem
		}
		end = `\*`
	}
	backslashes := stem[len(strings.TrimRight(stem, `\`)):]
	return stem + backslashes + end
}

func (s Scope) bucketWords() string {
	switch {
	case s.Bucket == "":
		return "all buckets"
	case s.Prefix:
		return fmt.Sprintf("the buckets that begin with %q", s.Bucket)
	}
	return fmt.Sprintf("bucket %q", s.Bucket)
}
