package loosejson

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"
	"unicode/utf8"
)

func TestRepair(t *testing.T) {
	for text, want := range map[string]string{
		`{"a":"NaN \" \\ \u00fc ü","n":[1e5,null]}`: `{"a":"NaN \" \\ \u00fc ü","n":[1e5,null]}`,
		"{\"a\":\"Gr\xfc\xdfe\"}":                   `{"a":"Gr\\xFC\\xDFe"}`,
		"{\"a\":\t\"\t\x1b[0m\x00\"}":               "{\"a\":\t\"\\t\\u001b[0m\\u0000\"}",
		`[NaN,-nan,Infinity,+Inf,-inf,info]`:        `["NaN","NaN","Infinity","Infinity","-Infinity",info]`,
		`["C:\Users\\x","\x22\u12"]`:                `["C:\\Users\\x","\\x22\\u12"]`,
	} {
		got, changed := Repair(nil, []byte(text))
		if string(EscapeInvalidJSON(got)) != want || changed != (text != want) {
			t.Errorf("%q: %q (%v), want %q", text, got, changed, want)
		}
	}
}

// TestCheckAcceptsWhatRepairMends, as encoding/json judges it.
func TestCheckAcceptsWhatRepairMends(t *testing.T) {
	pieces := []string{"{", "}", "[", "]", ",", `"k":`, `"`, `"`, `\`, "u", "0", "12", "-", "+", ".", "e", "NaN", "null", " ", "\t", "\xff", "ü"}
	accepted := 0
	for seed := range uint64(30_000) {
		random := rand.New(rand.NewPCG(seed, 0))
		var text []byte
		for range 1 + random.IntN(6) {
			text = append(text, pieces[random.IntN(len(pieces))]...)
		}
		repaired, _ := Repair(nil, text)
		repaired = EscapeInvalidJSON(repaired)
		end, err := Check(text)
		ok := err == nil && len(bytes.TrimSpace(text[end:])) == 0
		if ok != (json.Valid(repaired) && utf8.Valid(repaired)) {
			t.Fatalf("%q, repaired %q: Check says %d, %v", text, repaired, end, err)
		}
		if ok {
			accepted++
		}
	}
	if accepted < 300 {
		t.Errorf("only %d texts were JSON", accepted)
	}
}

func TestMembersAndElements(t *testing.T) {
	var got []string
	for name, value := range Members([]byte(` { "a" : [ 1 , NaN , {"b":"]"} ] , "c":[], "d":{} }`)) {
		got = append(got, string(name))
		for element := range Elements(value) {
			got = append(got, string(element))
		}
		for name := range Members(value) {
			got = append(got, string(name))
		}
	}
	if want := []string{`"a"`, "1", "NaN", `{"b":"]"}`, `"c"`, `"d"`}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
