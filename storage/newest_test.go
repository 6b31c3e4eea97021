package storage

import (
	"cmp"
	"strconv"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestABoundIgnoresAClockInAWrongYear(t *testing.T) {
	var stride boundStride
	written := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for range 100 {
		written = written.Add(time.Minute)
		if bound := stride.nextBound(written.UnixMicro(), written.AddDate(1, 0, 0)); bound != written.UnixMicro()+newestAhead {
			t.Fatalf("rows of %s have the bound %s", written, time.UnixMicro(bound))
		}
	}
}

func TestAnImportOfHistoryStoresFewBounds(t *testing.T) {
	var stride boundStride
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	var bound, stores int64
	for written := now.AddDate(-10, 0, 0); written.Before(now); written = written.Add(time.Hour) {
		if written.UnixMicro() > bound {
			bound = stride.nextBound(written.UnixMicro(), now)
			stores++
		}
		if bound < written.UnixMicro() || bound > now.UnixMicro()+newestAhead {
			t.Fatalf("rows of %s have the bound %s", written, time.UnixMicro(bound))
		}
	}
	if stores > 30 {
		t.Errorf("%d bounds were stored", stores)
	}
}

// TestOldRowsLowerNoStoredBound: a start with a clock that is behind has only the bound, and tails would
// skip the files that it makes of newer rows.
func TestOldRowsLowerNoStoredBound(t *testing.T) {
	e := mustOpen(t, testConfig(), vfs.NewMem())
	defer e.Close()
	const unused = 1000
	now := time.Now()
	for _, written := range []time.Time{now, now.AddDate(0, 0, -7)} {
		restarted := &committer{engine: e, number: unused}
		b := &Batch{newest: written.UnixMicro()}
		restarted.noteNewest(b)
		bound, err := storedBound(e.metadata, newestPrefix+strconv.Itoa(unused))
		if err = cmp.Or(b.failed, err); err != nil || bound < now.UnixMicro() {
			t.Errorf("after rows of %s, the bound is %s: %v", written, time.UnixMicro(bound), err)
		}
	}
}
