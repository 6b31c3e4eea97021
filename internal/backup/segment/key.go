package segment

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// Key is a position in a table. Keys sort as bytes in the order of a scan:
//
//	token                                       before all partitions of a token
//	token | length | partition | 0 | suffix     a row
//	token | length | partition | 1              the static row, after the partition's other rows
//
// The static row comes last because a scan that resumes inside a partition can always report it
// at the partition's end, whichever rows have been deleted since.
type Key []byte

const (
	tokenSize  = 8
	lengthSize = 2

	markRow = 0
	markEnd = 1
)

// TokenKey returns the key before all partitions of a token.
func TokenKey(t token.Token) Key { return record.AppendTokenPrefix(nil, t) }

// AppendRowKey appends the key of a row.
func AppendRowKey(dst Key, t token.Token, partition, suffix []byte) Key {
	return append(append(record.AppendPartition(dst, t, partition), markRow), suffix...)
}

// AppendEndKey appends the last key of a partition, which is that of its static row.
func AppendEndKey(dst Key, t token.Token, partition []byte) Key {
	return append(record.AppendPartition(dst, t, partition), markEnd)
}

// Position is a parsed key. Its slices alias the key.
type Position struct {
	Token     token.Token
	Partition []byte // nil: before all partitions of the token
	Suffix    []byte // nil: the end of the partition
}

var errKey = errors.New("not a key of a segment")

// Parse takes a key apart. The empty key is the beginning of the table.
func (k Key) Parse() (Position, error) {
	switch {
	case len(k) == 0:
		return Position{Token: token.Min}, nil
	case len(k) == tokenSize:
		return Position{Token: k.token()}, nil
	case len(k) <= tokenSize+lengthSize:
		return Position{}, errKey
	}
	length := int(binary.BigEndian.Uint16(k[tokenSize:]))
	rest := k[tokenSize+lengthSize:]
	if len(rest) <= length {
		return Position{}, errKey
	}
	p := Position{Token: k.token(), Partition: rest[:length]}
	switch mark, suffix := rest[length], rest[length+1:]; {
	case mark == markRow:
		p.Suffix = suffix
	case mark != markEnd || len(suffix) > 0:
		return Position{}, errKey
	}
	return p, nil
}

func (k Key) token() token.Token { return token.FromOrdinal(binary.BigEndian.Uint64(k)) }

// Span is the keys above After, up to and including Until. The zero value is a whole table.
type Span struct {
	After Key `json:"after,omitempty"`
	Until Key `json:"until,omitempty"` // empty: the end of the table
}

// Check returns an error unless both keys are well-formed and in order.
func (s Span) Check() error {
	_, badAfter := s.After.Parse()
	_, badUntil := s.Until.Parse()
	switch {
	case badAfter != nil || badUntil != nil:
		return errKey
	case !s.ExtendsBeyond(s.After):
		return errors.New("the span ends before it begins")
	}
	return nil
}

// Includes reports whether a key above After is in the span.
func (s Span) Includes(k Key) bool { return len(s.Until) == 0 || bytes.Compare(k, s.Until) <= 0 }

// ExtendsBeyond reports whether the span ends after a key.
func (s Span) ExtendsBeyond(k Key) bool { return len(s.Until) == 0 || bytes.Compare(k, s.Until) < 0 }

// Tokens returns the first and the last token that a valid span touches.
func (s Span) Tokens() (first, last token.Token) {
	first, last = token.Min, token.Max
	if len(s.After) > 0 {
		first = s.After.token()
	}
	if len(s.Until) > 0 {
		last = s.Until.token()
	}
	return first, last
}

// Width is the distance between a valid span's first and last token. It is 0 inside a partition.
func (s Span) Width() uint64 {
	first, last := s.Tokens()
	return last.Ordinal() - first.Ordinal()
}

// Cut divides a valid span after a positive number of tokens. It returns false unless the rest is
// at least as wide.
func (s Span) Cut(tokens uint64) (first, rest Span, ok bool) {
	if s.Width()/2 < tokens {
		return s, Span{}, false
	}
	from, _ := s.Tokens()
	middle := TokenKey(token.FromOrdinal(from.Ordinal() + tokens))
	return Span{After: s.After, Until: middle}, Span{After: middle, Until: s.Until}, true
}
