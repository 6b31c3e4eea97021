package record

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

// Heads that are indexed one by one say of a span what their merge says.
func TestIndexedHeadsMatchTheirMerge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		span := Span{Start: []byte{rapid.ByteMax(9).Draw(t, "start")}, End: []byte{rapid.ByteMax(9).Draw(t, "end")}}
		if rapid.Bool().Draw(t, "open") {
			span.End = nil
		}
		row := []byte{rapid.ByteMax(9).Draw(t, "row")}
		var merged, within, atRow Head
		shadow := int64(NoShadow)
		for range rapid.IntRange(1, 4).Draw(t, "heads") {
			h := genHead(t, "head")
			x, err := IndexHead(h.Append(nil))
			if err != nil || DecodeHead(x.Encoded(), &h) != nil || CountRanges(x.Encoded()) != len(h.Ranges) {
				t.Fatalf("the head is not read: %v", err)
			}
			MergeHead(&merged, &h)
			shadow = max(shadow, x.ShadowAt(row))
			if x.MergeWithin(&within, []Span{span}) != nil || x.MergeAt(&atRow, [][]byte{row}) != nil {
				t.Fatal("the static row is not read")
			}
		}
		if err := DecodeHead(atRow.Append(nil), &atRow); err != nil {
			t.Fatal(err)
		}
		if want := merged.ShadowAt(row); shadow != want || atRow.ShadowAt(row) != want {
			t.Fatalf("shadows %d and %d, want %d", shadow, atRow.ShadowAt(row), want)
		}
		for i, r := range merged.Ranges {
			part := span.Both(Span{Start: r.Start, End: r.End})
			merged.Ranges[i] = RangeTombstone{Start: part.Start, End: part.End, Deletion: r.Deletion}
		}
		if got, want := within.Append(nil), merged.Append(nil); !bytes.Equal(got, want) {
			t.Fatalf("within the span: %x, want %x", got, want)
		}
	})
}

func TestIndexHeadRefusesWhatDecodeHeadRefuses(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := genHead(t, "head")
		b := h.Append(nil)
		b[rapid.IntRange(0, len(b)-1).Draw(t, "at")] = rapid.ByteMax(12).Draw(t, "byte")
		x, err := IndexHead(b)
		if err == nil {
			err = x.MergeAt(new(Head), nil)
		}
		if want := DecodeHead(b, new(Head)); (err == nil) != (want == nil) {
			t.Fatalf("%x: %v, want %v", b, err, want)
		}
	})
}
