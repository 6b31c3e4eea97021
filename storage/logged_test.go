package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/imitate"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/pebblefs"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// So many rows of fillLogged are in an evicted generation, and in all.
const evictedRows, loggedRows = 100, 110

// fillLogged returns an engine with an evicted generation and a buffered one. It is too small for a seal.
func fillLogged(t *testing.T, cfg Config, fs FS) *Engine {
	e := mustOpen(t, cfg, fs)
	logRows(t, e)
	writeSealed(t, e, 0, evictedRows)
	synctest.Wait()
	writeSealed(t, e, evictedRows, loggedRows)
	return e
}

// otherKey is of a table without windows.
func otherKey(t *testing.T) []byte {
	shape := plainShape
	shape.Table--
	return rowKey(t, &shape, []byte("other"), 0)
}

func unwritten(n int) bool { return n >= loggedRows }

// logWith returns the path of the only file that has a row's text, which must be a log.
func logWith(t *testing.T, fs FS, dir string, n int) (path string, at int) {
	t.Helper()
	files := filesWith(t, fs, dir, sealedText(n))
	if len(files) != 1 || !isLog(files[0]) {
		t.Fatalf("row %d is in %v, want one log", n, files)
	}
	path = filepath.Join(dir, files[0])
	return path, bytes.Index(readAll(t, fs, path), sealedText(n))
}

func TestLoggedRowsAreWrittenOnceBeforeTheirSeal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		e := fillLogged(t, testConfig(), fs)
		defer e.Close()
		log, _ := logWith(t, fs, "data", 7)
		for range 2 * memtableStop { // Pebble would have recycled or deleted the first log by now
			put(t, e, otherKey(t), liveRow(1))
			succeed(t, e.rows.Flush())
			synctest.Wait()
		}
		if now, _ := logWith(t, fs, "data", 7); now != log {
			t.Errorf("%s was recycled as %s", log, now)
		}
		expectSealed(t, RowReader{e}, unwritten)
		stats, err := e.Estimator.Stats([]uint32{9})
		if size := stats.Tables[9].Bytes + stats.Tables[9].Unflushed; err != nil || size < loggedRows*150 || size > loggedRows*400 {
			t.Errorf("the table has %d bytes (%v)", size, err)
		}

		awaitIdle(t, e)
		expectSealed(t, RowReader{e}, unwritten)
		if _, err := fs.Stat(log); err == nil || e.files.Logs.Bytes() > 0 {
			t.Errorf("%s or %d other bytes of logs are kept after the seal", log, e.files.Logs.Bytes())
		}
	})
}

func TestRowsLeaveLogsThatAreNotWorthKeeping(t *testing.T) {
	for name, prepare := range map[string]func(*Config) int{
		"the log has few rows":     func(*Config) int { return 3 },
		"the page cache is scarce": func(c *Config) int { c.PageCache = 1; return evictedRows },
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg, fs := testConfig(), vfs.NewMem()
			rows := prepare(&cfg)
			e := mustOpen(t, cfg, fs)
			defer e.Close()
			logRows(t, e)
			writeSealed(t, e, 0, rows)
			for range 2 * memtableStop {
				put(t, e, otherKey(t), liveRow(1))
				succeed(t, e.rows.Flush())
				synctest.Wait()
			}
			if files := filesWith(t, fs, "data", sealedText(1)); !slices.ContainsFunc(files, func(name string) bool { return !isLog(name) }) {
				t.Errorf("%s: the row is only in %v", name, files)
			}
			time.Sleep(11 * time.Second)
			if e.files.Logs.Bytes() > 0 {
				t.Errorf("%s: %d bytes of logs are kept", name, e.files.Logs.Bytes())
			}
			expectSealed(t, RowReader{e}, func(n int) bool { return n >= rows })
		})
	}
}

// Each seed is a chain of starts. Two committers write and remove, and the power fails at some write or sync.
// Some rows imitate the chunks of a log.
func TestLoggedRowsOutliveCrashes(t *testing.T) {
	seeds := uint64(30)
	if testing.Short() {
		seeds = 4
	}
	for seed := range seeds {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 3))
			cfg, disk := testConfig(), crashfs.New()
			if seed%2 == 1 {
				cfg.Durability, cfg.SyncInterval = Periodic, time.Hour
			}
			first := mustOpen(t, cfg, disk)
			logRows(t, first)
			succeed(t, first.Close())
			state := map[string]int{}
			for start := range 5 {
				o := &outage{disk: disk, rng: rand.New(rand.NewPCG(seed, rng.Uint64())), synced: maps.Clone(state)}
				fs := newFaultyFS(disk, o.observe)
				fs.armed.Store(true)
				e := mustOpen(t, cfg, fs)
				expectPromises(t, fmt.Sprintf("seed %d, start %d", seed, start), e, state)
				writeAndRemove(t, e, o, rng, start*sealedRows/5)
				succeed(t, e.Close())
				disk, state = o.left, o.leftSynced
			}
		})
	}
}

// What outage.synced says of a row.
const (
	mayExist = iota
	mustExist
	mustBeGone
)

func writeAndRemove(t *testing.T, e *Engine, o *outage, rng *rand.Rand, n int) {
	for end := n + sealedRows/5 - 30; n < end; {
		count, synced := 1+rng.IntN(30), e.cfg.Durability == Sync || rng.IntN(4) == 0
		imitation := record.Row{Cells: []record.Cell{{Column: 1, Timestamp: 1, Value: imitate.Value(1, rng.IntN(2000))}}}
		item := funcItem{done: make(chan error, 1), run: func(b *Batch) {
			b.Merge(streamKey(t, "imitations", n), imitation.Append(nil))
			for i := n; i < n+count; i++ {
				b.Merge(sealedKey(i), sealedValue(i))
			}
			if synced {
				b.Sync()
			}
		}}
		succeed(t, e.Submit(rng.IntN(e.Committers()), item))
		succeed(t, <-item.done)
		for i := n; i < n+count && synced; i++ {
			o.noteSynced(fmt.Sprint(i), mustExist)
		}
		n += count
		if rng.IntN(3) == 0 {
			removed := n - 1 - rng.IntN(min(n, 100))
			o.noteSynced(fmt.Sprint(removed), mayExist)
			stage(t, e, func(b *Batch) {
				b.Delete(sealedKey(removed))
				b.Set([]byte("\x00\x00\x00\x00a key"), nil)
				b.Sync()
			})
			o.noteSynced(fmt.Sprint(removed), mustBeGone)
		}
	}
}

func expectPromises(t *testing.T, state string, e *Engine, promises map[string]int) {
	t.Helper()
	if logs := unhandledLogs(t, e); len(logs) > 0 {
		t.Fatalf("%s: the crash passes for damage in %v", state, logs)
	}
	expectNoForgery(t, state, e)
	stored := contents(t, e)
	for n := range sealedRows {
		value, found := stored[string(sealedKey(n))]
		promise := promises[fmt.Sprint(n)]
		if (found && !bytes.Equal(value, sealedValue(n))) || (found && promise == mustBeGone) || (!found && promise == mustExist) {
			t.Fatalf("%s: row %d is %.20x, against the promise %d", state, n, value, promise)
		}
	}
}

// The first start finds the rows only in the page cache, and makes Pebble's keys for them durable.
func TestPowerLossAfterAKillLosesNoReplayedRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg, disk := testConfig(), crashfs.New()
		cfg.Durability, cfg.SyncInterval = Periodic, time.Hour
		fs := newFaultyFS(disk, func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate && runs.IsPiece(op.Path) {
				return syscall.ENOSPC // so that the buffer stays
			}
			return nil
		})
		e := mustOpen(t, cfg, unsyncedLogs{fs})
		logRows(t, e)
		writeSealed(t, e, 0, 10)
		succeed(t, e.Sync()) // which only writes here
		e.fault.first.Store(new(errors.New("killed")))
		_ = e.Close()

		fs.armed.Store(true)
		e = mustOpen(t, cfg, fs)
		defer e.Close()
		again := mustOpen(t, cfg, disk.CrashClone(vfs.CrashCloneCfg{}))
		defer again.Close()
		if logs := unhandledLogs(t, again); len(logs) > 0 {
			t.Errorf("the power loss passes for damage in %v", logs)
		}
		expectSealed(t, RowReader{again}, func(n int) bool { return n >= 10 })
	})
}

// unsyncedLogs is a disk on which the logs of rows stay in the page cache.
type unsyncedLogs struct{ vfs.FS }

func (u unsyncedLogs) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := u.FS.Create(path, category)
	if isLog(path) && strings.Contains(path, rowsDir) {
		return pebblefs.Unsynced(file, err)
	}
	return file, err
}

func (u unsyncedLogs) ReuseForWrite(before, path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := u.Remove(before); err != nil {
		return nil, err
	}
	return u.Create(path, category)
}

func TestDamagedLoggedRowCostsOnlyItsRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const victim = 33
		fs := vfs.NewMem()
		e := fillLogged(t, testConfig(), fs)
		log, at := logWith(t, fs, "data", victim)
		file, err := fs.OpenReadWrite(log, vfs.WriteCategoryUnspecified)
		succeed(t, err)
		_, err = file.WriteAt([]byte{^sealedText(victim)[0]}, int64(at))
		succeed(t, errors.Join(err, file.Close()))

		time.Sleep(time.Minute)
		if err := e.Wipe(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "until these are repaired") {
			t.Errorf("an erasure says %v", err)
		}
		met, err := e.Repairer.RetryUnreadable(t.Context())
		if err != nil || len(met) != 1 || e.Repairer.CorruptReads() == 0 {
			t.Errorf("the seal has reported %v (%v), and %d reads", met, err, e.Repairer.CorruptReads())
		}
		succeed(t, e.Close())
		e = mustOpen(t, testConfig(), fs)
		defer e.Close()
		synctest.Wait() // for the seal, which fails
		doubted := dropAllDamage(t, e)
		leaf, _ := record.LeafOf(sealedKey(victim))
		lower, upper := leaf.Bounds()
		if len(doubted) != 1 || !Gaps(doubted).Has(sealedKey(victim)) || bytes.Compare(doubted[0].Lower, lower) < 0 || bytes.Compare(doubted[0].Upper, upper) > 0 {
			t.Errorf("in doubt are %x, want a part of the leaf of %x", doubted, sealedKey(victim))
		}
		awaitIdle(t, e)
		expectSealed(t, RowReader{e}, func(n int) bool { return n == victim || unwritten(n) })
	})
}

func TestMissingLogPutsItsRowsInDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		succeed(t, fillLogged(t, testConfig(), fs).Close())
		log, _ := logWith(t, fs, "data", 0)
		succeed(t, fs.Remove(log))
		var logged bytes.Buffer
		env := testEnv(fs)
		env.Logger = slog.New(slog.NewTextHandler(&logged, nil))
		e, err := Open(testConfig(), env)
		succeed(t, err)
		defer e.Close()
		synctest.Wait()
		if !strings.Contains(logged.String(), log) {
			t.Errorf("the start does not name %s: %s", log, &logged)
		}
		doubted := Gaps(dropAllDamage(t, e))
		for n := range evictedRows {
			if !doubted.Has(sealedKey(n)) {
				t.Fatalf("row %d is lost without a doubt", n)
			}
		}
		awaitIdle(t, e)
		expectSealed(t, RowReader{e}, func(n int) bool { return n < evictedRows || unwritten(n) })
	})
}

func TestUnreadableLoggedRowMayComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := &wornFS{FS: vfs.NewMem()}
		e := fillLogged(t, testConfig(), fs)
		defer e.Close()
		log, at := logWith(t, fs, "data", 33)
		fs.failAt(log, int64(at))
		corrupt, ok := errors.AsType[*CorruptError](readSpan(e, tableSpan(9)))
		if !ok || !errors.Is(corrupt, ErrUnreadable) {
			t.Fatalf("the read has returned %v", corrupt)
		}
		found, err := e.Repairer.FindDamage(t.Context(), corrupt.At)
		if err != nil || len(found) != 1 || !found[0].Unreadable || !errors.Is(e.Repairer.ReadDamage(found[0]), ErrUnreadable) {
			t.Fatalf("found %+v (%v)", found, err)
		}
		met, err := e.Repairer.RetryUnreadable(t.Context())
		if needed, _ := e.Repairer.UnreadableFiles(); err != nil || len(met) != 1 || len(needed) != 1 {
			t.Errorf("a retry has met %v (%v), and needs %v", met, err, needed)
		}
		time.Sleep(time.Minute) // a seal fails, and pauses
		fs.recover()
		succeed(t, e.Repairer.ReadDamage(found[0]))
		succeed(t, e.Wipe(t.Context(), nil))
		expectSealed(t, RowReader{e}, unwritten)
	})
}

// Pebble has flushed the log, but its rows are as little recovered as those of a live log.
func TestDamagedLogOfABufferNeedsAnOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		running := crashfs.New()
		e := fillLogged(t, testConfig(), running)
		writeSealed(t, e, loggedRows, loggedRows+5)
		succeed(t, e.rows.Flush())
		fs := killed(running)
		succeed(t, e.Close())
		log, at := logWith(t, fs, "data", evictedRows)
		flipBit(t, fs, log, at)

		for range 2 {
			_, err := openAccepting(fs)
			if refusal, ok := errors.AsType[*DamagedLogsError](err); !ok || !slices.Equal(refusal.Logs, []string{logName(log)}) {
				t.Fatalf("the start says %v, want a refusal for %s", err, log)
			}
		}
		e, err := openAccepting(fs, logName(log))
		succeed(t, err)
		succeed(t, e.Close()) // which removes the evidence
		e = mustOpen(t, testConfig(), fs)
		defer e.Close()
		if logs := unhandledLogs(t, e); !slices.Equal(logs, []string{logName(log)}) {
			t.Errorf("the replica hears of %v, want %s", logs, log)
		}
		expectSealed(t, RowReader{e}, func(n int) bool { return (evictedRows <= n && n < loggedRows) || n >= loggedRows+5 })
	})
}

// Wherever a bit flips in the files of an evicted generation, the generation is repaired and sealed, and
// all rows that are lost were in doubt.
func TestDamagedPointersAreRepaired(t *testing.T) {
	for place := range 12 {
		synctest.Test(t, func(t *testing.T) {
			fs := vfs.NewMem()
			e := fillLogged(t, testConfig(), fs)
			levels, err := e.rows.SSTables()
			succeed(t, errors.Join(err, e.Close()))
			files := slices.DeleteFunc(slices.Concat(levels...), func(f pebble.SSTableInfo) bool { return !runs.InLogged(f.Smallest.UserKey) })
			file := files[place%2]
			flipBit(t, fs, fmt.Sprintf("data/rows/%s.sst", file.BackingSSTNum), (int(file.Size)-20)*(place/2)/5)

			e = mustOpen(t, testConfig(), fs)
			defer e.Close()
			e.NoteWindow(sealedKey(0))
			synctest.Wait()
			doubted := dropAllDamage(t, e)
			awaitIdle(t, e)
			left := contents(t, e)
			for n := range loggedRows {
				inDoubt := slices.ContainsFunc(doubted, func(s Span) bool { return Gaps{s}.Has(sealedKey(n)) })
				if !inDoubt && !bytes.Equal(left[string(sealedKey(n))], sealedValue(n)) {
					t.Fatalf("place %d: row %d is lost without a doubt", place, n)
				}
			}
		})
	}
}

func TestRemovedRowsLeaveTheLogsOfAStoreThatIsNeverIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		e := fillLogged(t, testConfig(), fs)
		defer e.Close()
		for range 2 * memtableStop { // so that Pebble gives the first log up
			put(t, e, otherKey(t), liveRow(1))
			succeed(t, e.rows.Flush())
			synctest.Wait()
		}
		stage(t, e, func(b *Batch) { b.DeleteTable(9) })
		log, _ := logWith(t, fs, "data", 0)
		for n := range 6 {
			put(t, e, streamKey(t, "trickle", n), liveRow(1))
			time.Sleep(5 * time.Second)
		}
		if stats := e.runs.Stats(); stats.Unsealed > 1000 {
			t.Errorf("the rows in %s still count: %+v", log, stats)
		}
		if files := filesWith(t, fs, "data", sealedText(evictedRows/2)); len(files) > 0 {
			t.Errorf("a dropped row is still in %v", files)
		}
	})
}

// The store is never idle, so only the erasure has the rows sealed. Nor does a full disk keep it from that.
func TestWipeOfLoggedRows(t *testing.T) {
	for _, free := range []uint64{0, defaultReserve * 3 / 4} {
		synctest.Test(t, func(t *testing.T) {
			fs := newFaultyFS(vfs.NewMem(), nil)
			e := fillLogged(t, testConfig(), fs)
			defer e.Close()
			fs.free.Store(free)
			time.Sleep(2 * diskCheckEvery)
			erased := []int{17, evictedRows + 3}
			succeed(t, e.Rewrite(t.Context(), 0, func(b *Batch) error {
				for _, n := range erased {
					b.Delete(sealedKey(n))
				}
				return nil
			}))
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			began := time.Now()
			succeed(t, e.Wipe(ctx, []Span{tableSpan(9)}))
			if took := time.Since(began); took > 5*time.Second {
				t.Errorf("the erasure has waited %s for the store to be idle", took)
			}
			for _, n := range erased {
				if files := filesWith(t, fs, "data", sealedText(n)[50:70]); len(files) > 0 {
					t.Errorf("with %d free bytes, row %d is still in %v", free, n, files)
				}
			}
			expectSealed(t, RowReader{e}, func(n int) bool { return slices.Contains(erased, n) || unwritten(n) })
		})
	}
}

func TestWorkspaceReadsLoggedRows(t *testing.T) {
	cfg := testConfig()
	cfg.Dir = t.TempDir()
	synctest.Test(t, func(t *testing.T) { succeed(t, fillLogged(t, cfg, vfs.Default).Close()) })
	open := func(rescue bool) *Stopped {
		w, err := NewWorkspace()
		succeed(t, err)
		t.Cleanup(func() { succeed(t, w.Close()) })
		s, err := w.open(cfg.Dir, rescue)
		succeed(t, err)
		return s
	}
	expectSealed(t, open(false).RowReader, unwritten)

	const victim = 33
	log, at := logWith(t, vfs.Default, cfg.Dir, victim)
	flipBit(t, vfs.Default, log, at)
	s := open(false)
	corrupt, ok := errors.AsType[*CorruptError](readSpan(s.engine, tableSpan(9)))
	if !ok {
		t.Fatal("the damaged row is not noticed")
	}
	if span, found, err := s.DamageAround(corrupt.At); err != nil || !found || !(Gaps{span}).Has(sealedKey(victim)) {
		t.Errorf("the damage is at %x (%v, %v)", span, found, err)
	}
	gone := func(n int) bool { return n == victim || unwritten(n) }
	s = open(true)
	expectSealed(t, s.RowReader, gone)
	if want := []string{logName(log)}; !slices.Equal(s.Salvaged(), want) {
		t.Errorf("the rescue names %v, want %v", s.Salvaged(), want)
	}

	manifests, _ := filepath.Glob(filepath.Join(cfg.Dir, rowsDir, "MANIFEST-*"))
	for _, manifest := range manifests {
		succeed(t, os.Truncate(manifest, 0))
	}
	s = open(true)
	all := contents(t, s.engine)
	for n := range loggedRows {
		if !gone(n) && !bytes.Equal(all[string(sealedKey(n))], sealedValue(n)) {
			t.Fatalf("without a manifest, row %d is lost", n)
		}
	}
}

// The key of one commit is in a damaged table file, and that of the next is in the live log.
func TestDamagedKeysOfCommitsCostNoRow(t *testing.T) {
	cfg, snapshot := testConfig(), t.TempDir()
	cfg.Dir = t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		e := mustOpen(t, cfg, vfs.Default)
		defer e.Close()
		logRows(t, e)
		succeed(t, e.rows.Flush())
		writeSealed(t, e, 0, 5)
		succeed(t, e.rows.Flush())
		writeSealed(t, e, 5, 10)
		synctest.Wait()
		levels, err := e.rows.SSTables()
		succeed(t, errors.Join(err, os.CopyFS(snapshot, os.DirFS(cfg.Dir))))
		for _, file := range slices.Concat(levels...) {
			if runs.InLogged(file.Largest.UserKey) {
				flipBit(t, vfs.Default, fmt.Sprintf("%s/rows/%s.sst", snapshot, file.BackingSSTNum), 5)
			}
		}
	})
	w, err := NewWorkspace()
	succeed(t, err)
	defer w.Close()
	if _, err := w.Open(snapshot); !errors.Is(err, ErrCorrupt) {
		t.Errorf("without a rescue, the error is %v", err)
	}
	s, err := w.Rescue(snapshot)
	succeed(t, err)
	expectSealed(t, s.RowReader, func(n int) bool { return n >= 10 })
}

func TestLoneLoggedRowWaitsForOneSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var syncs atomic.Int64
		fs := newFaultyFS(vfs.NewMem(), func(op errorfs.Op) error {
			if isSync(op) {
				syncs.Add(1)
			}
			return nil
		})
		e := mustOpen(t, testConfig(), fs)
		defer e.Close()
		logRows(t, e)
		put(t, e, sealedKey(0), sealedValue(0))
		synctest.Wait()
		fs.armed.Store(true)
		put(t, e, sealedKey(1), sealedValue(1))
		if rows := e.runs.LoggedRows(); rows != 2 || syncs.Load() != 1 {
			t.Errorf("%d rows are logged, the last with %d syncs; want 2 and 1", rows, syncs.Load())
		}
	})
}

func TestKeyThatIsWrittenOftenLeavesTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := mustOpen(t, testConfig(), vfs.NewMem())
		defer e.Close()
		logRows(t, e)
		for n := range 50 {
			put(t, e, sealedKey(0), liveRow(int64(n+1)))
		}
		value, err := e.Get(sealedKey(0))
		if rows := e.runs.LoggedRows(); rows != 1 || err != nil || !bytes.Equal(value, liveRow(50)) {
			t.Errorf("%d of its fragments are logged, and it has %x (%v)", rows, value, err)
		}
	})
}

// Each committer has a stream, and for each number writes a row, then the next row together with the
// stream's header, and then purges the first row together with a key that stands for its tombstone.
// No reader may see a part of such a batch, nor a later batch without an earlier one.
func TestReadersSeeWholeBatchesInOrder(t *testing.T) {
	e := openTest(t)
	logRows(t, e)
	rounds := 1500
	if testing.Short() {
		rounds = 300
	}
	var writers, readers sync.WaitGroup
	var ended atomic.Bool
	for committer := range e.Committers() {
		s := orderedStream{t: t, e: e, name: streamOf(e, committer)}
		writers.Go(func() { s.write(committer, rounds) })
		readers.Go(func() {
			for !ended.Load() && !t.Failed() {
				s.read()
				runtime.Gosched() // with few cores, the readers would starve the committers
			}
		})
	}
	writers.Wait()
	ended.Store(true)
	readers.Wait()
}

// streamOf names a stream in a range of a committer.
func streamOf(e *Engine, committer int) []byte {
	for n := 0; ; n++ {
		name := fmt.Appendf(nil, "stream-%d", n)
		if e.CommitterOf(token.Of(name).Range()) == committer {
			return name
		}
	}
}

type orderedStream struct {
	t    *testing.T
	e    *Engine
	name []byte
}

func (s orderedStream) row(n int) []byte {
	suffix, _ := hourlyShape.AppendSuffix(nil, []byte{0, 0, 0, 0, 0, 0, byte(n >> 8), byte(n)})
	key, _ := hourlyShape.AppendRowKey(nil, token.Of(s.name), s.name, suffix)
	return key
}

func (s orderedStream) head() []byte {
	return record.AppendPartition(record.AppendSpacePrefix(nil, 9, record.SpaceHeads), token.Of(s.name), s.name)
}

// purged is an ordinary key with the number of the last round that has ended.
func (s orderedStream) purged() []byte {
	return slices.Concat([]byte("\x00\x00\x00\x00purged/"), s.name)
}

func (s orderedStream) write(committer, rounds int) {
	for round := 1; round <= rounds; round++ {
		head := record.Head{Static: record.Row{Cells: []record.Cell{{Column: 1, Timestamp: int64(round)}}}}
		for _, run := range []func(*Batch){
			func(b *Batch) { b.Merge(s.row(2*round), liveRow(1)) },
			func(b *Batch) {
				b.Merge(s.row(2*round+1), liveRow(1))
				b.Merge(s.head(), head.Append(nil))
			},
			func(b *Batch) {
				b.Delete(s.row(2 * round))
				b.Set(s.purged(), fmt.Append(nil, round))
			},
		} {
			item := funcItem{run, make(chan error, 1)}
			if err := errors.Join(s.e.Submit(committer, item), <-item.done); err != nil {
				s.t.Error(err)
				return
			}
		}
	}
}

func (s orderedStream) read() {
	c, err := s.e.Cursor(nil, nil)
	if err != nil {
		s.t.Error(err)
		return
	}
	defer c.Close()
	var round, purged int
	if c.Find(s.head()) {
		var head record.Head
		value, _ := c.Value()
		_ = record.DecodeHead(value, &head)
		round = int(head.Static.Cells[0].Timestamp)
	}
	if c.Find(s.purged()) {
		value, _ := c.Value()
		_, _ = fmt.Sscan(string(value), &purged)
	}
	first, second, next := c.Find(s.row(2*round)), c.Find(s.row(2*round+1)), c.Find(s.row(2*round+3))
	if round > 0 && (first != (purged < round) || !second || next) {
		s.t.Errorf("round %d, purged %d: the rows are there: %v, %v, %v (%v)", round, purged, first, second, next, c.Err())
	}
}
