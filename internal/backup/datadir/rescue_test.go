package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

func rescuing() Options { return Options{Level: quorum.EachQuorum, Rescue: true} }

// reopen opens the store with the thresholds of a real node, which leave small files alone.
func (d *disk) reopen() *prometheus.Registry {
	cfg, registry := kit.Store(), prometheus.NewRegistry()
	cfg.Dir = d.path
	var err error
	d.engine, err = storage.Open(cfg, storage.Env{
		FS: unsynced{vfs.Default}, Logger: kit.Logger(), Registerer: registry, Fatal: func(err error) { d.tb.Error(err) },
	})
	d.must(err)
	d.must(d.engine.Format.KeepSynopses(nil))
	return registry
}

// seal restarts the store, which flushes and seals what was written.
func (d *disk) seal(t *testing.T) {
	d.must(d.engine.Close())
	synctest.Test(t, func(t *testing.T) {
		registry := d.reopen()
		for kit.Metric(t, registry, "dunlin_storage_unsealed_bytes") > 0 {
			time.Sleep(10 * time.Millisecond)
		}
		d.must(d.engine.Close())
	})
	d.reopen()
}

func (d *disk) tableFiles() []string {
	names, err := filepath.Glob(filepath.Join(d.path, "rows", "*.sst"))
	d.must(err)
	return names
}

// fill writes rows with texts that begin with a prefix, and returns the texts.
func (d *disk) fill(table kit.Table, prefix string, rows, windows int) (texts []string) {
	var entries [][]byte
	for i := range rows {
		text := fmt.Sprintf("%s-%016x", prefix, uint64(token.Of(fmt.Append(nil, prefix, i))))
		texts = append(texts, text)
		entries = append(entries, table.Entry(text, 1+i%windows, 10, text))
	}
	d.write(entries...)
	return texts
}

func (r *reader) missing(table uint32, want []string) (missing int) {
	r.tb.Helper()
	got, err := r.texts(table)
	if err != nil {
		r.tb.Fatal(err)
	}
	for _, text := range want {
		if _, found := slices.BinarySearch(got, text); !found {
			missing++
		}
	}
	return missing
}

// TestRescueOfASmallRun: its few rows span all windows. Wherever its files are damaged, the rows of
// the older run and of the other table are all rescued, and the directory stays as it was.
func TestRescueOfASmallRun(t *testing.T) {
	d := newDisk(t, kit.Cluster(t, kit.Members(1), 1, kit.Rows, kit.Days), 1)
	d.must(d.engine.Format.KeepSynopses(nil))
	older, plain := d.fill(kit.Days, "older", 300, 20), d.fill(kit.Rows, "plain", 100, 1)
	d.seal(t)
	before := d.tableFiles()
	small := d.fill(kit.Days, "small", 20, 20)
	d.seal(t)
	d.must(d.engine.Close())

	places, losses := 12, 0
	if testing.Short() {
		places = 2
	}
	for _, name := range slices.DeleteFunc(d.tableFiles(), func(name string) bool { return slices.Contains(before, name) }) {
		intact, err := os.ReadFile(name)
		d.must(err)
		variants := [][]byte{intact[:len(intact)/2]}
		for place := range places {
			variants = append(variants, slices.Clone(intact))
			variants[place+1][place*(len(intact)-1)/(places-1)] ^= 0x10
		}
		for i, damaged := range variants {
			t.Run(fmt.Sprint(filepath.Base(name), "/", i), func(t *testing.T) {
				d.must(os.WriteFile(name, damaged, 0o600))
				r := open(t, rescuing(), d)
				if lost := r.missing(kit.Days.ID, older) + r.missing(kit.Rows.ID, plain); lost > 0 {
					t.Errorf("%d rows outside the run are lost", lost)
				}
				if r.missing(kit.Days.ID, small) > 0 {
					losses++
					r.expectWarning(rescueWarning, filepath.Base(name))
				}
				if after, _ := os.ReadFile(name); !slices.Equal(after, damaged) {
					t.Error("the file was changed")
				}
			})
		}
		d.must(os.WriteFile(name, intact, 0o600))
	}
	if losses == 0 {
		t.Error("no damage has hit the run")
	}
	if warnings := open(t, rescuing(), d).Warnings(); len(warnings) > 0 {
		t.Errorf("the intact directory has the warnings %q", warnings)
	}
}

// TestRescueGoesOnAfterEachDamagedBlock: a file with two damaged blocks loses only their rows.
func TestRescueGoesOnAfterEachDamagedBlock(t *testing.T) {
	const rows, perBlock = 6000, 250 // a block has 16 KiB, and a row about 70 bytes
	d := newDisk(t, kit.Cluster(t, kit.Members(1), 1, kit.Rows), 1)
	all := d.fill(kit.Rows, "row", rows, 1)
	d.flip("rows", 0.2)
	d.flip("rows", 0.7)
	_, err := open(t, eachQuorum(), d).texts(kit.Rows.ID)
	expectError(t, err, "cannot be read from any given directory", "--rescue")

	r := open(t, rescuing(), d)
	if lost := r.missing(kit.Rows.ID, all); lost == 0 || lost > 2*perBlock {
		t.Errorf("%d of %d rows are lost", lost, rows)
	}
	if first := r.Warnings()[0]; !strings.Contains(first, "deleted rows or older versions of rows may reappear") {
		t.Errorf("the first warning is %q", first)
	}
}

// TestRescueKeepsRangeDeletions: those of a damaged file still hide the rows of an older one.
func TestRescueKeepsRangeDeletions(t *testing.T) {
	d := newDisk(t, kit.Cluster(t, kit.Members(1), 1, kit.Rows), 1)
	removed := d.fill(kit.Rows, "removed", 10, 1)
	d.seal(t)
	older := d.tableFiles()
	d.must(d.engine.Rewrite(t.Context(), 0, func(b *storage.Batch) error {
		b.DeleteRange(tableSpan(kit.Rows.ID).Lower, tableSpan(kit.Rows.ID).Upper)
		return nil
	}))
	kept := d.fill(kit.Rows, "kept", 1000, 1)
	d.seal(t)
	d.must(d.engine.Close())
	files := d.tableFiles()
	if len(files) != len(older)+1 {
		t.Fatalf("the files are %v, and were %v", files, older)
	}
	data, err := os.ReadFile(slices.Max(files))
	d.must(err)
	data[len(data)/2] ^= 0x10
	d.must(os.WriteFile(slices.Max(files), data, 0o600))

	r := open(t, rescuing(), d)
	if hidden, lost := r.missing(kit.Rows.ID, removed), r.missing(kit.Rows.ID, kept); hidden != len(removed) || lost == 0 || lost == len(kept) {
		t.Errorf("%d of the removed rows are hidden, and %d of the others are lost", hidden, lost)
	}
}

// TestRescueOfADamagedLog: the log is refused, because a later one proves that it was complete.
// Only the writes from the damage to the end of that log are lost.
func TestRescueOfADamagedLog(t *testing.T) {
	d := newDisk(t, kit.Cluster(t, kit.Members(1), 1, kit.Rows), 1)
	newestLog := func() string {
		names, err := filepath.Glob(filepath.Join(d.path, "rows", "*.log"))
		d.must(err)
		return slices.Max(names)
	}
	kept := d.fill(kit.Rows, "flushed", 10, 1)
	d.seal(t)
	kept = append(kept, d.fill(kit.Rows, "before", 1000, 1)...) // a record of several chunks
	hit := d.fill(kit.Rows, "hit", 2000, 1)
	d.must(d.engine.Close())

	// A start flushes the log. Its next log is put beside the store as it was before.
	rows, saved, name := filepath.Join(d.path, "rows"), filepath.Join(t.TempDir(), "rows"), newestLog()
	d.must(os.CopyFS(saved, os.DirFS(rows)))
	d.reopen()
	kept = append(kept, d.fill(kit.Rows, "later", 10, 1)...)
	d.must(d.engine.Close())
	later := newestLog()
	d.must(os.Rename(later, filepath.Join(saved, filepath.Base(later))))
	d.must(os.RemoveAll(rows))
	d.must(os.Rename(saved, rows))

	damaged, err := os.ReadFile(name)
	d.must(err)
	damaged[len(damaged)*9/10] ^= 0x10
	d.must(os.WriteFile(name, damaged, 0o600))
	_, err = tryOpen(t, levelOne(), d)
	expectError(t, err, filepath.Base(name)+" has a damaged record", "--rescue")

	r := open(t, rescuing(), d)
	if lost, gone := r.missing(kit.Rows.ID, kept), r.missing(kit.Rows.ID, hit); lost > 0 || gone != len(hit) {
		t.Errorf("%d readable rows are lost, and %d of the damaged batch's %d", lost, gone, len(hit))
	}
	r.expectWarning(rescueWarning, "that followed in that log are missing")
	if after, _ := os.ReadFile(name); !slices.Equal(after, damaged) {
		t.Error("the log was changed")
	}
}

// TestRescueOfADamagedManifest: whichever record of a store's manifest is damaged, and wherever the
// manifest is cut, the rescue has all rows: sealed, flushed and logged.
func TestRescueOfADamagedManifest(t *testing.T) {
	if testing.Short() {
		t.Skip("it rescues a directory some forty times")
	}
	d := newDisk(t, kit.Cluster(t, kit.Members(1), 1, kit.Rows, kit.Days), 1)
	d.must(d.engine.Format.KeepSynopses(nil))
	removed := d.fill(kit.Rows, "removed", 10, 1)
	windowed := d.fill(kit.Days, "sealed", 300, 20)
	d.seal(t)
	d.must(d.engine.Rewrite(t.Context(), 0, func(b *storage.Batch) error {
		b.DeleteRange(tableSpan(kit.Rows.ID).Lower, tableSpan(kit.Rows.ID).Upper)
		return nil
	}))
	plain := d.fill(kit.Rows, "flushed", 100, 1)
	windowed = append(windowed, d.fill(kit.Days, "later", 50, 20)...)
	d.must(d.engine.Close())
	synctest.Test(t, func(t *testing.T) { // the seal must be in the manifest that stays
		registry := d.reopen()
		for kit.Metric(t, registry, "dunlin_storage_unsealed_bytes") > 0 {
			time.Sleep(10 * time.Millisecond)
		}
		plain = append(plain, d.fill(kit.Rows, "logged", 10, 1)...)
		windowed = append(windowed, d.fill(kit.Days, "logged", 10, 20)...)
		d.must(d.engine.Close())
	})
	for _, store := range []string{"rows", "meta"} {
		names, err := filepath.Glob(filepath.Join(d.path, store, "MANIFEST-*"))
		d.must(err)
		name := slices.Max(names)
		intact, err := os.ReadFile(name)
		d.must(err)
		d.must(os.Remove(filepath.Join(d.path, store, "STOPPED"))) // as after a crash, so that only the files show a cut
		for variant, damaged := range damagedManifests(intact) {
			t.Run(store+"/"+variant, func(t *testing.T) {
				d.must(os.WriteFile(name, damaged, 0o600))
				if damaged == nil {
					d.must(os.Remove(name))
				}
				r := open(t, rescuing(), d)
				if lost := r.missing(kit.Rows.ID, plain) + r.missing(kit.Days.ID, windowed); lost > 0 {
					t.Errorf("%d rows are lost", lost)
				}
				if hidden := r.missing(kit.Rows.ID, removed); hidden != len(removed) {
					t.Errorf("only %d of the removed rows are hidden", hidden)
				}
				if strings.HasPrefix(variant, "flip") {
					r.expectWarning(rescueWarning, "MANIFEST")
					_, err = tryOpen(t, levelOne(), d)
					expectError(t, err, filepath.Base(name), "--rescue")
				}
				if after, _ := os.ReadFile(name); !slices.Equal(after, damaged) {
					t.Error("the manifest was changed")
				}
			})
		}
		d.must(os.WriteFile(name, intact, 0o600))
	}
}

// damagedManifests damages each record of a manifest of one block in turn. nil stands for no file.
func damagedManifests(intact []byte) map[string][]byte {
	const header = 7
	variants := map[string][]byte{"missing": nil}
	for at := 0; at < len(intact); at += header + int(binary.LittleEndian.Uint16(intact[at+4:])) {
		flipped := slices.Clone(intact)
		flipped[at+header] ^= 1
		variants[fmt.Sprint("flip at ", at)] = flipped
		variants[fmt.Sprint("cut at ", at)] = intact[:at]
	}
	return variants
}

func TestRescueOfQuarantinedAndUndecodableRows(t *testing.T) {
	d := newDisk(t, kit.Cluster(t, kit.Members(1), 1, kit.Rows), 1)
	d.write(kit.Rows.Entry("p", 1, 1, "before"), record.AppendEntry(nil, kit.Rows.Key("p", 2), []byte("garbage")),
		kit.Rows.Entry("p", 3, 1, "after"), kit.Rows.Entry("p", 4, 1, "deleted"), tombstone(kit.Rows, "p", 4, 2))
	d.quarantine(storage.Gap{
		Span: storage.Span{Lower: kit.Rows.HeadKey("p"), Upper: append(kit.Rows.HeadKey("p"), 0)}, Stage: storage.Dropped,
		Ranges: []token.RangeID{token.Of([]byte("p")).Range()},
	})
	_, err := tryOpen(t, levelOne(), d)
	expectError(t, err, "--rescue")

	r := open(t, rescuing(), d)
	r.expect(kit.Rows.ID, "before", "after")
	r.expectWarning(rescueWarning, "in quarantine", "cannot be decoded")
}

// TestRescueStillNeedsTheReplicas: it accepts damage, and not a missing directory.
func TestRescueStillNeedsTheReplicas(t *testing.T) {
	_, err := tryOpen(t, rescuing(), newDisk(t, kit.Cluster(t, kit.Members(3), 3, kit.Rows), 1))
	expectError(t, err, "too few replicas", "--level one")
}

// TestRescueGetsPastWhatAStartRefuses: a backup without --rescue refuses the same directories as a node.
func TestRescueGetsPastWhatAStartRefuses(t *testing.T) {
	const trailer = 11 // of a closed log
	harms := map[string]func([]byte) []byte{
		"flipped at its end": func(b []byte) []byte { b[len(b)-trailer-2] ^= 1; return b },
		"cut":                func(b []byte) []byte { return b[:len(b)-trailer-2] },
	}
	d := newDisk(t, kit.Cluster(t, kit.Members(1), 1, kit.Rows), 1)
	flushed := d.fill(kit.Rows, "flushed", 10, 1)
	d.seal(t)
	d.fill(kit.Rows, "logged", 10, 1)
	d.must(d.engine.Meta().Set("test/last", []byte("write")))
	d.must(d.engine.Close())
	for _, pattern := range []string{"meta/*.log", "rows/*.log", "meta/MANIFEST-*", "rows/MANIFEST-*", "hints/MANIFEST-*"} {
		names, err := filepath.Glob(filepath.Join(d.path, pattern))
		d.must(err)
		name := slices.Max(names)
		intact, err := os.ReadFile(name)
		d.must(err)
		for how, harm := range harms {
			t.Run(pattern+" "+how, func(t *testing.T) {
				d.must(os.WriteFile(name, harm(slices.Clone(intact)), 0o600))
				cfg := kit.Store()
				cfg.Dir = d.path
				env := storage.Env{FS: unsynced{vfs.Default}, Logger: kit.Logger(), Registerer: prometheus.NewRegistry(), Fatal: func(err error) { t.Error(err) }}
				if _, err := storage.Open(cfg, env); !errors.Is(err, storage.ErrCorrupt) {
					t.Fatalf("a start: %v", err)
				}
				_, err := tryOpen(t, levelOne(), d)
				expectError(t, err, filepath.Base(name), "--rescue")
				r := open(t, rescuing(), d)
				if lost := r.missing(kit.Rows.ID, flushed); lost > 0 {
					t.Errorf("%d rows are lost", lost)
				}
				r.expectWarning(rescueWarning)
			})
		}
		d.must(os.WriteFile(name, intact, 0o600))
	}
}

// TestStoresOfDifferentTimes: the rows are older than what the node has reported, or newer than its catalog.
func TestStoresOfDifferentTimes(t *testing.T) {
	later := kit.Rows
	later.ID = 1000
	for store, want := range map[string]string{"rows": "is an older copy", "meta": "has lost changes to the schema"} {
		d := newDisk(t, kit.Cluster(t, kit.Members(1), 1, kit.Rows), 1)
		rows := d.fill(kit.Rows, "row", 10, 1)
		d.must(d.engine.Close())
		path, saved := filepath.Join(d.path, store), filepath.Join(t.TempDir(), store)
		d.must(os.CopyFS(saved, os.DirFS(path)))
		d.reopen()
		if store == "meta" {
			d.fill(later, "later", 1, 1)
		}
		d.must(d.engine.Meta().SetAfterRows("test/fence", []byte{1}))
		d.must(errors.Join(d.engine.Close(), os.RemoveAll(path), os.Rename(saved, path)))

		_, err := tryOpen(t, levelOne(), d)
		expectError(t, err, want, "--rescue")
		r := open(t, rescuing(), d)
		if lost := r.missing(kit.Rows.ID, rows); lost > 0 {
			t.Errorf("with an older %s store, %d rows are lost", store, lost)
		}
		r.expectWarning(rescueWarning)
	}
}
