//go:build linux

package e2e

import (
	"flag"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"time"
)

// A test mostly waits for its nodes, so several share a core.
// The limit is for memory and the disk, which do not grow with the cores.
const (
	testsPerCore = 3
	testsMax     = 16
)

var (
	// turns has an element for each parallel test that is running.
	turns chan struct{}
	// longTests counts those that have yet to start.
	longTests sync.WaitGroup
)

// takeOverParallelism applies -parallel here, because package testing starts its waiting tests in any order.
func takeOverParallelism() error {
	const name = "test.parallel"
	limit := min(testsPerCore*runtime.GOMAXPROCS(0), testsMax)
	flag.Visit(func(f *flag.Flag) {
		if f.Name == name {
			limit = max(1, f.Value.(flag.Getter).Get().(int))
		}
	})
	turns = make(chan struct{}, limit)
	return flag.Set(name, strconv.Itoa(1<<20))
}

// parallel is t.Parallel for a top-level test. Subtests that call t.Parallel share their parent's turn.
// A test that depends on the machine's speed does not call it, and says so.
func parallel(t *testing.T) {
	t.Parallel()
	longTests.Wait()
	awaitTurn(t)
}

// parallelFirst is parallel for a test of a minute or more, which would prolong the run if it began late.
func parallelFirst(t *testing.T) {
	longTests.Add(1)
	defer longTests.Done()
	t.Parallel()
	awaitTurn(t)
}

func awaitTurn(t *testing.T) {
	turns <- struct{}{}
	began := time.Now()
	t.Cleanup(func() {
		t.Logf("ran for %s", time.Since(began).Round(time.Second)) // the reported time includes the wait for its turn
		<-turns
	})
}
