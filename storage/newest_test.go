package storage

import (
	"testing"
	"time"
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
