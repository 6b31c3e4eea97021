package storage

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// No read meets a damaged file under a range deletion, so only its removal lets compactions go on.
// A file that may have one live row must stay, for a repair with a witness.
func TestDamagedFileIsRemovedOnlyIfAllItsRowsAreDeleted(t *testing.T) {
	for _, sealing := range []bool{false, true} {
		for _, spared := range []string{"no row", "the first row", "the last row"} {
			t.Run(fmt.Sprintf("sealing=%v/%s is spared", sealing, spared), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { damageDeletedRows(t, newLayered(t, sealing), spared) })
			})
		}
	}
}

func damageDeletedRows(t *testing.T, l *layered, spared string) {
	name := filepath.Base(l.small)
	l.flip(t, l.size-200) // the properties, without which the file cannot be opened
	e := l.open(t)
	defer e.Close()
	tables, err := tablesIn(e.rows, name)
	succeed(t, err)
	first, last := runs.Logical(tables[0].Smallest.UserKey), runs.Logical(tables[0].Largest.UserKey)
	deleted := Span{Lower: first, Upper: slices.Concat(last, []byte{0})}
	switch spared {
	case "the first row":
		deleted.Lower = slices.Concat(first, []byte{0})
	case "the last row":
		deleted.Upper = last
	}
	succeed(t, e.Rewrite(t.Context(), 0, func(b *Batch) error {
		b.DeleteRange(deleted.Lower, deleted.Upper)
		return nil
	}))
	succeed(t, e.rows.Flush())
	want := maps.Clone(l.rows)
	maps.DeleteFunc(want, func(key string, _ []byte) bool { return Gaps{deleted}.Has([]byte(key)) })
	compact := func() error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		return e.rows.Compact(ctx, []byte{0}, keysEnd, false)
	}
	if compact() == nil {
		t.Fatal("no compaction has met the damage")
	}
	synctest.Wait() // for Pebble's background work, which may meet the damage too
	_, err = e.Repairer.RetryUnreadable(t.Context())
	succeed(t, err)
	tables, err = tablesIn(e.rows, name)
	succeed(t, err)
	if removed := len(tables) == 0; removed != (spared == "no row") {
		t.Fatalf("the file was removed: %v", removed)
	}
	if names := e.damaged.list(); len(names) > 0 {
		t.Errorf("the next pass would read %v again, although nothing else has met the damage", names)
	}
	if len(tables) > 0 {
		return
	}
	succeed(t, compact())
	if got := contents(t, e); len(want) == 0 || !maps.EqualFunc(got, want, bytes.Equal) {
		t.Errorf("the store has %d rows, and had %d", len(got), len(want))
	}
}

// No read meets the number of the flushed log, or the barrier of compactions. Each can have a file to itself.
func TestDamagedFileWithoutRowsIsRemoved(t *testing.T) {
	for _, key := range []string{keyFlushedLog, "\xff\x00"} {
		synctest.Test(t, func(t *testing.T) {
			fs := vfs.NewMem()
			e := fillLogged(t, testConfig(), fs)
			rewrite := func() error {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				succeed(t, e.rows.Set([]byte(key), []byte{1}, nil))
				return e.rows.Compact(ctx, []byte(key), []byte(key+"\x00"), false)
			}
			awaitIdle(t, e)
			succeed(t, rewrite())
			synctest.Wait()
			levels, err := e.rows.SSTables()
			succeed(t, err)
			succeed(t, e.Close())
			for _, file := range slices.Concat(levels...) {
				if runs.PhysicalSpan(fileSpan(&file)).IsKey(key) {
					flipBit(t, fs, fmt.Sprintf("data/rows/%s.sst", file.BackingSSTNum), int(file.Size)-200)
				}
			}

			e = mustOpen(t, testConfig(), fs)
			defer e.Close()
			if rewrite() == nil {
				t.Fatalf("%q: no compaction has met the damage", key)
			}
			_, err = e.Repairer.RetryUnreadable(t.Context())
			succeed(t, err)
			if number, _, err := get(e.rows, []byte(keyFlushedLog)); len(number) == 0 || bytes.Equal(number, []byte{1}) {
				t.Errorf("%q: a rescue finds the flushed log %x (%v)", key, number, err)
			}
			if err := rewrite(); err != nil {
				t.Errorf("%q: compactions still fail: %v", key, err)
			}
			expectSealed(t, RowReader{e}, unwritten)
		})
	}
}
