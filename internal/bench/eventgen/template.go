package eventgen

import (
	"strconv"
	"strings"
)

// A template is the JSON of one kind of event, with fields in angle brackets:
//
//	<int 10 99>    a uniform number in that range
//	<skew 1 5000>  a number in that range, usually near its start
//	<one a|b|c>    one of these, usually the first
//	<host 1 255>   a number in that range that is constant for the stream
//	<pool 12>      32 hex digits, one of 12 values: a tenant or a user
//	<uuid>         a random UUID, which consecutive events of a request share
//	<hex 16>       that many random hex digits, shared likewise
type template struct {
	kind   string
	fields []field
	tail   string
}

type field struct {
	before    string
	name      fieldName
	low, high int
	choices   []string
}

type fieldName int

const (
	fieldInt fieldName = iota + 1
	fieldSkew
	fieldOne
	fieldHost
	fieldPool
	fieldUUID
	fieldHex
)

var fieldNames = map[string]fieldName{
	"int": fieldInt, "skew": fieldSkew, "one": fieldOne, "host": fieldHost, "pool": fieldPool, "uuid": fieldUUID, "hex": fieldHex,
}

// parse panics on a bad template: they are constants of this package.
func parse(kind, text string) *template {
	t := &template{kind: kind}
	for {
		before, rest, found := strings.Cut(text, "<")
		if !found {
			t.tail = text
			return t
		}
		var spec string
		spec, text, _ = strings.Cut(rest, ">")
		name, args, _ := strings.Cut(spec, " ")
		f := field{before: before, name: fieldNames[name]}
		switch f.name {
		case 0:
			panic("eventgen: unknown field <" + spec + ">")
		case fieldOne:
			f.choices = strings.Split(args, "|")
		default:
			low, high, _ := strings.Cut(args, " ")
			f.low, _ = strconv.Atoi(low)
			f.high, _ = strconv.Atoi(high)
		}
		t.fields = append(t.fields, f)
	}
}

// sources are where the values of one event come from.
type sources struct {
	seed                 uint64
	host, request, event random
}

func (t *template) append(dst []byte, s *sources) []byte {
	for i := range t.fields {
		f := &t.fields[i]
		dst = f.append(append(dst, f.before...), s)
	}
	return append(dst, t.tail...)
}

func (f *field) append(dst []byte, s *sources) []byte {
	span := f.high - f.low + 1
	switch f.name {
	case fieldInt:
		return strconv.AppendInt(dst, int64(f.low+s.event.below(span)), 10)
	case fieldSkew:
		return strconv.AppendInt(dst, int64(f.low+s.event.skewed(span)), 10)
	case fieldOne:
		return append(dst, f.choices[s.event.skewed(len(f.choices))]...)
	case fieldHost:
		r := s.host + random(f.high) // the same field has the same value in every template
		return strconv.AppendInt(dst, int64(f.low+r.below(span)), 10)
	case fieldPool:
		r := newRandom(s.seed, forPool, uint64(f.low)<<32|uint64(s.event.skewed(f.low)))
		return appendHex(dst, &r, 32)
	case fieldUUID:
		r := s.request
		dst = append(appendHex(dst, &r, 8), '-')
		dst = append(appendHex(dst, &r, 4), '-', '4')
		dst = append(appendHex(dst, &r, 3), '-', "89ab"[r.below(4)])
		dst = append(appendHex(dst, &r, 3), '-')
		return appendHex(dst, &r, 12)
	default:
		r := s.request
		return appendHex(dst, &r, f.low)
	}
}

func appendHex(dst []byte, r *random, digits int) []byte {
	var bits uint64
	for i := range digits {
		if i%16 == 0 {
			bits = r.next()
		}
		dst = append(dst, "0123456789abcdef"[bits&15])
		bits >>= 4
	}
	return dst
}
