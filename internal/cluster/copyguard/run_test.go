package copyguard

import "testing"

func TestClaimsOfAnOlderDirectory(t *testing.T) {
	const wordsOf05 = "its start number is 3, but was 4 before: it may have been started from an older copy of its directory"
	for _, c := range []struct {
		kind, text string
		want       bool
	}{
		{KindOlderDirectory, "any words", true},
		{"failed", wordsOf05, true},
		{"failed", "its key differs from the one in the catalog", false},
	} {
		if got := claimsOlderDirectory(c.kind, c.text); got != c.want {
			t.Errorf("%s: %s: %t", c.kind, c.text, got)
		}
	}
}
