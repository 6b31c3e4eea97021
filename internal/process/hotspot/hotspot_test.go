package hotspot

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// user feeds a Sampler as its callers do.
type user struct {
	*Sampler
	random  *rand.Rand
	sampled int
}

func newUser(shards int) *user {
	return &user{Sampler: New(shards), random: rand.New(rand.NewPCG(1, 2))}
}

func (u *user) use(shard int, table uint32, partition string, bytes int) {
	if s := u.Shard(shard); s.Wants(table, u.random.Uint32()) {
		u.sampled++
		s.AddSample(table, []byte(partition), bytes)
	}
}

func (u *user) hottest(table uint32) []Load {
	all := u.Loads(table)
	slices.SortFunc(all, func(a, b Load) int { return cmp.Compare(b.Count, a.Count) })
	return all
}

func near(got, want, tolerance float64) bool { return math.Abs(got-want) <= tolerance*want }

func TestFewUsesAreCountedExactly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newUser(2)
		for range 10 {
			u.use(0, 1, "a", 100)
			u.Shard(0).Add(1, []byte("a"), 2, 200)
			u.use(1, 1, "b", 50)
			u.use(1, 2, "other table", 1000)
			time.Sleep(time.Second)
		}
		if got, want := u.hottest(1), []Load{{1, "a", 3, 300}, {1, "b", 1, 50}}; !slices.Equal(got, want) {
			t.Errorf("%+v, want %+v", got, want)
		}
		if got := u.Loads(0); len(got) != 3 {
			t.Errorf("all tables: %+v", got)
		}
		if got := u.Peaks(); len(got) != 2 || got[1] != (Peak{Rate: 3, Share: .75}) || got[2] != (Peak{Rate: 1, Share: 1}) {
			t.Errorf("%+v", got)
		}
		time.Sleep(period)
		if got := u.hottest(1); len(got) != 2 || !near(got[0].Count, 30./130, .001) {
			t.Errorf("a period later: %+v", got)
		}
	})
}

// A late report must not lengthen the period in which a name was used.
func TestANameIsGoneAfterTwoPeriods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newUser(1)
		u.use(0, 1, "a", 1)
		time.Sleep(2*period - time.Second)
		if got := u.Loads(1); len(got) != 1 {
			t.Errorf("just before: %+v", got)
		}
		time.Sleep(time.Second)
		if loads, peaks := u.Loads(1), u.Peaks(); len(loads) != 0 || len(peaks) != 0 {
			t.Errorf("%+v, %+v", loads, peaks)
		}
	})
}

func TestAHotPartitionIsFoundInASample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const uses = 1_000_000
		u := newUser(1)
		for range 7 {
			u.use(0, 2, "quiet", 10)
		}
		for i := range uses {
			if i%16 == 0 { // a sample of every 16th use would have these alone, or none of them
				u.use(0, 1, "hot", 200)
			} else {
				u.use(0, 1, fmt.Sprint("cold", i%100_000), 200)
			}
		}
		for range 3 {
			u.use(0, 2, "quiet", 10)
		}
		time.Sleep(100 * time.Second)
		if got := u.hottest(1)[0]; got.Partition != "hot" || !near(got.Count, uses/16/100, .2) || !near(got.Bytes, 200*got.Count, .001) {
			t.Errorf("the first is %+v", got)
		}
		if got := u.Peaks()[1]; !near(got.Share, 1./16, .2) {
			t.Errorf("the share must count forgotten partitions too: %+v", got)
		}
		if got, want := u.Loads(2), []Load{{2, "quiet", .1, 1}}; !slices.Equal(got, want) {
			t.Errorf("beside a busy table: %+v, want %+v", got, want)
		}
		if u.sampled > uses/20 {
			t.Errorf("%d uses were sampled", u.sampled)
		}
		time.Sleep(2 * period)
		u.Peaks()
		u.use(0, 1, "later", 1)
		if got := u.Loads(1); len(got) != 1 || got[0].Partition != "later" {
			t.Errorf("after the table has calmed down: %+v", got)
		}
	})
}

func TestShardsDoNotAddSamples(t *testing.T) {
	single, sharded := newUser(1), newUser(16)
	for i := range 1 << 19 {
		single.use(i, 1, "a", 1)
		sharded.use(i, 1, "a", 1)
	}
	if sharded.sampled > 2*single.sampled {
		t.Errorf("16 shards took %d samples, and one took %d", sharded.sampled, single.sampled)
	}
}

func TestMemoryIsLimited(t *testing.T) {
	for name, tc := range map[string]struct{ tables, nameBytes int }{"long names": {1, 60_000}, "many tables": {5000, 10}} {
		u := newUser(1)
		for i := range 5000 {
			u.use(0, uint32(1+i%tc.tables), fmt.Sprint(i, strings.Repeat("x", tc.nameBytes)), 1)
		}
		held := 0
		for _, l := range u.Loads(0) {
			held += entryBytes + len(l.Partition)
		}
		if held == 0 || held > memoryMax {
			t.Errorf("%s: %d bytes", name, held)
		}
	}
}

func TestForgetReachesBothPeriods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newUser(2)
		u.use(0, 1, "gone", 1)
		time.Sleep(period)
		u.use(0, 1, "gone", 1)
		u.use(1, 1, "kept", 1)
		u.use(1, 2, "gone", 1)
		u.Forget(1, func(partition string) bool { return partition == "gone" })
		if got := u.Loads(1); len(got) != 1 || got[0].Partition != "kept" || len(u.Loads(2)) != 1 {
			t.Errorf("%+v", u.Loads(0))
		}
	})
}

func BenchmarkUse(b *testing.B) {
	u := newUser(1)
	for b.Loop() {
		u.use(0, 1, "a", 100)
	}
}
