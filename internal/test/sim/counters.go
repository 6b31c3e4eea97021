package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

const (
	// incrementsPerCounter fill a counter: the i-th adds 4 to the i-th power. So each digit of the
	// sum in base 4 says how often one increment was counted.
	incrementsPerCounter = 31
	// liveCounters are incremented in turns, so that each lives through several faults.
	liveCounters = 8
)

// counterHistory is what was done to one counter.
type counterHistory struct {
	key        int
	increments []counterIncrement
	unsure     bool // a deletion has timed out, and may take effect at any time
}

type counterIncrement struct {
	result  Result
	level   wire.Consistency
	deleted bool // it was applied before an acknowledged deletion began
}

func digit(sum int64, i int) int { return int(sum>>(2*i)) & 3 }

// mustCount reports whether a sum has to include an increment.
func (h *counterHistory) mustCount(inc counterIncrement, final bool) bool {
	return inc.result == OK && !inc.deleted && !h.unsure && (final || inc.level != wire.One)
}

// deleteAll records the result of a deletion. before is a sum that was read before it began.
func (h *counterHistory) deleteAll(result Result, before int64) {
	h.unsure = h.unsure || result == Unknown
	if result != OK {
		return
	}
	for i := range h.increments {
		if inc := &h.increments[i]; inc.result == OK || digit(before, i) == 1 {
			inc.deleted = true
		}
	}
}

// judge checks a sum that was read from a quorum, or else in the end from all replicas.
func (h *counterHistory) judge(sum int64, final bool) (broken []Violation) {
	for i := range incrementsPerCounter + 1 {
		inc := counterIncrement{result: Refused}
		if i < len(h.increments) {
			inc = h.increments[i]
		}
		promise := ""
		switch times := digit(sum, i); {
		case times > 1:
			promise = CountedOnce
		case times == 1 && inc.result == Refused:
			promise = NothingMadeUp
		case times == 1 && inc.deleted:
			promise = NothingBack
		case times == 0 && h.mustCount(inc, final):
			promise = NothingLost
		default:
			continue
		}
		detail := fmt.Sprintf("increment %d, %+v, is in the sum %s (base 4) %d times", i, inc, strconv.FormatInt(sum, 4), digit(sum, i))
		broken = append(broken, Violation{promise, fmt.Sprint("counter ", h.key), detail})
	}
	return broken
}

// incrementer is a CQL client that increments, reads and deletes counters.
type incrementer struct {
	cqlClient
	draw     *rand.Rand
	think    time.Duration
	levels   []wire.Consistency
	live     [liveCounters]*counterHistory
	counters []*counterHistory
	broken   []Violation
}

// newIncrementer writes at levels that survive it if one machine may lose what it has.
func newIncrementer(c *Cluster, o *Options, losses bool) *incrementer {
	x := &incrementer{cqlClient: cqlClient{c, c.client(201)}, draw: rand.New(rand.NewPCG(o.Seed, 0xc0c0)), think: o.Think}
	x.levels = []wire.Consistency{wire.Quorum, wire.Quorum, wire.All}
	if !losses {
		x.levels = append(x.levels, wire.One, wire.One)
	}
	return x
}

// prepare makes the table, in the keyspace of the batcher.
func (x *incrementer) prepare() {
	if _, err := x.insist("CREATE TABLE IF NOT EXISTS batched.counts (k int PRIMARY KEY, n counter)"); err != nil {
		x.c.problem("%v", err)
	}
}

// start works until ctx ends; wait returns then.
func (x *incrementer) start(ctx context.Context) (wait func()) {
	var working sync.WaitGroup
	working.Go(func() {
		for ctx.Err() == nil {
			x.step(ctx)
			time.Sleep(time.Duration(x.draw.Int64N(int64(6*x.think) + 1)))
		}
	})
	return working.Wait
}

func (x *incrementer) step(ctx context.Context) {
	slot := x.draw.IntN(liveCounters)
	if h := x.live[slot]; h == nil || len(h.increments) == incrementsPerCounter {
		x.live[slot] = &counterHistory{key: len(x.counters)}
		x.counters = append(x.counters, x.live[slot])
	}
	switch h, what := x.live[slot], x.draw.IntN(10); {
	case what == 0:
		x.read(ctx, h)
	case what == 1 && slot%2 == 1:
		x.delete(ctx, h)
	default:
		x.increment(ctx, h)
	}
}

func (x *incrementer) anyNode() int {
	present := x.c.present()
	return present[x.draw.IntN(len(present))]
}

// increment sends one or two at once.
func (x *incrementer) increment(ctx context.Context, h *counterHistory) {
	first := len(h.increments)
	for range min(1+x.draw.IntN(2), incrementsPerCounter-first) {
		h.increments = append(h.increments, counterIncrement{level: x.levels[x.draw.IntN(len(x.levels))]})
	}
	var sending sync.WaitGroup
	for i := first; i < len(h.increments); i++ {
		inc, node := &h.increments[i], x.anyNode()
		sending.Go(func() {
			inc.result = x.write(ctx, node, inc.level, fmt.Sprintf("UPDATE batched.counts SET n = n + %d WHERE k = %d", int64(1)<<(2*i), h.key))
		})
	}
	sending.Wait()
}

// write takes every error but a timeout for a refusal, as drivers do when they retry.
func (x *incrementer) write(ctx context.Context, node int, level wire.Consistency, statement string) Result {
	_, err := x.do(ctx, node, level, driver.Query(statement))
	told, _ := errors.AsType[*wire.Error](err)
	switch {
	case err == nil:
		return OK
	case errors.Is(err, errNotSent):
		return Refused
	case told == nil, told.Code == wire.CodeWriteTimeout && told.WriteType == wire.WriteCounter:
		return Unknown
	}
	switch told.Code {
	case wire.CodeUnavailable, wire.CodeBootstrapping, wire.CodeOverloaded, wire.CodeWriteFailure:
	default:
		x.c.problem("%s: %v", statement, told)
	}
	return Refused
}

func (h *counterHistory) query() string {
	return fmt.Sprintf("SELECT n FROM batched.counts WHERE k = %d", h.key)
}

// sumOf is 0 for a counter that is not there.
func (x *incrementer) sumOf(rows []string) int64 {
	if len(rows) == 0 {
		return 0
	}
	sum, err := strconv.ParseInt(rows[0], 10, 64)
	if err != nil {
		x.c.problem("a counter: %v", err)
	}
	return sum
}

// read judges a read at quorum. It returns 0 if the read fails.
func (x *incrementer) read(ctx context.Context, h *counterHistory) (sum int64) {
	rows, err := x.do(ctx, x.anyNode(), wire.Quorum, driver.Query(h.query()))
	if err != nil {
		return 0
	}
	sum = x.sumOf(rows)
	x.broken = append(x.broken, h.judge(sum, false)...)
	return sum
}

// delete reads first, to learn of the increments that were applied although they have timed out.
// Any other such increment may still be applied after the deletion.
func (x *incrementer) delete(ctx context.Context, h *counterHistory) {
	before := x.read(ctx, h)
	level := x.levels[x.draw.IntN(len(x.levels))]
	h.deleteAll(x.write(ctx, x.anyNode(), level, fmt.Sprintf("DELETE FROM batched.counts WHERE k = %d", h.key)), before)
}

// finish reads all counters, when the replicas are equal, and judges them.
func (x *incrementer) finish(r *Report) {
	r.Violations = append(r.Violations, x.broken...)
	for _, h := range x.counters {
		for _, inc := range h.increments {
			r.Increments[inc.result]++
			if inc.result == OK {
				r.Judgments.count(counterChecker, inc.deleted || h.mustCount(inc, true))
			}
		}
		rows, err := x.insist(h.query())
		if err != nil {
			x.c.problem("%v", err)
			return
		}
		r.Violations = append(r.Violations, h.judge(x.sumOf(rows), true)...)
	}
}
