package storage

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// TestDroppedWindowIsTransientAtOnce: the window shares its file with another, and a reader keeps that file.
func TestDroppedWindowIsTransientAtOnce(t *testing.T) {
	const table, rows, rowBytes = 9, 256, 4 << 10
	e, err := Open(testConfig(), testEnv(vfs.NewMem()))
	succeed(t, err)
	defer e.Close()
	random := rand.NewChaCha8([32]byte{})
	for _, window := range []uint32{1, 2} {
		e.windows.Add(table, window)
		for row := range rows {
			value := make([]byte, rowBytes)
			_, _ = random.Read(value)
			succeed(t, e.rows.Set(append(record.AppendWindowPrefix(nil, table, window), byte(row)), value, nil))
		}
	}
	succeed(t, e.rows.Flush())
	expect := func(name string, bytes uint64, windows float64) {
		t.Helper()
		if got := float64(bytes) / (rows * rowBytes); got < windows-0.1 || got > windows+0.1 {
			t.Errorf("%s: as much as %.2f windows, want %v", name, got, windows)
		}
	}
	sizes, err := e.Estimator.WindowBytes(table)
	succeed(t, err)
	expect("the first window", sizes[1], 1)
	below, err := e.Estimator.BytesBelow(table, 2)
	succeed(t, err)
	expect("below the second window", below, 1)
	expect("live before the drop", readableBytes(e.rows.Metrics()), 2)

	reader, err := e.rows.NewIter(nil)
	succeed(t, err)
	defer reader.Close()
	succeed(t, e.Between(t.Context(), 0, func() error { return e.Excise(table, 2) }))
	succeed(t, e.rows.Flush())
	expect("live after the drop", readableBytes(e.rows.Metrics()), 1)
}

func TestRowsAreTransientUntilTheirSeal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newVolume(gib)
		e := fillLogged(t, testConfig(), disk)
		defer e.Close()
		lasting := func() int {
			transient, err := e.Estimator.TransientBytes(t.Context(), false)
			succeed(t, err)
			return int(disk.used("")) - int(transient)
		}
		rowBytes := evictedRows * len(sealedText(0))
		if got := lasting(); got > rowBytes/2 {
			t.Errorf("%d bytes count before the seal of %d bytes", got, rowBytes)
		}
		awaitIdle(t, e)
		if got := lasting(); got < rowBytes {
			t.Errorf("%d bytes count after the seal of %d bytes", got, rowBytes)
		}
	})
}
