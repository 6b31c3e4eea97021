package replica

import (
	"cmp"
	"context"
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/dunlindb/dunlin/internal/conc"
)

const (
	defaultQueryCPUPercent = 25
	// queryWaitersMax limits the calls that wait for a permit. Each holds one of the transport's
	// permits for reads, of which there are at least 32.
	queryWaitersMax = 8
	// writesWaitDivisor shrinks the share while writes wait for their committer.
	writesWaitDivisor = 4
	// A pause is at most pauseFactor times the call's work, so that a small query does not wait for
	// the debt of large queries. The share holds until a replica has that many lanes for each core of it.
	pauseFactor = 500
	// queryChargeMax keeps a disk that hangs, or a stopped process, from counting as CPU.
	queryChargeMax = 250 * time.Millisecond
)

// queryShare keeps queries within a share of the cores: permits limit the cores in use at any
// moment, and pauses limit the average.
//
// Go cannot measure a goroutine's CPU, so a call is charged its duration. That grows on a busy
// machine, and queries then get less.
type queryShare struct {
	cores    float64
	permits  *semaphore.Weighted
	admitted atomic.Int64 // calls that hold or await a permit
	limit    int64        // of admitted
	rate     conc.Rate    // in microseconds of work
}

func newQueryShare(percent, cores int) *queryShare {
	share := float64(cmp.Or(percent, defaultQueryCPUPercent)*cores) / 100
	permits := int64(math.Ceil(share))
	return &queryShare{cores: share, permits: semaphore.NewWeighted(permits), limit: permits + queryWaitersMax, rate: conc.Rate{Burst: time.Second}}
}

// enter waits for a permit. It returns false if too many calls wait, or if ctx ends.
func (s *queryShare) enter(ctx context.Context) bool {
	if s.admitted.Add(1) > s.limit || s.permits.Acquire(ctx, 1) != nil {
		s.admitted.Add(-1)
		return false
	}
	return true
}

func (s *queryShare) leave() {
	s.permits.Release(1)
	s.admitted.Add(-1)
}

// charge returns how long the caller must wait after a call that has taken busy.
func (s *queryShare) charge(busy time.Duration, writesWait bool) (pause time.Duration) {
	cores := s.cores
	if writesWait {
		cores /= writesWaitDivisor
	}
	busy = min(busy, queryChargeMax)
	return s.rate.SpendWithin(int(busy.Microseconds()), cores*1e6, pauseFactor*busy)
}
