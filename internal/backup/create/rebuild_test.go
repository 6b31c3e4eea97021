package create

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// runsToRepair is the promise of the manual.
const runsToRepair = 7

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return data
}

func flipBit(t *testing.T, path string, random *rand.Rand) {
	t.Helper()
	data := readFile(t, path)
	data[random.IntN(len(data))] ^= 1 << random.IntN(8)
	must(t, os.WriteFile(path, data, 0o600))
}

func packsIn(dir string) []string {
	packs, _ := filepath.Glob(filepath.Join(dir, "*", "packs", "*")) // the pattern is valid
	return packs
}

func damagedBackups(t *testing.T, dir string) []backup.Verified {
	t.Helper()
	results, err := backup.Open(objstore.Dir(dir)).Verify(t.Context(), backup.VerifyOptions{Read: true})
	must(t, err)
	return slices.DeleteFunc(results, func(v backup.Verified) bool { return v.Intact() })
}

// Between the runs that count, others fail, take only one table, or are pruned.
func TestAllBackupsAreWholeAfterSevenRuns(t *testing.T) {
	for seed, partitions := range []int{1, 3, 200} {
		f := newFixture(t, 2<<10, "t", "u")
		f.rand = rand.New(rand.NewPCG(uint64(seed), 3))
		rows := 0
		grow := func() {
			f.fill("t", partitions, rows, rows+20)
			rows += 20
		}
		for range 8 {
			grow()
			f.backUp()
		}
		for i, pack := range packsIn(f.dir) {
			switch i % 4 {
			case 0:
				must(t, os.RemoveAll(filepath.Dir(pack)))
			case 1:
				must(t, os.Truncate(pack, 100))
			default:
				flipBit(t, pack, f.rand)
			}
		}
		for range runsToRepair {
			for range seed * 3 { // with six, a share that followed the sequence number would never change
				_, err := Create(t.Context(), f.model, f.repo, Options{Tables: []string{"ks.u"}})
				must(t, err)
			}
			f.failAfter(f.rand.IntN(3))
			if _, err := f.try(); !errors.Is(err, errUnreadable) {
				t.Fatal(err)
			}
			grow()
			f.clock += f.rand.Int64N((100 * time.Hour).Microseconds())
			result, err := f.try()
			must(t, err)
			if len(result.Scrubbed.Unrepaired) > 0 {
				t.Errorf("%d partitions: %q", partitions, result.Scrubbed.Unrepaired)
			}
		}
		if damaged := damagedBackups(t, f.dir); len(damaged) > 0 {
			t.Errorf("%d partitions: %+v", partitions, damaged)
		}
	}
}

func TestSevenRunsReadEachChunkOnceBesidePrunes(t *testing.T) {
	f := newFixture(t, 2<<10, "t")
	var last *Result
	for i := range 10 {
		f.fill("t", 1, 10*i, 10*(i+1))
		last, _ = f.backUp()
	}
	var checked int64
	for range runsToRepair {
		_, err := f.repo.Prune(t.Context(), backup.PruneOptions{Now: time.Now().Add(time.Hour)})
		must(t, err)
		result, _ := f.backUp()
		checked += result.Scrubbed.Bytes
	}
	if size := last.Summary().Bytes; checked != size {
		t.Errorf("%d of %d bytes were checked", checked, size)
	}
}

// The layers of such a table are cut between windows, so timestamps alone do not tell them apart.
func TestChunksOfWindowsAreRebuilt(t *testing.T) {
	d := newDays(t)
	for round := range 3 {
		d.backUp(false)
		for day := 1; day <= 8; day++ {
			d.put(100+round, day, 0)
		}
	}
	for _, pack := range packsIn(d.dir) {
		must(t, os.WriteFile(pack, make([]byte, len(readFile(t, pack))), 0o600))
	}
	for range runsToRepair {
		_, err := Create(t.Context(), d, backup.Open(objstore.Dir(d.dir)), Options{SegmentSize: 1 << 10})
		must(t, err)
	}
	if damaged := damagedBackups(t, d.dir); len(damaged) > 0 {
		t.Errorf("%+v", damaged)
	}
}

func TestChangedRowsAreNotWrittenIntoOldBackups(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"an overwrite": func(f *fixture) { f.set("t", "p0", 3, "other") },
		"a deletion":   func(f *fixture) { f.set("t", "p0", 3, "") },
		"a truncation": func(f *fixture) { f.create("t") },
	} {
		f := newFixture(t, 0, "t")
		f.fill("t", 1, 0, 20)
		first, _ := f.backUp()
		pack := packsIn(f.dir)[0]
		flipBit(t, pack, f.rand)
		damaged := readFile(t, pack)
		change(f)
		var unrepaired []string
		for range runsToRepair {
			result, _ := f.backUp()
			unrepaired = append(unrepaired, result.Scrubbed.Unrepaired...)
		}
		if len(unrepaired) != 1 || !strings.HasPrefix(unrepaired[0], first.ID+"/packs/000001 is damaged") || !bytes.Equal(readFile(t, pack), damaged) {
			t.Errorf("after %s: %q", name, unrepaired)
		}
	}
}

func TestALostChunkLeavesNoHole(t *testing.T) {
	f := newFixture(t, 1<<10, "t")
	f.fill("t", 1, 0, 100)
	first, _ := f.backUp()
	must(t, os.Remove(packsIn(f.dir)[0]))
	f.set("t", "p0", 0, "other")
	for range runsToRepair {
		f.backUp()
	}
	if err := f.repo.CheckFiles(t.Context(), first.Manifest, []*backup.Table{&first.Tables[0]}); !errors.As(err, new(*backup.DamageError)) {
		t.Errorf("the check of the first backup's sizes ends with %v", err)
	}
}

// A backup of all tables would take a hole for their chunks, and reuse them.
func TestABackupOfOneTableLeavesNoHole(t *testing.T) {
	f := newFixture(t, 0, "t", "u")
	f.fill("t", 1, 0, 20)
	f.fill("u", 1, 0, 20)
	first, _ := f.backUp()
	must(t, os.Remove(packsIn(f.dir)[0]))
	for range runsToRepair {
		_, err := Create(t.Context(), f.model, f.repo, Options{Tables: []string{"ks.u"}})
		must(t, err)
	}
	if err := f.repo.CheckFiles(t.Context(), first.Manifest, []*backup.Table{&first.Tables[0]}); !errors.As(err, new(*backup.DamageError)) {
		t.Errorf("the check of the other table's sizes ends with %v", err)
	}
	for range runsToRepair {
		f.backUp()
	}
	if damaged := damagedBackups(t, f.dir); len(damaged) > 0 {
		t.Errorf("%+v", damaged)
	}
}

func TestDamagedIndexesAndManifestsAreReported(t *testing.T) {
	for _, name := range []string{"index/000001", "manifest.json"} {
		f := newFixture(t, 0, "t")
		f.fill("t", 1, 0, 20)
		first, _ := f.backUp()
		flipBit(t, filepath.Join(f.dir, first.ID, name), f.rand)
		var unrepaired []string
		for range runsToRepair {
			f.repo = f.repo.Reopen()
			result, _ := f.backUp()
			unrepaired = append(unrepaired, result.Scrubbed.Unrepaired...)
		}
		if len(unrepaired) != 1 || !strings.Contains(fmt.Sprint(unrepaired), name+" is damaged") {
			t.Errorf("%s: %q", name, unrepaired)
		}
	}
}
