package datadir

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// eventDisks are three replicas with so many rows in 20 partitions and five windows.
func eventDisks(tb testing.TB, count int) []*disk {
	disks := newDisks(tb, kit.Cluster(tb, kit.Members(3), 3, kit.Days), 3)
	shape := kit.Days.Shape()
	var entries [][]byte
	for i := range count {
		p := fmt.Append(nil, "stream", i%20)
		at := kit.Day(1+i/20%5).UnixMilli() + int64(i)
		suffix, _ := shape.AppendSuffix(nil, binary.BigEndian.AppendUint64(nil, uint64(at)))
		key, err := shape.AppendRowKey(nil, token.Of(p), p, suffix)
		if err != nil {
			tb.Fatal(err)
		}
		text := fmt.Sprintf(`{"n":%d,"trace":"%x","padding":"%0200d"}`, i, token.Of(key), 0)
		entries = append(entries, record.AppendEntry(nil, key, kit.Fragment(int64(i+1), text)))
	}
	for _, d := range disks {
		d.write(entries...)
	}
	return disks
}

func newRepository(tb testing.TB) *backup.Repository {
	store, err := objstore.Open(tb.TempDir(), objstore.S3Options{})
	if err != nil {
		tb.Fatal(err)
	}
	return backup.Open(store)
}

func (r *reader) backUp(repo *backup.Repository, opts create.Options) *create.Result {
	result, err := create.Create(r.tb.Context(), r.Source, repo, opts)
	if err != nil {
		r.tb.Fatal(err)
	}
	return result
}

func TestBackupOfLaterSnapshotsIsIncremental(t *testing.T) {
	repo := newRepository(t)
	opts := create.Options{SegmentSize: 64 << 10}
	first := open(t, eachQuorum(), eventDisks(t, 2000)...).backUp(repo, opts)
	second := open(t, eachQuorum(), eventDisks(t, 2020)[:2]...).backUp(repo, opts)

	rows, bytes := first.Totals()
	if later, _ := second.Totals(); rows != 2000 || later != 2020 {
		t.Errorf("the backups have %d and %d rows, want 2000 and 2020", rows, later)
	}
	if second.ReusedBytes != bytes {
		t.Errorf("the second backup reuses %d of the first one's %d bytes", second.ReusedBytes, bytes)
	}
	expectText(t, strings.Join(second.Warnings, "\n"), "no directory is given for")
}

func BenchmarkBackup(b *testing.B) {
	for _, count := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(count, " rows"), func(b *testing.B) {
			r := open(b, eachQuorum(), eventDisks(b, count)...)
			for b.Loop() {
				r.backUp(newRepository(b), create.Options{})
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*count), "ns/row")
		})
	}
}
