package runs

import (
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

// TestFootprintCountsNoRowTwice at any moment of seals and merges that never trim their inputs.
func TestFootprintCountsNoRowTwice(t *testing.T) {
	const rows, rowBytes = 288, 4 << 10
	s := newStore(t)
	s.cfg.Generation, s.cfg.Piece, s.cfg.Trim = 180<<10, 64<<10, 1<<30
	random := rand.NewChaCha8([32]byte{})
	for row := range rows {
		value := make([]byte, rowBytes)
		_, _ = random.Read(value)
		s.write(pebble.NoSync, func(b *Batch) { must(t, b.Merge(rowKey(1, 1, row, 0), fragment(1, 1, value), 1)) })
	}
	must(t, s.db.Flush())
	var most uint64
	s.writing = func() {
		var total uint64
		lasting, _ := s.Footprint(Span{})
		for _, span := range lasting {
			size, err := s.db.EstimateDiskUsage(span.Lower, span.Upper)
			must(t, err)
			total += size
		}
		most = max(most, total)
	}
	s.drain(true)
	if share := float64(most) / (rows * rowBytes); share < 0.9 || share > 1.2 {
		t.Errorf("the lasting bytes were up to %.2f times those of the rows", share)
	}
	if merged := s.Stats().MergedRows; merged < rows/2 {
		t.Errorf("%d rows were merged", merged)
	}
}
