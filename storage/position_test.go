package storage

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
)

func TestSyncedPositionSurvivesPowerLosses(t *testing.T) {
	for _, durability := range []Durability{testConfig().Durability, Periodic} {
		cfg := testConfig()
		cfg.Durability = durability
		recoveredFrom := func(image *crashfs.FS) uint64 {
			e := mustOpen(t, cfg, image)
			defer e.Close()
			return e.LogPosition().Recovered()
		}
		fs := crashfs.New()
		e := mustOpen(t, cfg, fs)
		row := record.Row{Liveness: record.Liveness{Timestamp: 1}}
		for i := range 6 {
			older := fs.CrashClone(vfs.CrashCloneCfg{})
			commitSynced(t, e)
			if i == 3 {
				succeed(t, e.rows.Flush())
			}
			put(t, e, rowKey(t, &plainShape, []byte("q"), i), row.Append(nil))
			synced := e.LogPosition().Synced()
			if recovered := recoveredFrom(fs.CrashClone(vfs.CrashCloneCfg{})); recovered < synced {
				t.Errorf("%v: an honest disk has recovered %d of %d", durability, recovered, synced)
			}
			if recovered := recoveredFrom(older); recovered >= synced {
				t.Errorf("%v: a disk that has lost a synced batch has recovered %d of %d", durability, recovered, synced)
			}
		}
		succeed(t, e.Close())
	}
}
