package storage

import (
	"encoding/binary"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
)

// uncounted is an Item that counts one byte in its queue, whatever it writes.
type uncounted struct {
	stage func(*Batch)
	done  chan error
}

func (s *uncounted) Bytes() int     { return 1 }
func (s *uncounted) Stage(b *Batch) { s.stage(b) }
func (s *uncounted) Done(err error) { s.done <- err }

// submit queues the item several times for one round of the first committer.
func (s *uncounted) submit(t *testing.T, e *Engine, times int) {
	t.Helper()
	succeed(t, e.Between(t.Context(), 0, func() (err error) {
		for i := 0; i < times && err == nil; i++ {
			err = e.Submit(0, s)
		}
		return err
	}))
}

// held is the bytes that a committer has in batches, with the one at hand.
func held(c *committer, b *Batch) int {
	bytes := b.b.Len()
	if b.inserts != nil {
		bytes += b.inserts.Len()
	}
	for _, done := range c.batches {
		bytes += done.batch.Len()
	}
	return bytes
}

// TestInsertedKeysAreNotHeld until their round is synced: the queue's limit does not count them.
// Yet they are durable with their item.
func TestInsertedKeysAreNotHeld(t *testing.T) {
	const items, keysEach, keyBytes = 3, 2000, 1000
	fs := crashfs.New()
	e := mustOpen(t, testConfig(), fs)
	prefix := record.AppendSpacePrefix(make([]byte, 0, keyBytes), 1, 4)
	var inserted uint32
	var peak int
	item := &uncounted{done: make(chan error, items), stage: func(b *Batch) {
		for range keysEach {
			inserted++
			b.Insert(binary.BigEndian.AppendUint32(prefix, inserted)[:keyBytes])
			peak = max(peak, held(e.committers[0], b))
		}
		b.Set(prefix, []byte{1})
	}}
	item.submit(t, e, items)
	for range items {
		succeed(t, <-item.done)
	}
	if peak > batchBytesMax {
		t.Errorf("the committer has held %d bytes for a queue of %d", peak, items)
	}

	crashed := fs.CrashClone(vfs.CrashCloneCfg{})
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
	e = mustOpen(t, testConfig(), crashed)
	defer e.Close()
	cursor, err := e.Cursor(prefix, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer cursor.Close()
	found := 0
	for ok := cursor.Seek(prefix); ok; ok = cursor.Next() {
		found++
	}
	if want := items*keysEach + 1; found != want {
		t.Errorf("%d of %d keys are there after a crash", found, want)
	}
}

// TestInsertedKeysStopAtAFullDisk: the disk is checked once for each batch, so they must end batches as rows do.
func TestInsertedKeysStopAtAFullDisk(t *testing.T) {
	const keyBytes = 1000
	const items = 2 * diskCheckBytes / batchBytesMax
	synctest.Test(t, func(t *testing.T) {
		fs := &faultyFS{FS: vfs.NewMem()}
		fs.free.Store(gib)
		e := mustOpen(t, testConfig(), fs)
		defer e.Close()
		prefix := record.AppendSpacePrefix(make([]byte, 0, keyBytes), 1, 4)
		var inserted uint32
		item := &uncounted{done: make(chan error, items), stage: func(b *Batch) {
			fs.free.Store(defaultReserve - 1)
			for range batchBytesMax / keyBytes {
				inserted++
				b.Insert(binary.BigEndian.AppendUint32(prefix, inserted)[:keyBytes])
			}
			b.Set(prefix, []byte{1})
		}}
		item.submit(t, e, items)
		var last error
		for range items {
			last = <-item.done
		}
		if !errors.As(last, new(*DiskFullError)) {
			t.Errorf("the last item: %v", last)
		}
		if bytes := inserted * keyBytes; bytes > diskCheckBytes+2*batchBytesMax {
			t.Errorf("%d MiB were written to a full disk", bytes/mib)
		}
	})
}
