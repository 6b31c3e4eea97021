package replica

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/test/kit"
)

func hottest(s *hotSampler) []hotCount {
	all := s.Top(kit.Days.ID)
	slices.SortFunc(all, func(a, b hotCount) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return all
}

// TestFewRowsAreCounted: each one, for as long as it is of the last minutes.
func TestFewRowsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newHotSampler(1, 10)
		for range 10 {
			s.Rows(kit.Days.Key("a", 1), 1, 100)
			s.Rows(kit.Days.Key("a", 2), 1, 100)
			s.Rows(kit.Days.Key("b", 1), 1, 100)
			s.Rows(kit.Rows.Key("other table", 1), 1, 1000)
			s.Rows(kit.Days.HeadKey("head"), 1, 1000)
			time.Sleep(time.Second)
		}
		if got := hottest(s); len(got) != 2 || string(got[0].Partition) != "a" || math.Abs(got[0].Rows-2) > .01 || math.Abs(got[1].Bytes-100) > 1 {
			t.Errorf("%+v", got)
		}
		time.Sleep(hotPeriod)
		if got := hottest(s); len(got) != 2 || got[0].Rows > 1 {
			t.Errorf("a period later: %+v", got)
		}
		time.Sleep(2 * hotPeriod)
		if got := hottest(s); len(got) != 0 {
			t.Errorf("long after: %+v", got)
		}
	})
}

// TestManyRowsAreSampled: what has a tenth of the rows, of which there are a million, is found among
// a hundred thousand others, whatever the order, and its share is about right.
func TestManyRowsAreSampled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rows, most = 1_000_000, 100
		s := newHotSampler(1, most)
		hot := kit.Days.Key("hot", 1)
		others := make([][]byte, 100_000)
		for i := range others {
			others[i] = kit.Days.Key(fmt.Sprint("cold", i), 1)
		}
		for i := range rows {
			if i%16 == 0 { // a sample of every 16th row would be of these alone, or of none
				s.Rows(hot, 1, 200)
			} else {
				s.Rows(others[i%len(others)], 1, 200)
			}
		}
		time.Sleep(100 * time.Second)
		got := hottest(s)
		if len(got) > 2*most || string(got[0].Partition) != "hot" || got[0].Rows < .7*rows/16/100 || got[0].Rows > 1.3*rows/16/100 {
			t.Errorf("%d are known, the first is %s with %.0f rows/s, which has %d", len(got), got[0].Partition, got[0].Rows, rows/16/100)
		}
	})
}

func BenchmarkHotSampler(b *testing.B) {
	s, key := newHotSampler(1, 1000), kit.Days.Key("a", 1)
	for b.Loop() {
		s.Rows(key, 1, 100)
	}
}

func TestOneOfManySamplersSkipsAsOftenAsASingleOne(t *testing.T) {
	single, shared := newHotSampler(1, 10), newHotSampler(16, 10)
	key := kit.Days.Key("a", 1)
	for row := range 1 << 20 {
		single.Rows(key, 1, 100)
		if row%16 == 0 {
			shared.Rows(key, 1, 100)
		}
	}
	if shared.stands < single.stands/2 {
		t.Errorf("one of 16 samplers looks at one row in %d, and a single one at one in %d", shared.stands, single.stands)
	}
}
