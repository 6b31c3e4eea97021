package storage

import (
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
)

func TestReadsBesideABulkRowDoNotLoadIt(t *testing.T) {
	fs, shape := vfs.NewMem(), &record.Shape{Table: 7}
	key := func(n byte) []byte {
		k, err := shape.AppendRowKey(nil, 1, []byte{n}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	check := func(e *Engine, when string) {
		t.Helper()
		for _, n := range []byte{1, 2, 4, 5} {
			iter, err := e.rows.NewIter(&pebble.IterOptions{LowerBound: key(n), UpperBound: append(key(n), 0)})
			if err != nil {
				t.Fatal(err)
			}
			iter.First()
			if loaded := iter.Stats().InternalStats.BlockBytes; loaded > 32<<10 {
				t.Errorf("%s: the read of row %d loads %d bytes", when, n, loaded)
			}
			if err := iter.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
	compact := func(e *Engine) {
		put(t, e, key(1), liveRow(1))
		put(t, e, key(5), liveRow(1))
		if err := e.rows.Compact(t.Context(), key(0), key(9), false); err != nil {
			t.Fatal(err)
		}
	}

	e := mustOpen(t, testConfig(), fs)
	value := make([]byte, 3<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // blocks count as they are compressed
	row := record.Row{Cells: []record.Cell{{Column: 1, Timestamp: 1, Value: value}}}
	put(t, e, key(1), liveRow(1))
	put(t, e, key(3), row.Append(nil))
	compact(e)
	check(e, "after a compaction")
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}

	e = mustOpen(t, testConfig(), fs)
	defer e.Close()
	compact(e)
	check(e, "after a restart and another one")
}

func TestAFlushIsNotCutAtTheBulkRowsOfEarlierOnes(t *testing.T) {
	const rows = 8
	shape := &record.Shape{Table: 7}
	key := func(n byte) []byte {
		k, err := shape.AppendRowKey(nil, 1, []byte{n}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	e := mustOpen(t, testConfig(), vfs.NewMem())
	defer e.Close()
	// flushBetween writes a small row after each bulk row, and returns how many files that makes.
	flushBetween := func() int64 {
		for n := range byte(rows) {
			put(t, e, key(2*n+1), liveRow(1))
		}
		before := e.rows.Metrics().Levels[0].TablesFlushed
		if err := e.rows.Flush(); err != nil {
			t.Fatal(err)
		}
		files := e.rows.Metrics().Levels[0].TablesFlushed - before
		if err := e.rows.Compact(t.Context(), key(0), key(2*rows), false); err != nil {
			t.Fatal(err)
		}
		return int64(files)
	}

	row := record.Row{Cells: []record.Cell{{Column: 1, Timestamp: 1, Value: make([]byte, 3<<20)}}}
	for n := range byte(rows) {
		put(t, e, key(2*n), row.Append(nil))
	}
	for range 8 {
		flushBetween()
	}
	if files := flushBetween(); files != 1 {
		t.Errorf("%d small rows are flushed to %d files", rows, files)
	}
	if files := e.rows.Metrics().Total().TablesCount; files < 2*rows {
		t.Errorf("compactions have left %d files, so some bulk rows share theirs", files)
	}
}
