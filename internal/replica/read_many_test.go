package replica

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

func readOf(table uint32, partition string) wire.ReadRequest {
	return wire.ReadRequest{Version: 1, Table: table, Partition: []byte(partition), Tombstones: record.TombstonesInSlice}
}

// leftOut returns the reads that ReadMany leaves out, and checks each of the others against Read.
func (f *fixture) leftOut(t *testing.T, maxBytes int, reads ...wire.ReadRequest) (numbers []int) {
	t.Helper()
	rest, err := f.ReadMany(t.Context(), peer, &wire.ReadManyRequest{MaxBytes: maxBytes, Reads: reads})
	if err != nil {
		t.Fatal(err)
	}
	for i := range reads {
		var item []byte
		if item, rest = rest.Next(); len(item) == 0 {
			numbers = append(numbers, i)
			continue
		}
		alone := f.Read(t.Context(), peer, &reads[i])
		if want := wire.AppendReadAnswer(nil, &alone); alone.Verdict.Code != wire.OK || !bytes.Equal(item, want) {
			t.Errorf("read %d has the response %x, but by itself %x (%s)", i, item, want, alone.Verdict.Code)
		}
	}
	return numbers
}

func TestReadManyEqualsRead(t *testing.T) {
	f := start(t, 2, nil)
	var reads []wire.ReadRequest
	for i := range 40 {
		p := fmt.Sprint("p", i)
		if i%5 > 0 {
			f.mustApply(t, group(entry(p, 1), entry(p, 2), dayEntry(p, i)))
		}
		if i%4 == 0 {
			f.mustApply(t, group(kit.Rows.HeadEntry(p, record.Head{Deletion: record.Deletion{Timestamp: 20, Seconds: 1}})))
		}
		digest, first := readOf(kit.Rows.ID, p), readOf(kit.Rows.ID, p)
		digest.Digest, first.MaxRows = true, 1
		reads = append(reads, readOf(kit.Rows.ID, p), digest, readOf(kit.Days.ID, p), first, digest)
	}
	if left := f.leftOut(t, 0, reads...); len(left) > 0 {
		t.Errorf("the reads %v are left out", left)
	}
}

func TestReadManyLeavesOutWhatNeedsMore(t *testing.T) {
	f := start(t, 2, nil)
	f.mustApply(t, group(entry("good", 1)))
	f.mustApply(t, group(entry("bad", 1)))
	f.addGap(t, gap(storage.Dropped, rowsLeaf("bad")))
	good := readOf(kit.Rows.ID, "good")
	ahead, stale, digest := good, good, good
	ahead.Version, stale.Version, digest.Digest = 1000, 0, true
	if left := f.leftOut(t, 0, readOf(kit.Rows.ID, "bad"), good, ahead, stale, readOf(999, "good"), good); !slices.Equal(left, []int{0, 2, 3, 4}) {
		t.Errorf("the reads %v are left out", left)
	}
	if left := f.leftOut(t, 0, ahead); len(left) != 1 {
		t.Error("a read of a newer catalog is served")
	}
	for _, read := range []wire.ReadRequest{good, digest} {
		if left := f.leftOut(t, 1, read, read, read); !slices.Equal(left, []int{1, 2}) {
			t.Errorf("beyond the limit of bytes, the reads %v are left out", left)
		}
	}
}

func TestDirtyInRangeListsTheDirtyRecords(t *testing.T) {
	f := start(t, 2, nil)
	id := token.Of([]byte("p")).Range()
	check := func(want int) {
		t.Helper()
		all, err := f.Leaves.InRange(t.Context(), id)
		dirty := slices.DeleteFunc(all, func(s record.LeafState) bool { return s.Clean })
		if got := f.Leaves.DirtyInRange(id); err != nil || len(got) != want || !slices.Equal(got, dirty) {
			t.Errorf("the dirty leaves are %+v, want %d, and their records say %+v: %v", got, want, dirty, err)
		}
	}
	check(0)
	f.mustApply(t, group(dayEntry("p", 9)))
	f.mustApply(t, group(entry("p", 1), dayEntry("p", 3)))
	check(3)
	if !f.clean(t, rowsLeaf("p"), nil) {
		t.Fatal("the leaf is not clean")
	}
	check(2)
	f.mustApply(t, group(entry("p", 2)))
	check(3)
}
