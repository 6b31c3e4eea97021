package pack

import (
	"bytes"
	"testing"

	"github.com/dunlindb/dunlin/ring/token"
)

func TestFilterHasItsTokensAndFewOthers(t *testing.T) {
	for _, n := range []int{0, 1, 42, 43, 10_000} {
		tokens := make([]token.Token, n)
		for i := range tokens {
			tokens[i] = token.Token(i) // the narrowest range there is
		}
		filter := AppendFilter([]byte("before"), tokens)[len("before"):]
		for _, tok := range tokens {
			if !MayContain(filter, tok) {
				t.Fatalf("a filter of %d tokens lacks %d", n, tok)
			}
		}
		const others = 50_000
		wrong := 0
		for i := range others {
			if MayContain(filter, token.Token(n+i)) {
				wrong++
			}
		}
		t.Logf("%d tokens: %d bytes, %.2f %% false positives", n, len(filter), 100*float64(wrong)/others)
		if wrong > others/100 {
			t.Errorf("a filter of %d tokens has too many false positives", n)
		}
	}
}

func TestUnreadableFilterHidesNothing(t *testing.T) {
	empty := AppendFilter(nil, nil)
	for _, filter := range [][]byte{nil, empty[:1], empty[:len(empty)-1], append([]byte{2}, empty[1:]...)} {
		if !MayContain(filter, 1) {
			t.Errorf("%x excludes a token", filter)
		}
	}
}

func TestStoredFilterIsUnchanged(t *testing.T) {
	if !bytes.Equal(AppendFilter(nil, goldenTokens()), goldenFile(t, "filter")) {
		t.Error("tokens set other bits than in stored filters")
	}
}
