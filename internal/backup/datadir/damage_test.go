package datadir

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// flip changes a byte at some share of the way through the largest file of a store.
func (d *disk) flip(store string, share float64) {
	d.must(d.engine.Close())
	cfg := kit.Store()
	cfg.Dir = d.path
	d.must(kit.Open(d.tb, unsynced{vfs.Default}, cfg).Close()) // a start flushes the log

	names, err := filepath.Glob(filepath.Join(d.path, store, "*.sst"))
	d.must(err)
	var largest string
	var data []byte
	for _, name := range names {
		content, err := os.ReadFile(name)
		d.must(err)
		if len(content) > len(data) {
			largest, data = name, content
		}
	}
	data[int(share*float64(len(data)))] ^= 0xff
	d.must(os.WriteFile(largest, data, 0o600))
}

// fillForDamage writes partitions to all disks, and deletes every second one. Half of the bytes are
// partition headers, which come first in a file.
func fillForDamage(table kit.Table, disks []*disk) (kept []string) {
	var entries [][]byte
	for i := range 1500 {
		p := fmt.Sprintf("%016x", uint64(token.Of(fmt.Append(nil, i))))
		entries = append(entries, table.Entry(p, 1+i%3, 10, p))
		entries = append(entries, partitionTombstone(table, p, int64(9+i%2)))
		if i%2 == 0 {
			kept = append(kept, p)
		}
	}
	for _, d := range disks {
		d.write(entries...)
	}
	return kept
}

func TestDamagedBlocks(t *testing.T) {
	tables := []kit.Table{kit.Days, kit.Rows}
	shares := []float64{0.2, 0, 0.45, 0.7, 0.999}
	if testing.Short() { // at each failed read, Pebble searches the block for a flipped bit
		tables = tables[:1]
		shares = shares[:1]
	}
	for _, table := range tables {
		for _, share := range shares {
			t.Run(fmt.Sprint(table.Name, " at ", share), func(t *testing.T) {
				disks := newDisks(t, kit.Cluster(t, kit.Members(3), 3, table), 3)
				kept := fillForDamage(table, disks)
				disks[0].flip("rows", share)

				r := open(t, eachQuorum(), disks...)
				r.expect(table.ID, kept...)
				r.expectWarning(disks[0].path, "is damaged")

				_, err := open(t, eachQuorum(), disks[:2]...).texts(table.ID)
				expectError(t, err, "too few replicas", disks[0].path+" (damaged)")

				_, err = open(t, levelOne(), disks[0]).texts(table.ID)
				expectError(t, err, "cannot be read from any given directory")
			})
		}
	}
}

func TestReplicasDamagedInDifferentRanges(t *testing.T) {
	disks := newDisks(t, kit.Cluster(t, kit.Members(2), 2, kit.Rows), 2)
	var entries [][]byte
	var all []string
	for i := range 5000 {
		all = append(all, fmt.Sprint("p", i))
		entries = append(entries, kit.Rows.Entry(all[i], 1, 1, all[i]))
	}
	for i, d := range disks {
		d.write(entries...)
		d.flip("rows", 0.25+0.4*float64(i))
	}
	r := open(t, levelOne(), disks...)
	r.expect(kit.Rows.ID, all...)
	r.expectWarning(disks[0].path, disks[1].path)
}

// flipLog changes a byte among the last writes in a store's log. It removes the mark of the clean stop,
// so that the damage is likely, and not proven.
func (d *disk) flipLog(store string) {
	d.must(d.engine.Close())
	names, err := filepath.Glob(filepath.Join(d.path, store, "*.log"))
	d.must(err)
	data, err := os.ReadFile(slices.Max(names))
	d.must(err)
	data[len(data)-20] ^= 0xff
	d.must(os.WriteFile(slices.Max(names), data, 0o600))
	d.must(os.Remove(filepath.Join(d.path, store, "STOPPED")))
}

func TestDamagedLogs(t *testing.T) {
	disks := newDisks(t, kit.Cluster(t, kit.Members(3), 3, kit.Rows), 3)
	for _, d := range disks {
		d.write(kit.Rows.Entry("p", 1, 1, "first"))
		d.write(kit.Rows.Entry("p", 2, 1, "second"))
		d.logBatch(1, kit.Rows.Entry("p", 1, 1, "first"))
	}
	disks[0].flipLog("rows")
	r := open(t, eachQuorum(), disks...)
	r.expect(kit.Rows.ID, "first", "second")
	r.expectWarning("the log of " + disks[0].path + " is damaged")
	_, err := tryOpen(t, eachQuorum(), disks[:2]...)
	expectError(t, err, "too few replicas", disks[0].path+" (damaged)")
	open(t, levelOne(), disks[0]).expect(kit.Rows.ID, "first")

	disks[1].flipLog("hints")
	_, err = tryOpen(t, eachQuorum(), disks...)
	expectError(t, err, "hints of "+disks[1].path+" are damaged")

	disks[2].flipLog("meta")
	_, err = tryOpen(t, levelOne(), disks[2])
	expectError(t, err, disks[2].path+" is damaged", "Leave it out")
}

func TestUndecodableRow(t *testing.T) {
	disks := newDisks(t, kit.Cluster(t, kit.Members(3), 3, kit.Rows), 3)
	disks[1].write(record.AppendEntry(nil, kit.Rows.Key("p", 1), []byte("garbage")))
	disks[2].write(kit.Rows.Entry("p", 1, 1, "intact"))
	r := open(t, eachQuorum(), disks...)
	r.expect(kit.Rows.ID, "intact")
	r.expectWarning(disks[1].path + " is not used for 1 ranges")
}

// A node that has dropped a damaged header still has the rows that it hid.
func TestQuarantine(t *testing.T) {
	disks := newDisks(t, kit.Cluster(t, kit.Members(3), 3, kit.Rows, kit.Days), 3)
	header := kit.Rows.HeadKey("p")
	disks[0].write(kit.Rows.Entry("p", 1, 1, "deleted"), kit.Days.Entry("p", 1, 1, "another table"))
	disks[0].quarantine(storage.Gap{
		Span: storage.Span{Lower: header, Upper: append(kit.Rows.HeadKey("p"), 0)}, Stage: storage.Dropped,
		Ranges: []token.RangeID{token.Of([]byte("p")).Range()},
	})
	r := open(t, eachQuorum(), disks...)
	r.expect(kit.Rows.ID)
	r.expect(kit.Days.ID, "another table")
	r.expectWarning("quarantine")
}

func TestDamagedHints(t *testing.T) {
	d := newDisk(t, kit.Cluster(t, kit.Members(1), 1, kit.Rows), 1)
	d.must(d.engine.Hints().Write([]storage.HintPair{{Key: []byte{2}, Value: []byte("garbage")}}, true))
	d.logBatch(1, kit.Rows.Entry("p", 1, 1, "logged"))

	_, err := tryOpen(t, eachQuorum(), d)
	expectError(t, err, "hints of "+d.path+" are damaged", "--level one")

	r := open(t, levelOne(), d)
	r.expect(kit.Rows.ID, "logged")
	r.expectWarning("acknowledged writes may be missing")
}
