//go:build unix

package storage

import (
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const preallocated = 8 * mib

// preallocating is a file system on which each log takes more blocks than its length needs.
type preallocating struct{ vfs.FS }

type preallocatedFile struct{ vfs.FileInfo }

func (preallocatedFile) Sys() any { return &syscall.Stat_t{Blocks: preallocated / 512} }

func (p preallocating) Stat(path string) (vfs.FileInfo, error) {
	info, err := p.FS.Stat(path)
	if err == nil && isLog(path) {
		info = preallocatedFile{info}
	}
	return info, err
}

// TestNoLogPassesForLastingData, whether it is live, queued for recycling or kept, and of whichever store.
func TestNoLogPassesForLastingData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := preallocating{vfs.NewMem()}
		e := fillLogged(t, testConfig(), fs)
		defer e.Close()
		for range 2 * memtableStop {
			put(t, e, otherKey(t), liveRow(1))
			succeed(t, e.rows.Flush())
			synctest.Wait()
		}
		logs := map[string]uint64{}
		for _, s := range e.stores() {
			names, err := fs.List("data/" + s.name)
			succeed(t, err)
			for _, name := range names {
				if isLog(name) {
					logs[s.name] += preallocated
				}
			}
		}
		expect := func(name string, got, want uint64) {
			t.Helper()
			if got < want || got > want+mib {
				t.Errorf("%s: %d bytes, want about %d", name, got, want)
			}
		}
		transient, err := e.Estimator.TransientBytes(t.Context(), false)
		succeed(t, err)
		expect("transient", transient, logs[rowsDir]+logs[hintsDir]+logs[metaDir])
		expect("stored", e.Disk.storedBytes(e.rows.Metrics()), logs[rowsDir])
		expect("stored, for a start", storedBytes(fs, "data"), logs[rowsDir]+logs[hintsDir])
		if kept := e.files.Logs.Bytes(); kept == 0 || kept%preallocated != 0 || kept >= logs[rowsDir] {
			t.Errorf("of logs of %d bytes, %d are kept", logs[rowsDir], kept)
		}
	})
}
