package antientropy

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// TestARestLeavesNoDebt: work goes on when its rest is over, however many pieces have come meanwhile.
func TestARestLeavesNoDebt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rest = 2 * time.Second
		began := time.Now()
		th := throttle{urgent: 256 << 20, pace: func() float64 {
			if time.Since(began) < rest {
				return 0
			}
			return 1
		}}
		var sessions sync.WaitGroup
		for range 16 {
			sessions.Go(func() {
				err := th.spend(t.Context(), true, 512<<10)
				if took := time.Since(began); err != nil || took < rest || took > rest+2*pausePoll {
					t.Errorf("a piece goes on after %s of a rest of %s: %v", took, rest, err)
				}
			})
		}
		sessions.Wait()
	})
}
