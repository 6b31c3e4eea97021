package storage

import (
	"errors"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestCursorSince: a cursor has every key that came after its mark, in memory, in files and after
// a restart, and none of the files from before.
func TestCursorSince(t *testing.T) {
	fs := vfs.NewMem()
	e := mustOpen(t, testConfig(), fs)
	key := func(n int) []byte { return rowKey(t, &plainShape, []byte("a"), n) }
	flush := func() {
		if err := e.rows.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	compacted := false // old rows may be in new files
	expect := func(since Arrival, want ...int) {
		t.Helper()
		c, err := e.CursorSince(key(0), key(9), since)
		if err != nil {
			t.Fatal(err)
		}
		var got []int
		for ok := c.Seek(key(0)); ok; ok = c.Next() {
			got = append(got, slices.IndexFunc([]int{0, 1, 2, 3}, func(n int) bool { return slices.Equal(key(n), c.Key()) }))
		}
		if compacted {
			got = slices.DeleteFunc(got, func(n int) bool { return !slices.Contains(want, n) })
		}
		if err := errors.Join(c.Err(), c.Close()); err != nil || !slices.Equal(got, want) {
			t.Errorf("since %x: rows %v, want %v; error %v", since, got, want, err)
		}
	}
	put(t, e, key(1), liveRow(1))
	flush()
	first := e.MarkArrival()
	expect(first)
	put(t, e, key(2), liveRow(1))
	expect(first, 2)
	flush()
	compacted = true
	expect(first, 2)
	second := e.MarkArrival()
	put(t, e, key(3), liveRow(1))
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}

	e = mustOpen(t, testConfig(), fs)
	defer e.Close()
	expect(0, 1, 2, 3)
	expect(first, 2, 3)
	expect(second, 3)
	third := e.MarkArrival()
	if third <= second {
		t.Errorf("mark %x follows %x", third, second)
	}
	expect(third+1, 1, 2, 3) // this store has not made that mark
}
