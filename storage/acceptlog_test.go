package storage

import (
	"bytes"
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/dunlindb/dunlin/internal/test/crashfs"
)

func openAccepting(fs FS, logs ...string) (*Engine, error) {
	env := testEnv(fs)
	env.AcceptDamagedLogs = logs
	return Open(testConfig(), env)
}

// logName is a log's name in Env.AcceptDamagedLogs.
func logName(path string) string {
	return filepath.Base(filepath.Dir(path)) + "/" + filepath.Base(path)
}

// youngDisk returns a new directory after a clean stop, and as a kill would have left it before. The logs
// have the store ids, a checkpoint and eight keys.
func youngDisk(t *testing.T) (stopped, crashed *crashfs.FS) {
	stopped = crashfs.New()
	e := mustOpen(t, testConfig(), stopped)
	succeed(t, e.Meta().SetAfterRows("fence", []byte{1}))
	writeToEachStore(t, e, 8)
	crashed = killed(stopped)
	succeed(t, e.Close())
	return stopped, crashed
}

// damageRecord flips a bit in the record of a store's newest log that has some bytes.
func damageRecord(t *testing.T, fs FS, store string, text []byte) (name string) {
	log := newestLogOf(t, fs, store)
	flipBit(t, fs, log, bytes.Index(readAll(t, fs, log), text))
	return logName(log)
}

func unhandledLogs(t *testing.T, e *Engine) (logs []string) {
	succeed(t, e.HandleAcceptedLogs(func(accepted []string) error {
		logs = accepted
		return nil
	}))
	return logs
}

func missingKeys(t *testing.T, e *Engine, store string) (missing []int) {
	for i := range 8 {
		_, found, err := get(storeOf(e, store), storeKey(i))
		succeed(t, err)
		if !found {
			missing = append(missing, i)
		}
	}
	return missing
}

func TestAcceptedLogLosesOnlyItsDamagedRecords(t *testing.T) {
	stopped, crashed := youngDisk(t)
	for _, c := range []struct {
		store, record string
		lost          []int
	}{
		{rowsDir, string(storeKey(2)), []int{2}},
		{rowsDir, keyRowCheckpoint, nil},
		{rowsDir, keyRowStore, nil},
		{hintsDir, string(storeKey(2)), []int{2}},
		{hintsDir, keyStore, nil},
	} {
		for _, disk := range []*crashfs.FS{stopped, crashed} {
			fs := killed(disk)
			name := damageRecord(t, fs, c.store, []byte(c.record))
			expectRefusal(t, name, fs, filepath.Base(name))
			e, err := openAccepting(fs, name)
			succeed(t, err)
			if lost := missingKeys(t, e, c.store); !slices.Equal(lost, c.lost) {
				t.Errorf("damage to %q in %s costs the keys %v", c.record, name, lost)
			}
			if logs := unhandledLogs(t, e); !slices.Equal(logs, []string{name}) {
				t.Errorf("after damage to %s, the replica hears of %v", name, logs)
			}
			succeed(t, e.Close())

			e, err = openAccepting(fs, name)
			succeed(t, err)
			if logs := unhandledLogs(t, e); logs != nil {
				t.Errorf("the next start accepts %v again", logs)
			}
			succeed(t, e.Close())
		}
	}
}

func TestMissingLogCanBeAccepted(t *testing.T) {
	fs, _ := youngDisk(t)
	log := newestLogOf(t, fs, rowsDir)
	succeed(t, fs.Remove(log))
	e, err := openAccepting(fs, logName(log))
	succeed(t, err)
	succeed(t, e.Close())
}

func TestAcceptingALogOverrulesNothingElse(t *testing.T) {
	stopped, crashed := youngDisk(t)
	var all []string
	for _, store := range storeNames {
		all = append(all, logName(newestLogOf(t, stopped, store)))
	}
	hints, rows := all[1], all[2]
	refuse := func(state string, fs FS, offered []string, accepted ...string) {
		t.Helper()
		_, err := openAccepting(fs, accepted...)
		var got []string
		if damaged, ok := errors.AsType[*DamagedLogsError](err); ok {
			got = damaged.Logs
		}
		if !errors.Is(err, ErrCorrupt) || !slices.Equal(got, offered) {
			t.Errorf("%s: the error %v offers to accept %v, want %v", state, err, got, offered)
		}
	}

	fs := killed(stopped)
	damageRecord(t, fs, rowsDir, storeKey(2))
	refuse("another number", fs, []string{rows}, "rows/000001.log")
	refuse("another store", fs, []string{rows}, hints, "hints/"+filepath.Base(rows))
	damageRecord(t, fs, hintsDir, storeKey(2))
	refuse("one of two logs", fs, []string{rows, hints}, rows)

	withMeta := killed(fs)
	damageRecord(t, withMeta, metaDir, storeKey(2))
	refuse("a log of meta", withMeta, nil, all...)

	manifest, _, err := readManifest(fs, filepath.Join(testConfig().Dir, rowsDir))
	succeed(t, err)
	flipBit(t, fs, manifest, 10)
	refuse("a manifest", fs, nil, all...)

	overwrite(t, crashed, newestLogOf(t, crashed, rowsDir), readAll(t, crashed, newestLogOf(t, crashed, rowsDir))[:80])
	refuse("an older copy without visible damage", crashed, nil, all...)
}

// Only the mark of the clean stop proves this damage. The power fails before each write of the start.
func TestAcceptanceOutlastsItsEvidence(t *testing.T) {
	base, _ := youngDisk(t)
	name := damageRecord(t, base, rowsDir, storeKey(7))
	base = killed(base) // the damage is on the disk
	left := make(chan *crashfs.FS, 1000)
	fs := newFaultyFS(base, func(op errorfs.Op) error {
		if isSync(op) {
			left <- base.CrashClone(vfs.CrashCloneCfg{})
		}
		return nil
	})
	fs.armed.Store(true)
	e, err := openAccepting(fs, name)
	succeed(t, err)
	succeed(t, e.Close())
	close(left)

	starts := 0
	for disk := range left {
		e, err := openAccepting(disk)
		if errors.As(err, new(*DamagedLogsError)) {
			continue
		}
		succeed(t, err)
		starts++
		if len(unhandledLogs(t, e)) == 0 {
			t.Error("a start without the damaged record does not tell the replica")
		}
		succeed(t, e.Close())
	}
	if starts == 0 {
		t.Error("no power loss came after the acceptance")
	}
}
