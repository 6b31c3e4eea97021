package elastic

import (
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// Under a CPU quota, an idle processor does not mean idle time. With half a core, Go still has two
// processors. A seal on the idle one uses up the 50 ms of a period, and the kernel then stops the whole
// process for the other 50 ms, requests too. So while requests arrive, all Workers share a part of the quota.

const (
	// quotaShareMin is that part for work without a backlog. It grows with the backlog.
	quotaShareMin = 0.5
	// quotaPauseMax is the usual period of a quota.
	quotaPauseMax = 100 * time.Millisecond
)

type quota struct {
	cores float64
	rate  conc.Rate // in microseconds of work
}

var processQuota atomic.Pointer[quota]

// SetQuota says that the process may use only so many cores, although it has more processors. It applies
// to the Workers that are made afterwards.
func SetQuota(cores float64) { processQuota.Store(newQuota(cores)) }

func newQuota(cores float64) *quota { return &quota{cores: cores, rate: conc.Rate{Burst: sliceIdle}} }

// charge returns how long a Worker must pause after some work. The backlog is below 1.
func (q *quota) charge(work time.Duration, backlog float64) time.Duration {
	share := quotaShareMin + (1-quotaShareMin)*max(backlog, 0)
	return q.rate.SpendWithin(int(work.Microseconds()), share*q.cores*1e6, quotaPauseMax)
}
