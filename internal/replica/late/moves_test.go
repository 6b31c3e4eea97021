package late

import "testing"

func TestMovesAreNeverInTheFuture(t *testing.T) {
	var m moves
	m.ranges[7] = m.ranges[7].seeing(1, 1000)
	if m.isAhead(1000) || !m.isAhead(10) {
		t.Error("the move is ahead only of a clock that has gone back")
	}
	corrected := m.ranges[7].seeing(1, 10)
	if corrected != (move{1, 10}) || corrected.seeing(1, 20) != corrected || corrected.seeing(2, 20) != (move{2, 20}) {
		t.Errorf("after the clock has gone back, the move is %+v", corrected)
	}
}
