package textfile

import (
	"errors"
	"strings"
	"testing"
)

func TestTheSuggestedEncodingReadsTheText(t *testing.T) {
	for _, unmarked := range []string{"M\x00a\x00x\x00", "\x00M\x00a\x00x"} {
		_, err := NewReader(strings.NewReader(unmarked), nil).All()
		refusal, ok := errors.AsType[*NotTextError](err)
		if !ok {
			t.Fatalf("%q is not refused: %v", unmarked, err)
		}
		suggested, err := Encoding(refusal.LikelyEncoding())
		if err != nil {
			t.Fatal(err)
		}
		if text, err := NewReader(strings.NewReader(unmarked), suggested).All(); string(text) != "Max" || err != nil {
			t.Errorf("%q in %s is %q: %v", unmarked, refusal.LikelyEncoding(), text, err)
		}
	}
}
