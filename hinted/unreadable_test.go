package hinted

import (
	"io/fs"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// wornFS fails the reads of blocks in the hint store's tables. Their first byte stays readable.
type wornFS struct {
	vfs.FS
	failing atomic.Bool
	failed  atomic.Int64
}

func (w *wornFS) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := w.FS.Open(path, options...)
	if err != nil || filepath.Ext(path) != ".sst" || !strings.Contains(path, "hints") {
		return file, err
	}
	return wornFile{file, w}, nil
}

type wornFile struct {
	vfs.File
	fs *wornFS
}

func (f wornFile) ReadAt(p []byte, at int64) (int, error) {
	if f.fs.failing.Load() && len(p) > 1 {
		f.fs.failed.Add(1)
		return 0, &fs.PathError{Op: "read", Err: syscall.EIO}
	}
	return f.File.ReadAt(p, at)
}

// storedHints counts the hints of a class that have reached the store.
func (w *world) storedHints(class Class) (n int) {
	err := w.engine.Hints().Scan([]byte{byte(class)}, []byte{byte(class) + 1}, func(_, _ []byte) bool {
		n++
		return true
	})
	if err != nil {
		w.tb.Fatal(err)
	}
	return n
}

// TestUnreadableHints: plain hints are left to anti-entropy. Counted hints wait until the error has passed.
func TestUnreadableHints(t *testing.T) {
	for _, class := range []Class{Plain, Counted} {
		t.Run(class.String(), func(t *testing.T) {
			cfg := testConfig()
			cfg.SegmentBytes, cfg.Poll = 16<<10, time.Millisecond
			disk := &wornFS{FS: vfs.NewMem()}
			w := openWorld(t, disk, cfg)
			w.setDead(true, 2)
			w.run()
			const n = 1000
			for i := range n {
				if class == Plain {
					w.h.Keep(kit.Node(2), groupOf(now(), i))
				} else if v := w.hold(kit.Node(2), groupOf(now(), i)); v.Code != wire.OK {
					t.Fatal(v)
				}
				// One batch would make one segment, which the start reads into the cache.
				for class == Plain && i%50 == 49 && w.storedHints(class) <= i {
					time.Sleep(time.Millisecond)
				}
			}
			w.close()
			w.open() // the hints are in a table now
			defer w.close()
			disk.failing.Store(true)
			w.setDead(false, 2)
			w.run()
			for class == Counted && w.h.Status()[0].Counted.LastError == "" && w.h.Status()[0].Counted.Damaged == 0 {
				time.Sleep(time.Millisecond)
			}
			if class == Counted && w.h.Status()[0].Counted.Damaged > 0 {
				t.Fatal("counted hints were given up")
			}
			disk.failing.Store(class == Plain)
			w.drain()
			w.stop()
			got, dropped := len(w.delivered(kit.Node(2))), w.value("dropped_rows_total", "corrupt")
			if class == Plain && (dropped == 0 || len(w.losses) == 0) {
				t.Errorf("%v hints were dropped, with %d calls of OnDrop", dropped, len(w.losses))
			}
			if class == Counted && (got != n || disk.failed.Load() == 0) {
				t.Errorf("%d of %d hints were delivered, after %d failed reads", got, n, disk.failed.Load())
			}
		})
	}
}
