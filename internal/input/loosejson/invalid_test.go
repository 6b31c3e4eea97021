package loosejson

import (
	"encoding/json"
	"math/rand/v2"
	"regexp"
	"strconv"
	"testing"
	"unicode/utf8"
)

func TestEscapesCanBeReversed(t *testing.T) {
	pieces := []string{"a", " ", "ü", "😀", "\uFFFD", "\xfc", "\xc3", "\xbc", "\xf0\x9f", "\xed\xa0\x80"}
	escapes := regexp.MustCompile(`\\x[89A-F][0-9A-F]`)
	reverse := func(text string) string {
		return escapes.ReplaceAllStringFunc(text, func(escape string) string {
			b, _ := strconv.ParseUint(escape[2:], 16, 8)
			return string([]byte{byte(b)})
		})
	}
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		text := ""
		for range random.IntN(8) {
			text += pieces[random.IntN(len(pieces))]
		}
		if escaped := EscapeInvalid([]byte(text)); !utf8.Valid(escaped) || reverse(string(escaped)) != text {
			t.Fatalf("%q becomes %q", text, escaped)
		}
		var object struct{ A string }
		escaped := EscapeInvalid([]byte(`{"a":"` + text + `"}`))
		if err := json.Unmarshal(escaped, &object); err != nil || reverse(object.A) != text {
			t.Fatalf("%q in JSON becomes %q: %v", text, escaped, err)
		}
	}
}
