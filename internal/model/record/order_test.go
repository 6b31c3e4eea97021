package record

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

func TestNewestInIsNewestOfTheDecodedRow(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := genRow(t, "r")
		fragment := r.Append(nil)
		if err := DecodeRow(fragment, &r); err != nil {
			t.Fatal(err)
		}
		if got := NewestIn(fragment); got != r.Newest() {
			t.Fatalf("got %d, want %d", got, r.Newest())
		}
	})
}

// TestLaterFragmentsMergeAlike: moving all timestamps changes nothing but the timestamps.
func TestLaterFragmentsMergeAlike(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		space := rapid.SampledFrom([]Space{SpaceHeads, SpaceRows}).Draw(t, "space")
		draw := func(label string) []byte {
			if space == SpaceHeads {
				h := genHead(t, label)
				return h.Append(nil)
			}
			r := genRow(t, label)
			return r.Append(nil)
		}
		newest := func(fragment []byte) int64 {
			var h Head
			if space == SpaceHeads && DecodeHead(fragment, &h) == nil {
				return h.Newest()
			}
			return NewestIn(fragment)
		}
		later := func(fragment []byte) []byte {
			moved, err := AppendLater(nil, space, fragment, 1000)
			if err != nil {
				t.Fatal(err)
			}
			return moved
		}
		a, b := draw("a"), draw("b")
		if !bytes.Equal(later(mergeAll(space, a, b)), mergeAll(space, later(a), later(b))) {
			t.Fatal("the merge of the later fragments is not the later merge")
		}
		if was, is := newest(a), newest(later(a)); was > 0 && is != was+1000 {
			t.Fatalf("the newest timestamp has moved from %d to %d", was, is)
		}
	})
}

func TestSupersededIn(t *testing.T) {
	value := func(timestamp int64, text string) Row {
		return Row{Liveness: Live(timestamp, 0, 0), Cells: []Cell{{Column: 1, Timestamp: timestamp, Value: []byte(text)}}}
	}
	deletion := func(timestamp int64) Row { return Row{Deletion: Deletion{Timestamp: timestamp, Seconds: 1}} }
	for name, c := range map[string]struct {
		held, written Row
		shadow, want  int64
	}{
		"a newer value":                  {value(7, "a"), value(5, "b"), NoShadow, 7},
		"an older value":                 {value(4, "z"), value(5, "b"), NoShadow, 0},
		"its own first attempt":          {value(5, "b"), value(5, "b"), NoShadow, 0},
		"a tie that it loses":            {value(5, "z"), value(5, "b"), NoShadow, 5},
		"a tie that it wins":             {value(5, "a"), value(5, "b"), NoShadow, 0},
		"a tie with a row tombstone":     {deletion(5), value(5, "b"), NoShadow, 5},
		"a tie with a range tombstone":   {Row{}, value(5, "b"), 5, 5},
		"a newer range tombstone":        {Row{}, value(5, "b"), 9, 9},
		"an older range tombstone":       {Row{}, value(5, "b"), 4, 0},
		"a delete below a value":         {value(7, "a"), deletion(5), NoShadow, 7},
		"a delete that ties":             {value(5, "a"), deletion(5), NoShadow, 0},
		"a delete that is sent again":    {deletion(5), deletion(5), NoShadow, 0},
		"a delete under an equal shadow": {Row{}, deletion(5), 5, 0},
	} {
		MergeRow(&c.held, &c.written)
		if got := c.written.SupersededIn(&c.held, c.shadow); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
