package create

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

var errUnreadable = errors.New("too few replicas")

// fixture is a model, and a directory for its backups.
type fixture struct {
	*model
	t    *testing.T
	dir  string
	repo *backup.Repository
	opts Options
	rand *rand.Rand
}

func newFixture(t *testing.T, segmentSize int, tables ...string) *fixture {
	dir := t.TempDir()
	return &fixture{
		model: newModel(tables...), t: t, dir: dir, repo: backup.Open(objstore.Dir(dir)),
		opts: Options{SegmentSize: segmentSize}, rand: rand.New(rand.NewPCG(1, 1)),
	}
}

func (f *fixture) value() string {
	return fmt.Sprintf("%x%x%x", f.rand.Uint64(), f.rand.Uint64(), f.rand.Uint64())
}

// fill writes the rows with some numbers, spread over some partitions.
func (f *fixture) fill(table string, partitions, from, to int) {
	for number := from; number < to; number++ {
		f.set(table, fmt.Sprint("p", f.rand.IntN(partitions)), number, f.value())
	}
}

func (f *fixture) try() (*Result, error) {
	f.requests = 0
	defer func() { f.before = nil }()
	return Create(f.t.Context(), f.model, f.repo, f.opts)
}

// backUp makes a backup, checks it, and returns how many bytes of chunks were new.
func (f *fixture) backUp() (result *Result, added int64) {
	f.t.Helper()
	result, err := f.try()
	must(f.t, err)
	f.check(f.t, f.repo, result.Manifest)
	return result, result.Summary().Bytes - result.ReusedBytes
}

// failAfter makes the next backup fail after some requests.
func (f *fixture) failAfter(requests int) {
	f.before = func(request int) error {
		if request > requests {
			return errUnreadable
		}
		return nil
	}
}

// TestBackupsEqualTheSource mixes appends, overwrites, deletions and interruptions, so that segments
// grow, split and vanish, and that sources overlap.
func TestBackupsEqualTheSource(t *testing.T) {
	for seed, partitions := range []int{1, 3, 1000} {
		f := newFixture(t, 1<<10, "t")
		f.rand = rand.New(rand.NewPCG(uint64(seed), 2))
		rows := 0
		for range 24 {
			count := f.rand.IntN(1 << f.rand.IntN(9))
			switch from := f.rand.IntN(rows + 1); f.rand.IntN(4) {
			case 0:
				f.fill("t", partitions, from, from+count)
			case 1:
				for number := from; number < from+count; number++ {
					f.set("t", "p0", number, "")
				}
			default:
				f.fill("t", partitions, rows, rows+count)
				rows += count
			}
			if f.rand.IntN(3) > 0 {
				f.backUp()
				continue
			}
			f.failAfter(f.rand.IntN(30))
			if _, err := f.try(); err != nil && !errors.Is(err, errUnreadable) {
				t.Fatal(err)
			}
		}
	}
}

func TestIncrementsStoreWhatIsNew(t *testing.T) {
	const rows = 20_000
	for _, partitions := range []int{1, 10, 5000} {
		f := newFixture(t, 256<<10, "t")
		f.fill("t", partitions, 0, rows)
		first, _ := f.backUp()
		if _, added := f.backUp(); added != 0 {
			t.Errorf("%d partitions: %d bytes were stored though nothing had changed", partitions, added)
		}
		f.fill("t", partitions, rows, rows+rows/100)
		if _, added := f.backUp(); added > first.StoredBytes/50 {
			t.Errorf("%d partitions: 1 %% more rows took %d bytes after %d", partitions, added, first.StoredBytes)
		}
		f.opts.Full = true
		if full, _ := f.backUp(); full.ReusedBytes != 0 {
			t.Errorf("%d partitions: a full backup reused %d bytes", partitions, full.ReusedBytes)
		}
	}
}

// TestGrowthCostsLinearly: over many backups segments outgrow their limit and layers are merged,
// and each row is still stored only a few times.
func TestGrowthCostsLinearly(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	for _, partitions := range []int{1, 50} {
		f := newFixture(t, 16<<10, "t")
		var total int64
		var last *Result
		for round := range 40 {
			f.fill("t", partitions, 50*round, 50*(round+1))
			result, added := f.backUp()
			total += added
			last = result
		}
		if size := last.Summary().Bytes; total > 4*size {
			t.Errorf("%d partitions: %d bytes were stored for %d", partitions, total, size)
		}
	}
}

func TestResume(t *testing.T) {
	for _, partitions := range []int{1, 4, 5000} {
		f := newFixture(t, 4<<10, "t")
		f.fill("t", partitions, 0, 10_000)
		f.failAfter(200)
		if _, err := f.try(); !errors.Is(err, errUnreadable) || !strings.Contains(err.Error(), "ks.t") {
			t.Fatalf("%d partitions: %v", partitions, err)
		}
		if _, err := f.repo.Find(t.Context(), "", nil); err == nil {
			t.Fatal("a backup that has failed can be restored")
		}
		if result, added := f.backUp(); added > result.Summary().Bytes*2/3 {
			t.Errorf("%d partitions: %d of %d bytes were stored again", partitions, added, result.Summary().Bytes)
		}
	}
}

func TestLostPacksAreStoredAgain(t *testing.T) {
	f := newFixture(t, 4<<10, "t")
	f.fill("t", 20, 0, 500)
	first, _ := f.backUp()
	f.fill("t", 20, 500, 550)
	f.backUp()
	must(t, os.RemoveAll(filepath.Join(f.dir, first.ID, "packs")))
	if result, _ := f.backUp(); result.ReusedBytes == 0 {
		t.Error("the intact layers were not reused")
	}
}

func TestEmptyTablesTakeOneRequest(t *testing.T) {
	f := newFixture(t, 0)
	for i := range 100 {
		f.create(fmt.Sprint("t", i))
	}
	f.fill("t7", 5, 0, 10)
	f.backUp()
	if f.requests != 100 {
		t.Errorf("%d requests", f.requests)
	}
}

func TestDDLDuringABackup(t *testing.T) {
	start := func(t *testing.T) *fixture {
		f := newFixture(t, 1<<10, "a", "b")
		f.fill("a", 1, 0, 5)
		f.fill("b", 1, 0, 200)
		return f
	}
	at := func(f *fixture, number int, ddl func()) {
		f.before = func(request int) error {
			if request == number {
				ddl()
			}
			return nil
		}
	}
	for _, table := range []string{"a", "b"} { // one that is finished, and one that is being read
		t.Run("truncate "+table, func(t *testing.T) {
			f := start(t)
			at(f, 5, func() {
				f.create(table)
				f.set(table, "new", 1, "row")
			})
			f.backUp()
		})
		t.Run("drop "+table, func(t *testing.T) {
			f := start(t)
			at(f, 5, func() { f.drop(table) })
			if result, _ := f.backUp(); len(result.Warnings) != 1 || !strings.Contains(result.Warnings[0], "ks."+table) {
				t.Errorf("warnings: %q", result.Warnings)
			}
		})
	}
	t.Run("drop and undrop", func(t *testing.T) {
		f := start(t)
		f.create("c")
		var undrop func()
		f.before = func(request int) error {
			if request == 5 {
				undrop = f.drop("b")
			} else if request == 6 {
				undrop()
			}
			return nil
		}
		f.backUp()
	})
	t.Run("drop of a table that was asked for", func(t *testing.T) {
		f := start(t)
		f.opts.Tables = []string{"ks.b"}
		at(f, 5, func() { f.drop("b") })
		if _, err := f.try(); err == nil || !strings.Contains(err.Error(), "dropped") {
			t.Error(err)
		}
	})
	t.Run("truncate without end", func(t *testing.T) {
		f := start(t)
		f.before = func(int) error {
			f.create("b")
			return nil
		}
		if _, err := f.try(); err == nil || !strings.Contains(err.Error(), "truncated") {
			t.Error(err)
		}
	})
}

func TestUnknownTableWritesNothing(t *testing.T) {
	f := newFixture(t, 0, "t")
	f.opts.Tables = []string{"t"}
	_, err := f.try()
	files, _ := os.ReadDir(f.dir)
	if err == nil || !strings.Contains(err.Error(), "ks.t") || len(files) > 0 {
		t.Errorf("%v; %d files", err, len(files))
	}
}

func TestFailuresBeforeTheFirstRowLeaveNothing(t *testing.T) {
	f := newFixture(t, 0, "empty", "t")
	f.fill("t", 1, 0, 5)
	wantNothing := func(failure string, err error) {
		t.Helper()
		if files, _ := os.ReadDir(f.dir); err == nil || len(files) > 0 {
			t.Fatalf("%s: the error %v has left %v", failure, err, files)
		}
	}
	f.failAfter(1)
	_, err := f.try()
	wantNothing("an unreadable table", err)

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	f.before = func(int) error {
		interrupt()
		return ctx.Err()
	}
	_, err = Create(ctx, f.model, f.repo, f.opts)
	wantNothing("an interruption", err)

	f.opts.Tables = []string{"ks.t"}
	f.before = func(int) error {
		f.drop("t")
		return nil
	}
	_, err = f.try()
	wantNothing("a dropped table", err)
}

func TestRate(t *testing.T) {
	// The shared zstd codecs make channels at their first use, which must not belong to one bubble.
	warm := newFixture(t, 0, "t")
	warm.fill("t", 1, 0, 1)
	warm.backUp()
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 4<<10, "t", "u", "v")
		f.fill("t", 100, 0, 2000)
		f.opts.Rate = 10 << 10
		var last backup.Progress
		f.opts.Progress = func(p backup.Progress) { last = p }
		began := time.Now()
		f.backUp()
		want := float64(last.Bytes) / float64(f.opts.Rate)
		if took := time.Since(began).Seconds(); took < 0.99*want || took > 1.2*want {
			t.Errorf("%d bytes took %.1f s, want %.1f s", last.Bytes, took, want)
		}
		if last.Rows != 2000 || last.Done < last.Total*99/100 || last.Done > last.Total {
			t.Errorf("the last progress is %+v", last)
		}
	})
}
