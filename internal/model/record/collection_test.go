package record

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/model/types"
)

func stored(t *testing.T, r Row) (back Row) {
	t.Helper()
	if err := DecodeRow(r.Append(nil), &back); err != nil {
		t.Fatal(err)
	}
	return back
}

func TestCellsArePutTogether(t *testing.T) {
	x := []byte("x")
	r := stored(t, Row{Cells: []Cell{
		{Column: 1},
		{Column: 3, Path: AppendPath(nil, types.Text, x)}, {Column: 3, Path: AppendPath(nil, types.Text, nil)},
		{Column: 3, Tombstone: true, Timestamp: -1},
		{Column: 4, Path: AppendPath(nil, types.Tinyint, []byte{1}), Value: x}, {Column: 4, Path: AppendPath(nil, types.Tinyint, []byte{0xff})},
		{Column: 5, Path: []byte{2}}, {Column: 5, Path: []byte{1}, Value: x},
		{Column: 6, Path: AppendFieldPath(nil, 1), Value: x}, {Column: 6, Path: AppendFieldPath(nil, 2), Value: x},
	}})
	r.Visible(NoShadow, 0)
	for i, tc := range []struct {
		typ  *types.Type
		want string
	}{
		{types.Text, "''"}, {types.SetOf(types.Text), "null"}, {types.SetOf(types.Text), "{'', 'x'}"},
		{types.MapOf(types.Tinyint, types.Text), "{-1: '', 1: 'x'}"}, {types.ListOf(types.Text), "['x', '']"},
		{types.UserType("ks", "u", []string{"a", "b"}, []*types.Type{types.Int, types.Text}), "{a: null, b: 'x'}"},
	} {
		if got := tc.typ.AppendLiteral(nil, r.Value(uint16(i+1), tc.typ)); string(got) != tc.want {
			t.Errorf("%s, want %s", got, tc.want)
		}
	}
}

func TestZeroIsATimestamp(t *testing.T) {
	r := stored(t, Row{Liveness: Live(0, 0, 0)})
	MergeRow(&r, &Row{Liveness: Live(-1, 0, 0)})
	if r.Liveness != Live(0, 0, 0) || !r.LiveAt(-1, 0) || r.LiveAt(0, 0) {
		t.Errorf("%+v", r)
	}
}
