package bounds

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestTurns: a party that floods gets a quarter of the cores, and another one its turn at once.
func TestTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cost, cores = 50 * time.Millisecond, 2
		turns := NewTurns("hashes", cores)
		var done atomic.Int64
		work := func() time.Duration { done.Add(1); return cost }
		var flood sync.WaitGroup
		for range turnsWaiting + 100 {
			flood.Go(func() {
				if err := turns.Do(t.Context(), "flood", work); err != nil && !errors.As(err, new(*FullError)) {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		began := time.Now()
		if err := turns.Do(t.Context(), "other", work); err != nil || time.Since(began) > 4*cost {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
		flood.Wait()
		if used := time.Duration(done.Load()-1) * cost; used != time.Since(began)*cores/4 || len(turns.parties) > 0 {
			t.Errorf("%s of work in %s; %d parties are left", used, time.Since(began), len(turns.parties))
		}
	})
}
