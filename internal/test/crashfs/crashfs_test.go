package crashfs

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// lockTwice calls each method in which MemFS locks twice.
func lockTwice(fs vfs.FS) error {
	lock, err := fs.Lock("lock")
	if err != nil {
		return err
	}
	if err := errors.Join(lock.Close(), fs.Link("lock", "link")); err != nil {
		return err
	}
	file, err := fs.ReuseForWrite("link", "log", vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	return file.Close()
}

func TestClonesDoNotDeadlock(t *testing.T) {
	fs := New()
	var stop atomic.Bool
	defer stop.Store(true)
	go func() {
		for !stop.Load() {
			fs.CrashClone(vfs.CrashCloneCfg{})
		}
	}()
	done := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < 20_000 && err == nil; i++ {
			err = lockTwice(fs)
		}
		done <- err
	}()
	select {
	case err := <-done:
		if err != nil {
			t.Fatal(err)
		}
	case <-time.After(2 * time.Minute):
		t.Fatal("a clone and a write wait for each other")
	}
}
