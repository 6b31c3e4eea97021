package sizelimit

import "testing"

func TestGrowthCountsOnlyWhatTheTablesGain(t *testing.T) {
	h := history{{}} // under the limit
	for i, bytes := range []uint64{50, 60, 20, 25, 25} {
		h = h.with(measurement{disk: disk{Used: uint64(1000 * i), Windows: map[uint32]map[uint32]uint64{1: {7: bytes}}}})
	}
	if got := h.growth(); got != 15 {
		t.Errorf("the tables have gained 10 and 5 bytes, but the growth is %d", got)
	}
}
