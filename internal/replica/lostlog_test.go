package replica

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// endings are the ways in which a node ends. Each returns what is left on its disk.
var endings = map[string]func(t *testing.T, f *fixture, fs *crashfs.FS) *crashfs.FS{
	"clean stop without a mark": func(t *testing.T, f *fixture, fs *crashfs.FS) *crashfs.FS {
		f.stop(t)
		removeStopMark(t, fs, kit.Store().Dir)
		return fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 2))})
	},
	"kill": func(t *testing.T, f *fixture, fs *crashfs.FS) *crashfs.FS {
		defer f.stop(t)
		return fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 2))})
	},
	"power loss after two seconds": func(t *testing.T, f *fixture, fs *crashfs.FS) *crashfs.FS {
		defer f.stop(t)
		time.Sleep(2 * time.Second)
		return fs.CrashClone(vfs.CrashCloneCfg{})
	},
}

// removeStopMark leaves the row store as release 0.4 does, or a stop on a full disk. With its mark, a
// store refuses any damage to its log.
func removeStopMark(t *testing.T, fs vfs.FS, dataDir string) {
	t.Helper()
	dir, err := fs.OpenDir(fs.PathJoin(dataDir, "rows"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(fs.Remove(fs.PathJoin(dataDir, "rows", "STOPPED")), dir.Sync(), dir.Close()); err != nil {
		t.Fatal(err)
	}
}

// restarted is a replica after its second start.
func restarted(t *testing.T, change func(*Config, *storage.Config)) (*fixture, *crashfs.FS) {
	fs := crashfs.New()
	newFixture(t, fs, 2, change).stop(t)
	return newFixture(t, fs, 2, change), fs
}

// damageLog flips a bit of some bytes in the row store's newest log.
func damageLog(t *testing.T, fs vfs.FS, within []byte) {
	t.Helper()
	dir := fs.PathJoin(kit.Store().Dir, "rows")
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	logs := slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".log") })
	file, err := fs.OpenReadWrite(fs.PathJoin(dir, slices.Max(logs)), "")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	log, err := io.ReadAll(file)
	at := bytes.LastIndex(log, within)
	if err != nil || at < 0 {
		t.Fatalf("%x is not in the newest log: %v", within, err)
	}
	if _, err := file.WriteAt([]byte{log[at] ^ 1}, int64(at)); err != nil {
		t.Fatal(err)
	}
}

// expectAbstentionAfterLoss stops a replica and damages a promise in its log. The next start must not
// vote for a lower ballot.
func expectAbstentionAfterLoss(t *testing.T, f *fixture, fs vfs.FS, promised hlc.Timestamp) {
	t.Helper()
	f.stop(t)
	removeStopMark(t, fs, kit.Store().Dir)
	damageLog(t, fs, cas.Promise(promised))
	f = newFixture(t, fs, 2, nil)
	defer f.stop(t)
	f.expectNoVote(t, promised-5, wire.Quarantined)
}

// Recovery takes damage to the last record of a log for a torn write.
func TestDamagedLogAbstainsUntilItIsVerified(t *testing.T) {
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, fs := restarted(t, nil)
				f.expectVote(t, cas.Prepare, 10, 0)
				f.expectVote(t, cas.Prepare, 20, 0)
				fs = end(t, f, fs)
				damageLog(t, fs, cas.Promise(20))

				// A start that ends before the replica is made must not use up the finding.
				if err := kit.Open(t, fs, kit.Store()).Close(); err != nil {
					t.Fatal(err)
				}
				f = newFixture(t, fs, 1, nil)
				defer func() { f.stop(t) }()
				restart := func() {
					f.stop(t)
					f = newFixture(t, fs, 2, nil)
				}
				f.expectNoVote(t, 15, wire.Quarantined)
				restart()
				f.expectNoVote(t, 15, wire.Quarantined)
				if err := f.ResumeVoting(func(token.RangeID, time.Time) bool { return true }); err != nil {
					t.Fatal(err)
				}
				restart()
				f.expectVote(t, cas.Prepare, 30, 0)
			})
		})
	}
}

// The first vote of a start is lost, and the log before it has had more.
func TestLostVotesAreCountedAcrossStarts(t *testing.T) {
	f, fs := restarted(t, nil)
	f.expectVote(t, cas.Prepare, 10, 0)
	f.expectVote(t, cas.Prepare, 11, 0)
	f.stop(t)
	f = newFixture(t, fs, 2, nil)
	f.expectVote(t, cas.Prepare, 20, 0)
	expectAbstentionAfterLoss(t, f, fs, 20)
}

// Pebble's synced offsets leave out what fills a block. After large writes they prove nothing of a
// vote that lies blocks before the end.
func TestDamageWithinALogAbstains(t *testing.T) {
	f, fs := restarted(t, nil)
	large := func(row int) { f.mustApply(t, group(kit.Rows.Entry("q", row, 10, strings.Repeat("v", 32<<10)))) }
	large(0)
	large(1)
	f.expectVote(t, cas.Prepare, 20, 0)
	large(2)
	expectAbstentionAfterLoss(t, f, fs, 20)
}

// All replicas may lose power at once, and one may not come back. The others must vote.
func TestCrashWithoutDamageKeepsVoting(t *testing.T) {
	f, fs := restarted(t, periodic)
	defer f.stop(t)
	f.expectVote(t, cas.Prepare, 20, 0)
	f.mustApply(t, group(kit.Rows.Entry("q", 1, 10, strings.Repeat("v", 40<<10))))
	for keep := 0; keep <= 100; keep += 25 {
		crashed := newFixture(t, fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: keep, RNG: rand.New(rand.NewPCG(1, 2))}), 2, periodic)
		crashed.expectVote(t, cas.Prepare, 15, 20)
		crashed.stop(t)
	}
}

// A replica that is new to a range has pulled a finished proposal, and then the rows that it has written.
func TestPulledRowsAreAsDurableAsVotes(t *testing.T) {
	f, fs := restarted(t, periodic)
	defer f.stop(t)
	f.store(t, pendingAt(10).Finished())
	rows := group(entry("p", 1))
	rows.Pulled = true
	f.mustApply(t, rows)
	crashed := newFixture(t, fs.CrashClone(vfs.CrashCloneCfg{}), 2, periodic)
	defer crashed.stop(t)
	if n := crashed.count(t, kit.Rows.ID, "p"); n != 1 {
		t.Errorf("after a power loss the finished proposal has %d rows", n)
	}
}

// Once the fence has risen, peers may drop the tombstones that this store holds.
func TestRowsBeforeAFenceAreNeverLostSilently(t *testing.T) {
	f, fs := restarted(t, periodic)
	defer f.stop(t)
	const value = "before the fence"
	f.mustApply(t, group(kit.Rows.Entry("p", 1, 10, value)))
	if err := f.Fence.Raise(t.Context(), 5); err != nil {
		t.Fatal(err)
	}

	crashed := newFixture(t, fs.CrashClone(vfs.CrashCloneCfg{}), 2, periodic)
	if n := crashed.count(t, kit.Rows.ID, "p"); n != 1 || crashed.Fence.At() != 5 {
		t.Errorf("after a power loss there are %d rows, and the fence is %d", n, crashed.Fence.At())
	}
	crashed.stop(t)

	damaged := fs.CrashClone(vfs.CrashCloneCfg{})
	damageLog(t, damaged, []byte(value))
	env := storage.Env{FS: damaged, Logger: kit.Logger(), Registerer: prometheus.NewRegistry(), Fatal: func(error) {}, Simulated: true}
	if _, err := storage.Open(kit.Store(), env); !errors.Is(err, storage.ErrCorrupt) {
		t.Errorf("a start without the row: %v", err)
	}
}

func TestCatalogThatLacksAStoredTableIsRefused(t *testing.T) {
	fs := vfs.NewMem()
	f := newFixture(t, fs, 2, nil)
	f.mustApply(t, group(entry("p", 1)))
	f.stop(t)

	for next, refused := range map[uint32]bool{kit.Rows.ID: true, kit.Rows.ID + 1: false} {
		older := kit.Cluster(t, kit.Members(1), 1)
		older.Schema.NextTable = next
		view := older.View()
		engine := kit.Open(t, fs, kit.Store())
		r, err := New(DefaultConfig(), Env{
			Engine: engine, Self: self, View: func() *schema.View { return view }, CatchUp: f.catchUp,
			Logger: kit.Logger(), Registerer: prometheus.NewRegistry(),
		})
		if errors.Is(err, storage.ErrCorrupt) != refused || !refused && err != nil {
			t.Errorf("rows of table %d, and the next table id is %d: %v", kit.Rows.ID, next, err)
		}
		if err == nil {
			r.Close()
		}
		if err := engine.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
