package storage

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/ring/token"
)

// increment is an Item that reads a number and writes the next one.
type increment struct {
	key  []byte
	err  error
	done chan error
}

func numberIn(value []byte) (uint64, error) {
	if value == nil {
		return 0, nil
	}
	var row record.Row
	if err := record.DecodeRow(value, &row); err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(row.Cells[0].Value), nil
}

func (i *increment) Bytes() int { return len(i.key) }

func (i *increment) Stage(b *Batch) {
	value, err := b.Get(i.key)
	if err != nil {
		i.err = err
		return
	}
	n, err := numberIn(value)
	i.err = err
	next := record.Row{Cells: []record.Cell{{Timestamp: int64(n + 1), Value: binary.BigEndian.AppendUint64(nil, n+1)}}}
	b.Merge(i.key, next.Append(nil))
	b.Sync()
}

func (i *increment) Done(err error) {
	if err == nil {
		err = i.err
	}
	i.done <- err
}

func TestItemsThatReadSeeEachOtherAndAreSynced(t *testing.T) {
	const items = 200
	fs := crashfs.New()
	cfg := testConfig()
	cfg.Durability, cfg.SyncInterval = Periodic, time.Minute
	e := mustOpen(t, cfg, fs)
	shape := record.Shape{Table: 1}
	key, _ := shape.AppendRowKey(nil, token.Of([]byte("p")), []byte("p"), nil)
	committer := e.committerOfKey(key)
	done := make(chan error, items)
	for range 2 { // the second batch reads the store
		err := e.Between(t.Context(), committer, func() error { // so that they share a batch
			for range items {
				if err := e.Submit(committer, &increment{key: key, done: done}); err != nil {
					return err
				}
			}
			return nil
		})
		for i := 0; i < items && err == nil; i++ {
			err = <-done
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	crashed := fs.CrashClone(vfs.CrashCloneCfg{})
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
	e = mustOpen(t, cfg, crashed)
	defer e.Close()
	value, err := e.Get(key)
	if err != nil {
		t.Fatal(err)
	}
	if n, err := numberIn(value); n != 2*items || err != nil {
		t.Fatalf("after a crash the number is %d (%v), want %d", n, err, 2*items)
	}
}
