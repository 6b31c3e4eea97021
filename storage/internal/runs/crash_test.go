package runs

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
)

// A seal reads rows that are not synced yet. If its file became durable before their log, a crash
// would keep a batch's row and lose the batch's other keys. TestModel seldom crashes at that moment,
// so this test crashes before each step of the seal.
func TestCrashInASealKeepsABatchWhole(t *testing.T) {
	disk := crashfs.New()
	var sealing atomic.Bool
	var mu sync.Mutex // guards crashes
	var crashes []*crashfs.FS
	crashBefore := func(op errorfs.Op) error {
		if sealing.Load() && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			durable := disk.CrashClone(vfs.CrashCloneCfg{})
			mu.Lock()
			defer mu.Unlock()
			crashes = append(crashes, durable)
		}
		return nil
	}
	var marks atomic.Uint64
	s := openStore(t, errorfs.Wrap(disk, errorfs.InjectorFunc(crashBefore)), &marks)
	s.Seal()
	s.Extend()

	key, value := rowKey(1, 0, 0, 1), fragment(1, 1, []byte("row"))
	whole := model{string(counterKey): []byte("1")}
	whole.merge(key, value)
	s.write(pebble.NoSync, func(b *Batch) {
		must(t, b.Merge(key, value, record.Latest(value)))
		must(t, b.Set(counterKey, whole[string(counterKey)], 0))
	})
	sealing.Store(true)
	s.drain(true)
	sealing.Store(false)
	if sealed := s.Stats().SealedRows; sealed != 1 {
		t.Errorf("%d rows are sealed, want 1", sealed)
	}
	s.close()

	kept := 0
	for _, durable := range crashes {
		s := openStore(t, durable, &marks)
		want := model{}
		if _, closer, err := s.db.Get(counterKey); err == nil {
			must(t, closer.Close())
			want = whole
			kept++
		}
		s.check(want)
		s.close()
	}
	if kept == 0 || kept == len(crashes) {
		t.Errorf("%d of %d crashes keep the batch, want crashes before and after its sync", kept, len(crashes))
	}
}
