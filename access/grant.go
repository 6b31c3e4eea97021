package access

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Right is something that a user may do.
type Right uint8

// The rights. Write includes Append, and Admin all others.
const (
	Read    Right = iota + 1
	Append        // add events, stamped by the node
	Write         // add, overwrite and delete
	Define        // create, alter and drop keyspaces, tables and types
	Admin         // use the admin port
	Monitor       // read the metrics
)

var rightNames = [...]string{Read: "read", Append: "append", Write: "write", Define: "define", Admin: "admin", Monitor: "monitor"}

// String names the right.
func (r Right) String() string { return rightNames[r] }

// MarshalText writes its name.
func (r Right) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText reads its name.
func (r *Right) UnmarshalText(text []byte) error {
	i := slices.Index(rightNames[:], string(text))
	if i < 1 {
		return fmt.Errorf("%q is not a permission: use read, append, write, define, monitor or admin", text)
	}
	*r = Right(i)
	return nil
}

func (r Right) includes(o Right) bool { return r == o || r == Admin || r == Write && o == Append }

// Scope is what a right is on. The zero Scope is nothing.
type Scope struct {
	Keyspace string // "*": all
	Table    string // empty: all of the keyspace
	Stream   string // empty: all of the table
	Prefix   bool   // Stream or Bucket is what names begin with
	Bucket   string // in place of Stream: see OfBuckets
}

// Everything is all keyspaces.
func Everything() Scope { return Scope{Keyspace: "*"} }

// Stream is one stream.
func Stream(name string) Scope { return Scope{Keyspace: "dunlin", Table: "events", Stream: name} }

// Streams is those whose names begin alike.
func Streams(prefix string) Scope {
	s := Stream(prefix)
	s.Prefix = prefix != ""
	return s
}

// ScopeForms tells people how a scope is written.
const ScopeForms = "STREAM, 'PREFIX*', bucket:NAME, 'bucket:PREFIX*', table:KEYSPACE.TABLE, keyspace:KEYSPACE, or 'keyspace:*' for everything"

// ParseScope reads one of ScopeForms. Names of streams that look like another form are
// written stream:NAME and prefix:NAME. The final star of a bucket's name is written \*.
func ParseScope(text string) (s Scope, err error) {
	kind, name, _ := strings.Cut(text, ":")
	switch {
	case kind == "keyspace" && name != "":
		s.Keyspace = name
	case kind == "table" && name != "":
		if s.Keyspace, s.Table, _ = strings.Cut(name, "."); s.Table == "" || s.Keyspace == "*" {
			s = Scope{}
		}
	case kind == "stream" && name != "":
		s = Stream(name)
	case kind == "prefix" && name != "":
		s = Streams(name)
	case strings.HasPrefix(text, bucketMark):
		if name != "" {
			s = parseBuckets(name)
		}
	case text != "":
		s = parseStreams(text)
	}
	if s.Keyspace == "" || !utf8.ValidString(text) {
		return Scope{}, fmt.Errorf("cannot grant a permission on %q: use %s", text, ScopeForms)
	}
	return s, nil
}

// parseStreams reads STREAM or PREFIX*.
func parseStreams(text string) Scope {
	if prefix, starred := strings.CutSuffix(text, "*"); starred {
		return Streams(prefix)
	}
	return Stream(text)
}

// String is the shortest text that ParseScope reads as s.
func (s Scope) String() string {
	short, long := s.Stream, "stream:"+s.Stream
	switch {
	case s.OfBuckets():
		return bucketMark + s.bucketText()
	case s.Table == "":
		return "keyspace:" + s.Keyspace
	case s.Stream == "":
		short, long = "*", "table:"+s.Keyspace+"."+s.Table
	case s.Prefix:
		short, long = s.Stream+"*", "prefix:"+s.Stream
	}
	if read, _ := ParseScope(short); read == s {
		return short
	}
	return long
}

// MarshalText writes String.
func (s Scope) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText is ParseScope.
func (s *Scope) UnmarshalText(text []byte) (err error) {
	*s, err = ParseScope(string(text))
	return err
}

// words names the scope in a sentence.
func (s Scope) words() string {
	switch {
	case s.OfBuckets():
		return s.bucketWords()
	case s.Prefix:
		return fmt.Sprintf("the streams that begin with %q", s.Stream)
	case s.Stream != "":
		return fmt.Sprintf("stream %q", s.Stream)
	case s == Streams(""):
		return "all streams"
	}
	return strings.Replace(s.String(), ":", " ", 1)
}

// Grant is a right on something. It holds for all that is in there.
type Grant struct {
	Right Right `json:"right"`
	On    Scope `json:"on"`
}

// Administer is the one grant of Admin: it is on everything.
func Administer() Grant { return Grant{Admin, Everything()} }

// Monitoring is the one grant of Monitor: the metrics are about everything.
func Monitoring() Grant { return Grant{Monitor, Everything()} }

// String is the flag of "dunlin user grant". People paste it into shells, and clients choose
// the names of streams and buckets: so it is quoted.
func (g Grant) String() string {
	if g.Right == Admin {
		return "--administrator"
	}
	if g.Right == Monitor {
		return "--monitor"
	}
	on := strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return unicode.ReplacementChar
		}
		return r
	}, g.On.String())
	flag := g.Right.String()
	if g.Right == Define {
		flag = "ddl"
	}
	return fmt.Sprintf("--%s '%s'", flag, strings.ReplaceAll(on, "'", `'\''`))
}

// Flags writes grants one behind the other.
func Flags(grants []Grant) string {
	flags := make([]string, len(grants))
	for i, g := range grants {
		flags[i] = g.String()
	}
	return strings.Join(flags, " ")
}
