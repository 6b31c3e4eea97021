package round

import (
	"reflect"
	"testing"

	"github.com/dunlindb/dunlin/ring/token"
)

func TestMarksServeOnlyTheCallsThatTheyCover(t *testing.T) {
	span := Between(0, 1000)
	marks := &Marks{Generation: 1, Version: 2, Table: 3, Ranges: token.Between(4, 7), Through: span.Last, Replicas: []ReplicaMarks{
		{Node: [16]byte{1}, Ranges: token.Between(4, 6), Marks: []uint64{40, 50, 60}},
		{Node: [16]byte{2}, Ranges: token.Between(7, 7), Marks: []uint64{70}},
	}}
	covered := Call{Version: 2, Table: 3, Scope: Scope{Ranges: token.Between(5, 6), Span: span}}
	want := []ReplicaMarks{{Node: [16]byte{1}, Ranges: covered.Ranges, Marks: []uint64{50, 60}}}
	if got := marks.For(1, &covered); !reflect.DeepEqual(got, want) || marks.For(2, &covered) != nil {
		t.Errorf("got %v, or marks for another generation", got)
	}
	for name, change := range map[string]func(*Call){
		"version": func(c *Call) { c.Version++ },
		"table":   func(c *Call) { c.Table++ },
		"ranges":  func(c *Call) { c.Ranges.Add(8) },
		"span":    func(c *Call) { c.Span = Between(0, 1100) },
	} {
		call := covered
		change(&call)
		if marks.For(1, &call) != nil {
			t.Errorf("the marks serve a call with another %s", name)
		}
	}
}
