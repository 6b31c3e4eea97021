package wire

import (
	"reflect"
	"testing"

	"pgregory.net/rapid"
)

func TestReadManyRequestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q := ReadManyRequest{MaxBytes: rapid.IntRange(0, 1<<31-1).Draw(t, "bytes"), Reads: make([]ReadRequest, rapid.IntRange(0, 4).Draw(t, "reads"))}
		for i := range q.Reads {
			q.Reads[i] = drawReadRequest(t)
		}
		b := AppendReadManyRequest(nil, &q)
		if len(b) != ReadManyRequestSize(&q) {
			t.Fatalf("%d bytes, size says %d", len(b), ReadManyRequestSize(&q))
		}
		var got ReadManyRequest
		if err := DecodeReadManyRequest(b, &got); err != nil || !reflect.DeepEqual(got, q) {
			t.Fatalf("got %+v, error %v; want %+v", got, err, q)
		}
		refusesEveryCut(t, b, func(b []byte) error { return DecodeReadManyRequest(b, new(ReadManyRequest)) })
	})
}

// A response that is cut anywhere has its first items whole, and the others count as left out.
func TestReadManyAnswerRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all ReadManyAnswer
		var want []string
		var ends []int
		for range rapid.IntRange(0, 5).Draw(t, "items") {
			a := &ReadAnswer{Head: drawBytes(t, "head"), Rows: drawBytes(t, "rows"), More: rapid.Bool().Draw(t, "more")}
			item := string(AppendReadAnswer(nil, a))
			if rapid.Bool().Draw(t, "left out") {
				a, item = nil, ""
			}
			all = all.Add(a)
			want, ends = append(want, item), append(ends, len(all))
		}
		cut := len(all) - rapid.IntRange(0, len(all)).Draw(t, "missing bytes")
		rest := all[:cut]
		for i := range want {
			var item []byte
			item, rest = rest.Next()
			if ends[i] > cut {
				want[i] = ""
			}
			if string(item) != want[i] {
				t.Fatalf("item %d is %x, want %x", i, item, want[i])
			}
		}
	})
}
