package event

import (
	"fmt"
	"strings"
)

// PickMax is how many fields Pick finds at a time.
const PickMax = 16

// Pick checks that text is one JSON object and finds fields of it: found[i] is the JSON of
// the one that names[i] leads to, nil if there is none. a.b is the field of that name, or
// b inside a. Of fields that are there twice the last one counts, as for most who read
// JSON. The error is a *FieldError.
func Pick(text []byte, names []string, found [][]byte) error {
	clear(found)
	s := scanner{text: text}
	s.space()
	if s.at == len(text) || text[s.at] != '{' {
		return &FieldError{Reason: "an event must be a JSON object"}
	}
	if err := s.pick(names, found, trail{}, 0); err != nil {
		return err
	}
	s.space()
	if s.at < len(text) {
		return &FieldError{Reason: fmt.Sprintf("unexpected data after the event at byte %d", s.at)}
	}
	return nil
}

// trail tells of each name how much of it has led to the object at hand; astray: it leads
// elsewhere.
type trail [PickMax]int

const astray = -1

// pick walks an object that names lead to.
func (s *scanner) pick(names []string, found [][]byte, at trail, depth int) error {
	s.at++
	s.space()
	if s.take('}') {
		return nil
	}
	for {
		name, escaped, err := s.walkString()
		if err != nil {
			return err
		}
		if escaped {
			if plain, err := unescape(name); err == nil {
				name = plain
			}
		}
		s.space()
		if !s.take(':') {
			return s.syntax()
		}
		s.space()
		if err := s.pickField(string(name), names, found, &at, depth); err != nil {
			return err
		}
		s.space()
		if s.take('}') {
			return nil
		}
		if !s.take(',') {
			return s.syntax()
		}
		s.space()
	}
}

// pickField walks a field's value, and notes it where a name ends here.
func (s *scanner) pickField(name string, names []string, found [][]byte, at *trail, depth int) error {
	inside, deeper := trail{}, false
	for i, want := range names {
		inside[i] = astray
		if at[i] != astray && strings.HasPrefix(want[at[i]:], name) && strings.HasPrefix(want[at[i]+len(name):], ".") {
			inside[i], deeper = at[i]+len(name)+1, true
		}
	}
	from, err := s.at, error(nil)
	if deeper && depth < depthMax && s.at < len(s.text) && s.text[s.at] == '{' {
		err = s.pick(names, found, inside, depth+1)
	} else {
		err = s.value(depth + 1)
	}
	for i, want := range names {
		if at[i] != astray && want[at[i]:] == name {
			found[i] = s.text[from:s.at:s.at]
		}
	}
	return err
}

// Plain is the text of a JSON value: what is inside a string, or the value as it stands.
// The error is a *FieldError.
func Plain(value []byte) ([]byte, error) {
	s := scanner{text: value}
	return s.textOrValue()
}

// Array is the JSON of an array that Pick has found, of which Next takes one value after
// the other.
type Array []byte

// Next takes the first value; false: there is none, or this is no array.
func (a *Array) Next() ([]byte, bool) {
	s := scanner{text: *a}
	s.space()
	if !s.take('[') && !s.take(',') {
		return nil, false
	}
	s.space()
	from := s.at
	if s.value(0) != nil {
		return nil, false
	}
	*a = s.text[s.at:]
	return s.text[from:s.at:s.at], true
}
