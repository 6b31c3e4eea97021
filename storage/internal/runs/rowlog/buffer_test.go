package rowlog

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

func free(int) func() { return func() {} }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// keyOf has the first and the last range, and partitions whose tokens differ only beyond a ref's bits.
func keyOf(window, partition, at int) []byte {
	ordinals := []uint64{0, 1, 1 << 30, 1 << 50, 1 << 54, 1 << 63, 1<<64 - 1}
	prefix := record.AppendWindowPrefix(nil, 1, uint32(2*window+1))
	key := record.AppendPartition(prefix, token.FromOrdinal(ordinals[partition%len(ordinals)]), fmt.Append(nil, partition))
	return binary.BigEndian.AppendUint32(key, uint32(at))
}

func fragment(timestamp int64, size int) []byte {
	row := record.Row{Liveness: record.Liveness{Timestamp: timestamp}, Cells: []record.Cell{{Column: 1, Timestamp: timestamp, Value: make([]byte, size)}}}
	return row.Append(nil)
}

// model has the timestamp of each key.
type model map[string]int64

// fill publishes a commit, most of whose rows are the next ones of one stream.
func (m model) fill(b *Buffer, random *rand.Rand, now int) (encoded []byte) {
	var c Commit
	for i := range 1 + random.IntN(600) {
		key := keyOf(0, 3, 600*now+i-random.IntN(900))
		if random.IntN(5) == 0 {
			key = keyOf(random.IntN(3), random.IntN(10), random.IntN(50))
		}
		c.Add(Row{Key: key, Value: fragment(int64(now), 3), Latest: int64(now)})
		m[string(key)] = int64(now)
	}
	b.Reserve(&c)
	encoded = b.Encode(&c)
	b.Publish(&c)
	return encoded
}

func randomBound(random *rand.Rand, now int) []byte {
	key := keyOf(random.IntN(4), random.IntN(10), random.IntN(60))
	switch random.IntN(6) {
	case 0:
		return key[:random.IntN(len(key))]
	case 1:
		return record.AppendWindowPrefix(nil, 1, uint32(random.IntN(8)))
	case 2, 3:
		return keyOf(0, 3, random.IntN(600*now+1))
	}
	return key
}

func randomSpan(random *rand.Rand, now int) (lower, upper []byte) {
	lower, upper = randomBound(random, now), randomBound(random, now)
	if bytes.Compare(lower, upper) > 0 {
		return upper, lower
	}
	return lower, upper
}

func (m model) check(t *testing.T, v *View, random *rand.Rand, now int) {
	t.Helper()
	lower, upper := randomSpan(random, now)
	after, reverse := int64(random.IntN(2)*random.IntN(now+1)), random.IntN(2) == 0
	var want, got []string
	for key, at := range m {
		if string(lower) <= key && key < string(upper) && at > after {
			want = append(want, key)
		}
	}
	slices.Sort(want)
	from := lower
	if reverse {
		slices.Reverse(want)
		from = upper
	}
	var c Cursor
	c.Reset(v, lower, upper, v.WrittenAfter(after))
	for ok := c.Seek(from, reverse); ok; ok = c.Step() {
		got = append(got, string(c.Key()))
		if !bytes.Equal(c.Value(), fragment(m[string(c.Key())], 3)) {
			t.Fatalf("key %x has %x, want the row of time %d", c.Key(), c.Value(), m[string(c.Key())])
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("from %x to %x after %d (reverse: %v): %d keys, want %d", lower, upper, after, reverse, len(got), len(want))
	}
}

// Views show their moment, however their leaves are sorted, merged and replaced afterwards.
func TestViewsAgreeWithAMap(t *testing.T) {
	for seed := range uint64(6) {
		random := rand.New(rand.NewPCG(seed, 1))
		b, err := NewBuffer(1, 4<<20, free)
		must(t, err)
		m, old, oldView := model{}, model{}, b.View()
		for now := 2; now < 50; now++ {
			m.fill(b, random, now)
			if seed%2 == 0 || now > 30 { // else the writer has to sort
				m.check(t, b.View(), random, now)
				old.check(t, oldView, random, now)
			}
			if random.IntN(8) == 0 {
				old, oldView = maps.Clone(m), b.View()
			}
			if now > 30 && random.IntN(4) == 0 {
				m.remove(t, b, random, now)
			}
		}
		b.Free()
	}
}

func (m model) remove(t *testing.T, b *Buffer, random *rand.Rand, now int) {
	lower, upper := randomSpan(random, now)
	var r Removal
	r.Add(b.View(), lower, upper)
	before := len(m)
	maps.DeleteFunc(m, func(key string, _ int64) bool { return string(lower) <= key && key < string(upper) })
	if r.Empty() {
		return
	}
	encoded, first := r.Encode()
	if offsets, ok := AppendRemoved(nil, encoded); !ok || offsets[0] != first || len(offsets) < before-len(m) {
		t.Fatalf("the removal of %d keys is stored as %d offsets (%v)", before-len(m), len(offsets), ok)
	}
	b.Remove(&r)
}

// Rows that have arrived with a mark may have come after that mark was taken.
func TestArrivedSinceSkipsOnlyEarlierMarks(t *testing.T) {
	b, err := NewBuffer(1, 1<<10, free)
	must(t, err)
	defer b.Free()
	for _, a := range []arrival{{end: 100, mark: 5}, {end: 200, mark: 5}, {end: 300, mark: 8}} {
		b.NoteArrival(&View{end: a.end}, a.mark)
	}
	for mark, want := range map[uint64]uint32{4: 0, 5: 0, 6: 200, 8: 200, 9: 300} {
		if got := b.ArrivedSince(mark); got != want {
			t.Errorf("mark %d skips the rows before %d, want %d", mark, got, want)
		}
	}
}
