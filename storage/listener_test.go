package storage

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// An alert fires on any background error, and a busy node cancels compactions every minute.
func TestCancelledCompactionIsNoBackgroundError(t *testing.T) {
	e := openTest(t)
	report := e.listener().BackgroundError
	report(fmt.Errorf("level 0: %w", pebble.ErrCancelledCompaction))
	report(syscall.EIO)
	if n := testutil.ToFloat64(e.metrics.background); n != 1 {
		t.Errorf("%v background errors, want 1", n)
	}
}
