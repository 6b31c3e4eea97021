package schema

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/model/types"
)

func TestConditionHolds(t *testing.T) {
	minus, one, two := []byte{0xff, 0xff, 0xff, 0xff}, []byte{0, 0, 0, 1}, []byte{0, 0, 0, 2}
	for op, want := range map[Op][4]bool{
		Equal: {1: true}, Less: {0: true}, LessOrEqual: {true, true},
		Greater: {2: true}, GreaterOrEqual: {1: true, 2: true}, In: {1: true}, Contains: {},
	} {
		for i, value := range [][]byte{minus, one, two, nil} {
			if got := (Condition{Op: op, Values: [][]byte{one}}).Holds(types.Int, value); got != want[i] {
				t.Errorf("%x, operator %d, 1: %v", value, op, got)
			}
			if (Condition{Op: op, Values: [][]byte{nil}}).Holds(types.Int, value) {
				t.Errorf("%x, operator %d, null holds", value, op)
			}
		}
	}
	list, dict := types.ListOf(types.Int), types.MapOf(types.Int, types.Int)
	for i, c := range []struct {
		of           *types.Type
		op           Op
		key, operand []byte
		want         bool
	}{
		{list, Contains, nil, one, true}, {list, Contains, nil, two, true}, {list, Contains, nil, minus, false}, {list, ContainsKey, nil, one, false},
		{dict, Contains, nil, two, true}, {dict, Contains, nil, one, false}, {dict, ContainsKey, nil, one, true}, {dict, ContainsKey, nil, two, false},
		{dict, Entry, one, two, true}, {dict, Entry, two, two, false}, {dict, Entry, one, one, false}, {dict, Entry, nil, two, false},
	} {
		if got := (Condition{Op: c.op, Key: c.key, Values: [][]byte{c.operand}}).Holds(c.of, c.of.Join([][]byte{one, two})); got != c.want {
			t.Errorf("case %d: %v", i, got)
		}
	}
}
