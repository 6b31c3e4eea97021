package httpapi

import (
	"net/http"
	"testing"
)

func TestAWeightOfZeroDeclinesAType(t *testing.T) {
	for header, want := range map[string]bool{
		"a/b": true, "c/d, A/B ; q=0.5": true, "a/b; charset=utf-8": true,
		"c/d": false, "a/b;q=0": false, "c/d, a/b; Q=0.0": false, "a/b; charset=utf-8; q=0": false,
	} {
		if got := accepts(http.Header{"Accept": {header}}, "a/b"); got != want {
			t.Errorf("%q: %v", header, got)
		}
	}
}
