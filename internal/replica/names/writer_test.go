package names

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/growth"
	"github.com/dunlindb/dunlin/ring/token"
)

// bank lends up to a limit.
type bank struct{ limit, lent int64 }

func (b *bank) Borrow(bytes int64) int64 {
	granted := min(bytes, b.limit-b.lent)
	b.lent += granted
	return granted
}

func (b *bank) Repay(bytes int64) { b.lent -= bytes }

func appendRow(dst []byte, window uint32, stream int) []byte {
	name := binary.BigEndian.AppendUint32(make([]byte, 0, 4), uint32(stream))
	return record.AppendPartition(record.AppendWindowPrefix(dst, 1, window), token.Token(stream), name)
}

// round writes a row to each of some streams, and returns how many needed an entry.
func round(w *Writer, window uint32, streams int) (needed int) {
	var key []byte
	for stream := range streams {
		key = appendRow(key[:0], window, stream)
		if w.Need(key) != nil {
			needed++
		}
	}
	return needed
}

// TestWriterFollowsTheActiveStreams: it grows for them, and window after window it does not grow on.
func TestWriterFollowsTheActiveStreams(t *testing.T) {
	const streams = 50_000
	lender := &bank{limit: 1 << 30}
	w := NewWriter(1000)
	w.BorrowFrom(lender)
	for window := range uint32(5) {
		if needed := round(w, window, streams); needed != streams {
			t.Fatalf("window %d: %d of %d new streams got an entry", window, needed, streams)
		}
		repeated := 0
		for range 10 {
			repeated += round(w, window, streams)
		}
		if repeated > streams/50 || lender.lent > 24*streams {
			t.Errorf("window %d: %d entries were written again, and %d bytes are borrowed", window, repeated, lender.lent)
		}
	}
	w.ForgetAll()
	if lender.lent != 0 {
		t.Errorf("%d bytes were not repaid", lender.lent)
	}
}

// TestWriterBeyondItsMemory stays within it, and still spares some writes to streams that take turns.
func TestWriterBeyondItsMemory(t *testing.T) {
	const own, lent, streams = 1000, 9000, 15_000
	w := NewWriter(own)
	w.BorrowFrom(&bank{limit: lent * slotBytes})
	round(w, 1, streams)
	if needed := round(w, 1, streams); needed > streams*9/10 {
		t.Errorf("%d of %d entries were written again", needed, streams)
	}
	if slots := len(w.sets[window{1, 1}].slots); slots > own+lent || slots < (own+lent)*3/4 {
		t.Errorf("%d slots, of %d", slots, own+lent)
	}
}

// TestWriterNeverSkipsAnEntry that is not in the store, whatever it grows, drops and forgets.
func TestWriterNeverSkipsAnEntry(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, limit := range []int64{0, 1 << 10, 1 << 20} {
		lender := &bank{limit: limit}
		w := NewWriter(3)
		w.BorrowFrom(lender)
		stored := map[string]bool{}
		for step := range 3 * reviewMin {
			key := appendRow(nil, uint32(step/40_000+random.IntN(3)), random.IntN(500))
			if random.IntN(10) == 0 {
				w.Forget(key)
				delete(stored, string(key))
			} else if w.Need(key) != nil {
				stored[string(key)] = true
			} else if !stored[string(key)] {
				t.Fatalf("step %d: %x gets no entry", step, key)
			}
			if lender.lent < 0 || int64(w.slots-w.own)*slotBytes > lender.lent {
				t.Fatalf("step %d: %d slots with %d bytes borrowed", step, w.slots, lender.lent)
			}
		}
	}
}

// BenchmarkGrowthNames writes twice to each of n streams. The second round should write no entry.
func BenchmarkGrowthNames(b *testing.B) {
	growth.Run(b, "two-rounds", 1_000_000, func(b *testing.B, n int) func() {
		return func() {
			lender := &bank{limit: 1 << 30}
			w := NewWriter(1 << 18)
			w.BorrowFrom(lender)
			round(w, 1, n)
			b.ReportMetric(float64(round(w, 1, n))/float64(n), "rewritten/stream")
			b.ReportMetric(float64(lender.lent)/float64(n), "B/stream")
		}
	})
}
