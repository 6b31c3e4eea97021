// Package vectors runs the test vectors in sdk/vectors, which all clients share. The README there
// gives their form. No part of a file goes untested: a kind or field that the runner does not know fails.
package vectors

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"testing"
)

// Kind computes the result of one case from its field "given".
type Kind func(t *testing.T, given json.RawMessage) any

// Of makes a Kind that fails on a field which G lacks.
func Of[G any](compute func(*testing.T, G) any) Kind {
	return func(t *testing.T, text json.RawMessage) any {
		var given G
		if err := decode(text, &given); err != nil {
			t.Fatalf("given: %v", err)
		}
		return compute(t, given)
	}
}

type vector struct {
	Name        string
	Given, Want json.RawMessage
}

// Run runs each case of a file as a subtest. The result, as JSON, must equal the case's field "want".
func Run(t *testing.T, path string, kinds map[string]Kind) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	file, err := parse(text, kinds)
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	for kind, cases := range file {
		for _, v := range cases {
			t.Run(kind+"/"+v.Name, func(t *testing.T) {
				t.Helper()
				got, err := json.Marshal(kinds[kind](t, v.Given))
				if err != nil {
					t.Fatal(err)
				}
				if !sameJSON(got, v.Want) {
					t.Errorf("got %s, want %s", got, v.Want)
				}
			})
		}
	}
}

// parse refuses a file of which a part would go untested, or that leaves a kind without cases.
func parse(text []byte, kinds map[string]Kind) (file map[string][]vector, err error) {
	if err := decode(text, &file); err != nil {
		return nil, err
	}
	for kind := range kinds {
		if len(file[kind]) == 0 {
			return nil, fmt.Errorf("the kind %q has no cases", kind)
		}
	}
	for kind, cases := range file {
		if kinds[kind] == nil {
			return nil, fmt.Errorf("the kind %q is unknown: add it to the runners of all clients", kind)
		}
		for _, v := range cases {
			if v.Name == "" || v.Given == nil || v.Want == nil {
				return nil, errors.New("each case needs the fields name, given and want")
			}
		}
	}
	return file, nil
}

func decode(text []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode(into)
}

func sameJSON(a, b []byte) bool {
	var x, y any
	return json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
}
