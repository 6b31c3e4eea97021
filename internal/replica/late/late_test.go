package late

import (
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// The past has every time that was read, and for as long as it has room, no other.
func TestPastHasWhatWasRead(t *testing.T) {
	const times = 60
	rapid.Check(t, func(t *rapid.T) {
		var past Past
		var read [times + 1]bool
		for step := range rapid.IntRange(1, 30).Draw(t, "steps") {
			after := hlc.Timestamp(rapid.IntRange(0, times).Draw(t, "after"))
			to := min(after+hlc.Timestamp(rapid.IntRange(-2, 5).Draw(t, "length")), times)
			if !past.Covers(after, to) {
				past = past.Read(after, to)
			}
			for at := hlc.Timestamp(1); at <= times; at++ {
				read[at] = read[at] || (after < at && at <= to)
				if has := past.Has(at); has != read[at] && (read[at] || step < unreadMax) {
					t.Fatalf("time %d: read %t, but the past is %+v", at, read[at], past)
				}
			}
			if past.Closed() < to || len(past.unread) > unreadMax {
				t.Fatalf("after a read up to %d the past is %+v", to, past)
			}
		}
	})
}

func TestNotesAreTheirKeys(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := note{
			table: rapid.Uint32().Draw(t, "table"), window: rapid.Uint32().Draw(t, "window"), token: token.Token(rapid.Int64().Draw(t, "token")),
			ingested: hlc.Timestamp(rapid.Int64().Draw(t, "ingested")), suffix: rapid.SliceOfN(rapid.Byte(), 1, 40).Draw(t, "suffix"),
		}
		key := n.key()
		if back, err := parseNote(key); err != nil || !reflect.DeepEqual(back, n) {
			t.Fatalf("%+v became %+v, %v", n, back, err)
		}
		if _, err := parseNote(key[:len(key)-len(n.suffix)-1]); err == nil {
			t.Fatal("a cut key was taken")
		}
	})
}
