package pebblefs

import (
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// checkedVersion is the version of Pebble against which the assumptions in doc.go were last checked.
const checkedVersion = "v2.1.7"

// A test binary does not list its modules, but the paths of their sources have the versions.
func TestPebbleVersion(t *testing.T) {
	function := runtime.FuncForPC(reflect.ValueOf(pebble.Open).Pointer())
	if source, _ := function.FileLine(function.Entry()); !strings.Contains(source, "pebble/v2@"+checkedVersion+"/") {
		t.Errorf(`Pebble is %s, but Dunlin was checked against %s: follow "Upgrade Pebble" in CONTRIBUTING.md`, filepath.Dir(source), checkedVersion)
	}
}

// An upgrade runs the tests that doc.go names, and would silently skip one that was renamed.
func TestAssumptionsNameTheirTests(t *testing.T) {
	var tests strings.Builder
	succeed(t, filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		tests.Write(source)
		return err
	}))
	doc, err := os.ReadFile("doc.go")
	succeed(t, err)
	for _, name := range regexp.MustCompile(`\b(Test|Fuzz)\w+`).FindAllString(string(doc), -1) {
		if !strings.Contains(tests.String(), "\nfunc "+name+"(") {
			t.Errorf("doc.go names %s, which is no test below storage", name)
		}
	}
}

// A compaction that passed for the statistics would pause under the store's mutex.
func TestPacerTellsTheKindsOfWork(t *testing.T) {
	for _, w := range backgroundWork {
		synctest.Test(t, func(t *testing.T) {
			var p *Pacer
			var paused atomic.Bool
			n := w.failFor(t, 10*time.Second, func(o *pebble.Options) {
				p = newPacer(o.FS, false)
				p.Install(o)
				time.AfterFunc(5*time.Second, func() { paused.Store(p.scheduler.fails.Load() > 0) })
			})
			if n < 2 || n > 20 {
				t.Errorf("%s: %d attempts in ten seconds", w.name, n)
			}
			if paused.Load() != (w.name == "compaction") {
				t.Errorf("%s: the scheduler has paused: %t", w.name, paused.Load())
			}
			if len(p.compactions) > 0 {
				t.Errorf("%s: Pebble has not reported %v", w.name, p.compactions)
			}
		})
	}
}

type unmeasurable struct{ vfs.FS }

func (unmeasurable) GetDiskUsage(string) (vfs.DiskUsage, error) { return vfs.DiskUsage{}, syscall.EIO }

// Pebble may hold its mutex while it reports that error.
func TestFailedMeasurementOfTheDiskDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reports := 0
		o := plain(nil)
		o.EventListener.BackgroundError = func(error) { reports++ }
		newPacer(unmeasurable{vfs.NewMem()}, true).Install(o)
		began := time.Now()
		succeed(t, open(t, o).Close())
		if took := time.Since(began); took > 0 || reports == 0 {
			t.Errorf("a start with %d such errors took %s", reports, took)
		}
	})
}

// storage.LogPosition compares these two numbers, from different starts.
func TestSequenceNumbersRiseThroughStarts(t *testing.T) {
	disk := vfs.NewMem()
	var synced uint64
	for start := range 4 {
		db := open(t, plain(disk))
		snapshot := db.NewSnapshot()
		recovered := uint64(db.Metrics().Snapshots.EarliestSeqNum)
		succeed(t, snapshot.Close())
		if start > 0 && recovered != synced {
			t.Errorf("start %d has recovered %d, and %d were synced", start, recovered, synced)
		}
		batch := db.NewBatch()
		succeed(t, batch.Delete([]byte("a"), nil))
		succeed(t, batch.Delete([]byte("b"), nil))
		succeed(t, batch.Commit(pebble.Sync))
		if synced = uint64(batch.SeqNum()) + uint64(batch.Count()); synced <= recovered {
			t.Errorf("start %d has synced %d, and had recovered %d", start, synced, recovered)
		}
		succeed(t, batch.Close())
		if start%2 == 1 { // no key is left then, in a file or in a log
			succeed(t, db.Compact(t.Context(), []byte("a"), []byte("z"), false))
		}
		succeed(t, db.Close())
	}
}
