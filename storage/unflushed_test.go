package storage

import "testing"

func TestStatsCountRowsInTheMemtable(t *testing.T) {
	e := openTest(t)
	table, other := plainShape.Table, plainShape.Table+1
	stats := func() TableStats {
		t.Helper()
		s, err := e.Estimator.Stats([]uint32{table, other})
		if err != nil || s.Tables[other] != (TableStats{}) {
			t.Fatalf("%+v, %v", s, err)
		}
		return s.Tables[table]
	}
	for round := range 3 {
		want := uint64(0)
		for i := range 2 {
			key, value := rowKey(t, &plainShape, []byte("p"), 2*round+i), liveRow(1)
			put(t, e, key, value)
			want += uint64(len(key) + len(value))
		}
		if s := stats(); s.Unflushed != want {
			t.Errorf("round %d, before the flush: %+v, want %d unflushed", round, s, want)
		}
		if err := e.rows.Flush(); err != nil {
			t.Fatal(err)
		}
		if s := stats(); s.Unflushed != 0 || s.Bytes == 0 {
			t.Errorf("round %d, after the flush: %+v", round, s)
		}
	}
}
