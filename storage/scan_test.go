package storage

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

func TestRangesOfGaps(t *testing.T) {
	plain, windowed := &record.Shape{Table: 5}, &record.Shape{Table: 5, Window: time.Hour}
	in := func(s *record.Shape, window uint32, id token.RangeID) []byte {
		return s.AppendPartitionPrefix(nil, window, id.First(), []byte("p"))
	}
	before := func(s *record.Shape, window uint32, id token.RangeID) []byte {
		key := in(s, window, id)
		return key[:len(key)-3]
	}
	ends := token.Between(0, 2).Or(token.Between(1000, token.Ranges-1))
	for name, c := range map[string]struct {
		shape *record.Shape
		gap   Span
		want  token.Set
	}{
		"rows":                    {plain, Span{in(plain, 0, 3), in(plain, 0, 5)}, token.Between(3, 5)},
		"a whole range":           {plain, Span{before(plain, 0, 3), before(plain, 0, 4)}, token.Between(3, 3)},
		"from heads to rows":      {plain, Span{plain.AppendHeadKey(nil, token.RangeID(1000).Last(), nil), in(plain, 0, 2)}, ends},
		"beyond the table":        {plain, Span{[]byte{0}, []byte{1}}, token.AllRanges()},
		"another table":           {&record.Shape{Table: 6}, Span{in(plain, 0, 3), in(plain, 0, 5)}, token.Set{}},
		"a range of a window":     {windowed, Span{before(windowed, 7, 3), before(windowed, 7, 4)}, token.Between(3, 3)},
		"into the next window":    {windowed, Span{in(windowed, 7, 1000), in(windowed, 8, 2)}, ends},
		"through a window or two": {windowed, Span{in(windowed, 7, 1000), in(windowed, 1<<31, 2)}, token.AllRanges()},
	} {
		if got := (Gaps{c.gap}).Ranges(c.shape); got != c.want {
			t.Errorf("%s: %x", name, got)
		}
	}
}
