package replica

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	defaultQueryCPUPercent = 25
	// queryWaitersMax limits the calls that wait for each permit. A call takes about 10 ms, so the last
	// in the queue is served before its coordinator hedges, after a second.
	queryWaitersMax = 64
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
	cores             float64
	permits           int
	admitted, running *bounds.Bound
	rate              conc.Rate // in microseconds of work
}

func newQueryShare(percent int, cores float64) *queryShare {
	share := float64(cmp.Or(percent, defaultQueryCPUPercent)) * cores / 100
	permits := int64(math.Ceil(share))
	return &queryShare{
		cores:    share,
		permits:  int(permits),
		admitted: bounds.NewStrict("running and waiting query calls", permits*(1+queryWaitersMax)),
		running:  bounds.NewStrict("running query calls", permits),
		rate:     conc.Rate{Burst: time.Second},
	}
}

// QueryPermits returns how many calls of queries the replica runs at once.
func (r *Replica) QueryPermits() int { return r.queries.permits }

func (s *queryShare) collector() prometheus.Collector {
	return bounds.Collector("dunlin_replica", s.admitted, s.running)
}

// enter waits for a permit, first come, first served. It returns nil if too many calls wait, or if
// ctx ends. The caller closes the lease.
//
// All calls have one tenant: the coordinators have shared their queries among users already.
func (s *queryShare) enter(ctx context.Context) *bounds.Holder {
	lease := bounds.NewLease("")
	if s.admitted.TakeBy(ctx, lease, 1, time.Now()) != nil || s.running.Take(ctx, lease, 1) != nil {
		lease.Close()
		return nil
	}
	return lease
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
