package recent

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// model is a writer that obeys the journal's rules, and knows all that it has written.
type model struct {
	*Journal
	newest  int64
	written map[uint32]map[string]int64 // by table and key: the greatest time
}

func newModel(limit int) *model {
	m := &model{written: map[uint32]map[string]int64{1: {}, 2: {}}}
	m.Journal = New(limit, func() int64 { return m.newest })
	return m
}

// write stores some keys, whose times lie around now. listed says whether the journal hears of the keys.
func (m *model) write(random *rand.Rand, table uint32, now int64, listed bool) {
	var keys []string
	for range 1 + random.IntN(8) {
		keys = append(keys, string([]byte{byte(random.IntN(16)), byte(random.IntN(16))}[:1+random.IntN(2)]))
	}
	slices.Sort(keys)
	b := NewBatch(len(keys), 2*len(keys))
	for _, key := range keys {
		at := now + 3 - random.Int64N(20)
		b.Add([]byte(key), at)
		m.written[table][key] = max(m.written[table][key], at)
	}
	m.newest = max(m.newest, b.newest)
	if !listed {
		m.Missed(b.newest)
	} else if m.Table() == table {
		m.Add(table, b)
	}
}

func TestJournalMissesNoKey(t *testing.T) {
	const limit = 4 << 10
	served, refused := 0, 0
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 1))
		m := newModel(limit)
		for now := int64(100); now < 1000; now++ {
			table := uint32(1 + random.IntN(200)/199)
			if random.IntN(4) > 0 {
				m.write(random, table, now, random.IntN(100) > 0)
				continue
			}
			after := now - random.Int64N(50)
			keys, ok := m.Since(table, after)
			if !ok {
				refused++
				continue
			}
			served++
			m.checkWalk(t, random, keys, table, after)
			if m.bytes > limit {
				t.Fatalf("seed %d: the journal holds %d bytes", seed, m.bytes)
			}
		}
	}
	if served < 1000 || refused < 1000 {
		t.Errorf("%d reads were served and %d refused: the test needs both", served, refused)
	}
}

// checkWalk steps and seeks at random. No move may pass a key that was written after the time.
func (m *model) checkWalk(t *testing.T, random *rand.Rand, keys *Cursor, table uint32, after int64) {
	t.Helper()
	all := slices.Sorted(maps.Keys(m.written[table]))
	var from []byte
	for ok := keys.First(); ; {
		for _, key := range all {
			passed := key >= string(from) && (!ok || key < string(keys.Key()))
			if passed && m.written[table][key] > after {
				t.Fatalf("a move to %x has passed %x, which was written after %d", from, key, after)
			}
		}
		if !ok {
			return
		}
		if bytes.Compare(keys.Key(), from) < 0 {
			t.Fatalf("a move to %x has ended at %x", from, keys.Key())
		}
		if first := keys.Key()[0]; random.IntN(4) == 0 {
			from = []byte{first + 1, byte(random.IntN(16))}
			ok = keys.SeekGE(from)
		} else {
			from = append(bytes.Clone(keys.Key()), 0)
			ok = keys.NextPrefix()
		}
	}
}

func TestJournalEndsWithoutATail(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	m := newModel(4 << 10)
	m.Since(1, 0)
	for now := range int64(100) {
		m.write(random, 1, 100+now, true)
	}
	if m.Table() != 0 || m.bytes != 0 {
		t.Errorf("the journal follows table %d, and holds %d bytes", m.Table(), m.bytes)
	}
}
