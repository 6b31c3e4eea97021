package late

import (
	"slices"
	"testing"
	"time"
)

func TestFailuresPauseTheirOwnReplicaSet(t *testing.T) {
	b := backoffs{}
	failing, healthy := [2]uint32{1, 1}, [2]uint32{1, 2}
	var attempts []int64
	for second := range int64(200) {
		now := time.Unix(second, 0)
		if b.isDue(failing, now) {
			attempts = append(attempts, second)
			b.record(failing, true, now)
		}
		if !b.isDue(healthy, now) {
			t.Fatal("another replica set waits")
		}
	}
	if want := []int64{0, 2, 6, 14, 30, 62, 122, 182}; !slices.Equal(attempts, want) {
		t.Errorf("attempts at %v, want %v", attempts, want)
	}
	if b.record(failing, false, time.Unix(242, 0)); len(b) != 0 {
		t.Errorf("a success leaves %v", b)
	}
}
