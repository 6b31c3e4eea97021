package loosejson_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/input/loosejson"
)

func TestCheckCounts(t *testing.T) {
	const accepted = "accepted"
	members := func(n int) string { return `{"map":{` + strings.Repeat(`"k":1,`, n-2) + `"k":1}}` }
	for text, want := range map[string]string{
		``:                              accepted,
		`{"a":[1,2,3]}`:                 accepted,
		`{"a":[ ],"b":[{},{},{ }]}`:     accepted,
		`{"a":"[1,2,3,4,\",5,6,7,8]"}`:  accepted,
		`]],,}"`:                        accepted,
		`{"`:                            accepted,
		members(96):                     accepted,
		members(97):                     "object members in map",
		`{"a":[1,2,3,4]}`:               "array elements in a",
		`{"x":1, "a" : [ {},{},{},{} `:  "array elements in a",
		`{"a":[1,2],"a":[3,4]}`:         "array elements in a",
		`{"a":[{"b":[1]},{"b":[null]}]`: "array elements in a",
		`{"a":"\\","b":["","","",""]}`:  "array elements in b",
		`[[[[[`:                         "array elements in ",
	} {
		got := accepted
		if many, ok := errors.AsType[*loosejson.TooManyError](loosejson.CheckCounts([]byte(text), 3)); ok {
			got = many.What + " in " + many.Field
		}
		if got != want {
			t.Errorf("%.60s: %s, want %s", text, got, want)
		}
	}
}
