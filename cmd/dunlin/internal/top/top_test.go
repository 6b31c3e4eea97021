package top

import (
	"strings"
	"testing"
)

func TestLongNamesKeepBothEnds(t *testing.T) {
	fits := strings.Repeat("é", 120)
	if got := shortened(fits); got != fits {
		t.Errorf("a name that fits has become %q", got)
	}
	want := "a" + strings.Repeat("é", 59) + "…" + strings.Repeat("é", 58) + "z"
	if got := shortened("a" + strings.Repeat("é", 3000) + "z"); got != want {
		t.Errorf("got %q", got)
	}
}
