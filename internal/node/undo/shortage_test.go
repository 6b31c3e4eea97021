package undo

import (
	"slices"
	"testing"
	"time"
)

const mib = 1 << 20

func TestToFree(t *testing.T) {
	ids := []uint32{1, 2, 3, 4}
	bytes := map[uint32]uint64{1: 1, 2: 0, 3: 100, 4: 100}
	for enough, want := range map[uint64][]uint32{1: {1}, 50: {3}, 101: {3, 1}, 150: {4, 3}, 201: {4, 3, 1}, 202: nil} {
		if got := toFree(ids, bytes, enough); !slices.Equal(got, want) {
			t.Errorf("for %d bytes: %v, want %v", enough, got, want)
		}
	}
}

func TestWhenTablesGiveWay(t *testing.T) {
	const reserve = 256
	steady := func(free int) func(int) int { return func(int) int { return free } }
	for _, c := range []struct {
		name      string
		free      func(second int) int // MiB
		transient uint64               // MiB
		table     uint64               // MiB of each of two
		want      []int                // the seconds at which a table gives way
	}{
		{"a table that is too small", steady(200), 0, 40, nil},
		{"a table that leaves no room for logs", steady(255), 0, 1, nil},
		{"spells of under a minute", func(s int) int { return 200 + 60*(s%60/59) }, 0, 500, nil},
		{"a shortage that eases for five minutes", func(s int) int { return 256 - 128>>min(6, s/50) }, 0, 500, []int{360}},
		{"transient space that does not return", steady(200), 56, 500, []int{600}},
		{"a snapshot keeps the space", steady(200), 55, 500, []int{60}},
		{"the first table was a little too small", func(s int) int { return 200 + 50*min(1, s/65) }, 0, 500, []int{60, 125}},
		{"a rise that passes", func(s int) int { return map[bool]int{true: 20, false: 250}[s == 60] }, 0, 150, []int{61}},
		{"a shortage that keeps growing", func(s int) int { return max(1, 250-s) }, 0, 500, []int{60}},
		{"a rise that lasts", func(s int) int { return map[bool]int{true: 250, false: 20}[s < 30] }, 0, 150, []int{90}},
		{"two shortages", func(s int) int { return 200 + 100*(s%100/90) }, 0, 500, []int{60, 160}},
	} {
		var s shortage
		var got []int
		ids, bytes := []uint32{1, 2}, map[uint32]uint64{1: c.table * mib, 2: c.table * mib}
		for second := range 610 {
			now := time.Unix(1e9+int64(second), 0)
			s = s.next(now, Volume{Free: uint64(c.free(second)) * mib, Reserve: reserve * mib})
			s.transient, s.measured = c.transient*mib, true
			if chosen := s.cure(now, ids, bytes); len(chosen) > 0 {
				got, ids = append(got, second), ids[len(chosen):]
				s = s.afterRelief(now)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: at %v, want %v", c.name, got, c.want)
		}
	}
}

func TestUnmeasuredTransientSpaceMayCoverAShortage(t *testing.T) {
	began := time.Unix(1e9, 0)
	s := shortage{}.next(began, Volume{Free: mib, Reserve: 256 * mib})
	if s.isLasting(began.Add(transientPatience-1)) || !s.isLasting(began.Add(transientPatience)) {
		t.Error("the shortage is not lasting from the end of the patience on")
	}
}
