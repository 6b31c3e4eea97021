package moves

import (
	"maps"
	"testing"
)

func TestParseFactors(t *testing.T) {
	for _, c := range []struct {
		argument    string
		datacenters []string
		want        map[string]int
	}{
		{"3", []string{"dc1"}, map[string]int{"dc1": 3}},
		{"3", []string{""}, map[string]int{"": 3}},
		{"a=3,b=2", []string{"a", "b"}, map[string]int{"a": 3, "b": 2}},
		{"3", []string{"a", "b"}, nil},
		{"0", []string{"a"}, nil},
		{"x", []string{"a"}, nil},
		{"a=", []string{"a"}, nil},
		{"a=3,a=2", []string{"a"}, nil},
		{"a=3,", []string{"a"}, nil},
		{"c=3", []string{"a"}, nil},
	} {
		got, err := ParseFactors(c.argument, c.datacenters)
		if (err == nil) != (c.want != nil) || !maps.Equal(got, c.want) {
			t.Errorf("%s of %q: %v %v", c.argument, c.datacenters, got, err)
		}
	}
}
