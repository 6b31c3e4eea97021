package storage

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
)

func TestSliceManyLeavesOutCachedHeads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newNumbered(t, openTest(t))
		p.writeEach(cachedRangesMin, func(i int) [2][]byte { return p.deleteRows(10+2*i, 11+2*i, 1) })
		p.read(p.request(1, 2))
		synctest.Wait()
		if p.cachedRuns() == 0 {
			t.Fatal("the head is not cached")
		}
		cached, whole, other := *p.request(1, 2), *p.request(1, 2), *p.request(1, 2)
		whole.Tombstones, other.Partition = record.AllTombstones, []byte("other")
		var found []int
		_, err := p.e.SliceMany(t.Context(), []SliceRequest{cached, whole, other, cached}, new(Slice), func(i int) bool {
			found = append(found, i)
			return true
		})
		if err != nil || !slices.Equal(found, []int{1, 2}) {
			t.Errorf("the slices %v are read: %v", found, err)
		}
	})
}

func TestSliceManyEndsWithItsContext(t *testing.T) {
	p := newNumbered(t, openTest(t))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	q := *p.request(1, 2)
	last, err := p.e.SliceMany(ctx, []SliceRequest{q, q, q}, new(Slice), func(int) bool {
		cancel()
		return true
	})
	if last != 1 || !errors.Is(err, context.Canceled) {
		t.Errorf("at the slice %d: %v", last, err)
	}
}

// The head that hides a row is purged with it during the call. The iterator still has the row.
func TestSliceManyFindsAHeadThatIsPurgedMeanwhile(t *testing.T) {
	p := newNumbered(t, openTest(t))
	p.write(p.row(1, 1), p.deleteRows(1, 2, 5))
	q := *p.request(1, 2)
	part := uint32(record.PartOf(q.Token))
	q.Heads = new(Windows)
	q.Heads.Add(q.Shape.Table, part)
	var out Slice
	var live []int
	_, err := p.e.SliceMany(t.Context(), []SliceRequest{q, q}, &out, func(int) bool {
		live = append(live, out.Live)
		q.Heads.Remove(q.Shape.Table, part)
		return true
	})
	if err != nil || !slices.Equal(live, []int{0, 0}) {
		t.Errorf("the slices have %v live rows: %v", live, err)
	}
}

// A kept iterator looks for a head only where one was since it was made. The head here is stored all the
// time, so that the rows show whether it was looked for.
func TestSlicesLookForHeadsThatWereRemovedSinceTheyBegan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := mustOpen(t, testConfig(), vfs.NewMem())
		defer e.Close()
		p := newNumbered(t, e)
		p.write(p.row(1, 1), p.deleteRows(1, 2, 5))
		q := p.request(1, 2)
		part := uint32(record.PartOf(q.Token))
		q.Heads = new(Windows)
		q.Heads.Add(q.Shape.Table, part)
		begin := func() *Slices {
			time.Sleep(time.Millisecond)
			s, err := e.Slices()
			succeed(t, err)
			return s
		}
		expect := func(s *Slices, live int) {
			t.Helper()
			var out Slice
			if err := s.Read(t.Context(), q, &out); err != nil || out.Live != live {
				t.Errorf("the slice has %d live rows, want %d: %v", out.Live, live, err)
			}
		}
		earlier := begin()
		defer earlier.Close()
		expect(earlier, 0)
		time.Sleep(time.Millisecond)
		q.Heads.Remove(q.Shape.Table, part)
		later := begin()
		defer later.Close()
		expect(earlier, 0)
		expect(later, 1)
	})
}
