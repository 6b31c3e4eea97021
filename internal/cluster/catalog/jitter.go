package catalog

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring"
)

// jitter is the catalog's source of randomness, which keeps nodes from acting in step.
type jitter struct {
	mu   sync.Mutex // guards rand
	rand *rand.Rand
}

// backoff counts the pauses of one operation, each of which may be twice as long as the last.
type backoff struct{ retries int }

// manyRetries gives a pause the full range up to backoffMax.
const manyRetries = 64

// pause waits for a random while; false: ctx ended first.
func (j *jitter) pause(ctx context.Context, b *backoff) bool {
	upper := conc.Backoff(2*backoffMin, backoffMax, b.retries)
	b.retries++
	j.mu.Lock()
	wait := backoffMin + time.Duration(j.rand.Int64N(int64(upper)))
	j.mu.Unlock()
	return conc.Sleep(ctx, wait) == nil
}

func (j *jitter) shuffle(list []ring.Member) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.rand.Shuffle(len(list), func(a, b int) { list[a], list[b] = list[b], list[a] })
}
