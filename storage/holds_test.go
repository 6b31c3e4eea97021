package storage

import "testing"

func TestHoldsFindsStoredAndStagedRows(t *testing.T) {
	e := openTest(t)
	stored, staged := rowKey(t, &plainShape, []byte("p"), 1), rowKey(t, &plainShape, []byte("p"), 2)
	put(t, e, stored, liveRow(5))
	stage(t, e, func(b *Batch) {
		before := b.Holds(staged, liveRow(5))
		b.Merge(staged, liveRow(5))
		if before || !b.Holds(stored, liveRow(5)) || !b.Holds(staged, liveRow(5)) || b.Holds(stored, liveRow(4)) || b.Holds(staged, liveRow(6)) {
			t.Error("Holds does not follow the rows' bytes")
		}
		b.wasted = wastedMax - 1
		b.Holds(stored, liveRow(4))
		if b.Holds(stored, liveRow(5)) {
			t.Error("Holds reads without a limit")
		}
	})
}
