package runs

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
)

// drawTimes returns times in clusters of all widths, at the ends of the scale too, and in no order.
func drawTimes(t *rapid.T) (times []uint64) {
	random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
	for range rapid.IntRange(1, 5).Draw(t, "clusters") {
		middle := rapid.SampledFrom([]uint64{0, math.MaxUint64, random.Uint64()}).Draw(t, "middle")
		bits, step := rapid.IntRange(0, 64).Draw(t, "width"), rapid.IntRange(0, 8).Draw(t, "step")
		for range rapid.IntRange(1, 6*rangesMax).Draw(t, "times") {
			times = append(times, middle^random.Uint64()>>(64-bits)<<step)
		}
	}
	random.Shuffle(len(times), func(i, j int) { times[i], times[j] = times[j], times[i] })
	return times
}

// timedKey has a suffix that is just a time. It lacks the zeros at its end, as a short one would.
func timedKey(partition int, at uint64) (key, suffix []byte) {
	suffix = bytes.TrimRight(binary.BigEndian.AppendUint64(nil, at), "\x00")
	return append(partitionPrefix(1, 0, partition), suffix...), suffix
}

// reopened returns a run as it is after a restart.
func reopened(t *rapid.T, src *source) *source {
	sum, ok := decodeSummary(src.summarize().encode(rapid.Bool().Draw(t, "extended")))
	if !ok {
		t.Fatal("the summary cannot be read")
	}
	found := newSource(run, src.id)
	found.widen(sum.windows)
	return found
}

// requireRows requires that a run is chosen for each key, and that walks from other keys wait before it.
func requireRows(t *rapid.T, src *source, keys [][]byte) {
	for i, key := range keys {
		q := newQuery(keySpan(key))
		e, ok := src.find(&q)
		if !ok || len(*e.times.Load()) > rangesMax {
			t.Fatalf("key %x is missed, or the ranges are too many: %x", key, src.summarize().encode(true))
		}
		other := keys[(i+1)%len(keys)]
		suffix, _ := suffixOf(other)
		from, c := slices.Concat(q.partition, suffix), child{source: src, extent: e}
		reverse := bytes.Compare(key, from) < 0
		if c.wait(from, q.partition, reverse); bytes.Compare(key, c.key) < 0 != reverse {
			t.Fatalf("a walk from %x waits at %x, beyond %x", from, c.key, key)
		}
		if !reverse && c.waitBeyond(from, suffix) && (bytes.Compare(c.key, key) > 0 || bytes.Compare(c.key, from) <= 0) {
			t.Fatalf("a seek for %x waits at %x, though there is %x", from, c.key, key)
		}
	}
}

// TestRangesMissNoRow, however a run is divided into pieces, and after a restart.
func TestRangesMissNoRow(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var keys [][]byte
		src := newSource(run, 1)
		for times := range slices.Chunk(drawTimes(t), rapid.IntRange(50, 2000).Draw(t, "piece")) {
			var rows tally
			for i, at := range times {
				key, suffix := timedKey(i%3, at)
				rows.add(key, suffix, nil, 1)
				keys = append(keys, key)
			}
			src.widen(rows.windows)
		}
		requireRows(t, src, keys)
		requireRows(t, reopened(t, src), keys)
	})
}

func TestSummaryEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		signed, extended := rapid.Int64(), rapid.Bool().Draw(t, "extended")
		stored := summary{volume: volume{rows: signed.Draw(t, "rows"), raw: signed.Draw(t, "raw"), packed: signed.Draw(t, "packed")}}
		stored.arrival = rapid.Uint64().Draw(t, "arrival")
		if extended {
			stored.fast = signed.Draw(t, "fast")
			stored.described = synopsis.Version(rapid.IntRange(0, 2).Draw(t, "described"))
		}
		want := stored
		for w := range rapid.IntRange(0, 3).Draw(t, "windows") {
			var times timeSet
			for _, at := range drawTimes(t) {
				times.add(timeRange{at, at})
			}
			b := boundsOfRanges([windowSize]byte(windowPrefix(1, w)), times.join(nil), signed.Draw(t, "newest"))
			stored.windows = append(stored.windows, b)
			if !extended {
				b.times.ranges = timeRanges{{b.least, b.greatest}}
			}
			want.windows = append(want.windows, b)
		}
		b := stored.encode(extended)
		if got, ok := decodeSummary(b); !ok || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
		for _, bad := range [][]byte{nil, b[:len(b)-1], slices.Concat(b, []byte{0}), append([]byte{summaryDetailed + 1}, b[1:]...)} {
			if _, ok := decodeSummary(bad); ok {
				t.Fatalf("%x is accepted", bad)
			}
		}
	})
}

// TestSummaryFormat has the bytes of both versions, and ranges that a search would misread.
func TestSummaryFormat(t *testing.T) {
	window := windowPrefix(1, 0)
	encoded := func(version byte, numbers ...uint64) []byte {
		head := appendNumbers([]byte{version}, 1, 2, 3, 4)
		if version == 2 {
			head = appendNumbers(head, 6)
		}
		return appendNumbers(append(head, window...), numbers...)
	}
	sum := summary{volume: volume{rows: 1, raw: 2, packed: 3, fast: 6}, arrival: 4}
	sum.windows = []bounds{boundsOfRanges([windowSize]byte(window), timeRanges{{10, 11}, {20, 21}}, 5)}
	for extended, want := range map[bool][]byte{false: encoded(1, 10, 21, 5), true: encoded(2, 2, 10, 11, 20, 21, 5)} {
		if got := sum.encode(extended); !bytes.Equal(got, want) {
			t.Errorf("got %x, want %x", got, want)
		}
	}
	for name, bad := range map[string][]byte{
		"no range":     encoded(2, 0, 5),
		"out of order": encoded(2, 2, 20, 21, 10, 11, 5),
		"overlapping":  encoded(2, 2, 10, 20, 20, 21, 5),
		"reversed":     encoded(2, 1, 11, 10, 5),
		"a huge count": encoded(2, math.MaxUint64, 10, 11, 5),
	} {
		if _, ok := decodeSummary(bad); ok {
			t.Errorf("%s: accepted", name)
		}
	}
}

// TestTimelyRowsTakeOneRange, in whatever order a job meets them, and each late row another.
func TestTimelyRowsTakeOneRange(t *testing.T) {
	var times timeSet
	for i, n := range rand.New(rand.NewPCG(1, 2)).Perm(20_000) {
		at := uint64(1e9 + 100*n)
		if i%1000 == 0 {
			at = uint64(i) * 1e4
		}
		times.add(timeRange{at, at})
	}
	if got := times.join(nil); len(got) != 21 {
		t.Errorf("20 late rows and the others take %d ranges", len(got))
	}
}

// TestLateRowsOpenNoRun for reads of other times, also after a restart if the store is extended.
func TestLateRowsOpenNoRun(t *testing.T) {
	for _, extended := range []bool{false, true} {
		disk, m := vfs.NewMem(), model{}
		s := openStore(t, disk, new(atomic.Uint64))
		s.Seal()
		if extended {
			s.Extend()
		}
		s.fill(m, 100, 0, 10)
		s.fill(m, 200, 0, 10)
		s.drain(true)
		for _, at := range []int{1, 150, 300} {
			s.fill(m, at, 3, 4)
		}
		s.drain(true)
		check := func(most int) {
			t.Helper()
			until := Span{Lower: partitionPrefix(1, 0, 3), Upper: rowKey(1, 0, 3, 250)}
			since := Span{Lower: rowKey(1, 0, 3, 50), Upper: partitionSpan(1, 0, 3).Upper}
			for name, read := range map[string]struct {
				Span
				move func(*Iter) bool
			}{
				"a point read":    {keySpan(rowKey(1, 0, 3, 100)), (*Iter).First},
				"a page":          {since, (*Iter).First},
				"a reversed page": {until, (*Iter).Last},
			} {
				it := s.iter(IterOptions{Lower: read.Lower, Upper: read.Upper})
				if found := read.move(it); !found || packsRead(it) != most {
					t.Errorf("extended %v: %s takes %d packs, want %d; found: %v", extended, name, packsRead(it), most, found)
				}
				m.check(t, it, read.Span, false)
				m.check(t, it, read.Span, true)
				must(t, it.Close())
			}
		}
		check(1)
		s.close()
		s = openStore(t, disk, new(atomic.Uint64))
		check(map[bool]int{false: 2, true: 1}[extended])

		s.write(pebble.NoSync, func(b *Batch) { must(t, b.Delete(rowKey(1, 0, 3, 150))) })
		m.remove(keySpan(rowKey(1, 0, 3, 150)))
		s.check(m)
		s.close()
	}
}

// TestFilterIsAskedWhileItPays, and again once other partitions are read.
func TestFilterIsAskedWhileItPays(t *testing.T) {
	s := newStore(t)
	s.fill(model{}, 1, 0, 100)
	s.drain(true)
	credit := &(*s.list()[0].extents.Load())[0].filter
	read := func(from, n int) (packs int) {
		for i := range n {
			span := partitionSpan(1, 0, from+i%100)
			it := s.iter(IterOptions{Lower: span.Lower, Upper: span.Upper})
			if found := it.First(); found != (from == 0) {
				t.Fatalf("partition %d is found: %v", from+i%100, found)
			}
			packs += packsRead(it)
			must(t, it.Close())
		}
		return packs
	}
	read(0, 100)
	asked := 0
	for range 100 * filterSample {
		if credit.worthAsking() {
			asked++
		}
	}
	if asked == 0 || asked > 300 {
		t.Errorf("a filter that rules nothing out is asked %d times in %d", asked, 100*filterSample)
	}
	read(1000, 40*filterSample)
	if packs := read(1000, 100); packs > 5 {
		t.Errorf("100 absent partitions take %d packs", packs)
	}
}
