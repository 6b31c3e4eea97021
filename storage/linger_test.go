package storage

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestLinger(t *testing.T) {
	for _, c := range []struct {
		name          string
		items, queue  int           // of the first round; that the queue takes
		round, others time.Duration // that the first round takes; that others keep the core at a yield
		brought       int           // bytes, by each yield
		yields        int           // until the second round
	}{
		{"a lone writer", 1, 100, 0, time.Millisecond, 1, 0},
		{"an idle core", 2, 100, 0, 0, 1, 1},
		{"a busy core", 2, 100, 0, time.Millisecond, 1, 6},
		{"a slow disk", 2, 100, lingerMax, time.Millisecond, 1, 0},
		{"large writes", 2, 100, 0, time.Millisecond, lingerBytes / 2, 2},
		{"a short queue", 2, 12, 0, time.Millisecond, 1, 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var e *Engine
				submit := func(bytes int, stage func()) {
					if err := e.Submit(0, staged{bytes, stage}); err != nil {
						t.Error(err)
					}
				}
				yields, second := 0, false
				cfg, env := testConfig(), testEnv(vfs.NewMem())
				cfg.QueueItems, env.Simulated = c.queue, true
				env.Yield = func() {
					if !second {
						yields++
						submit(c.brought, func() { second = true })
						time.Sleep(c.others)
					}
				}
				e, err := Open(cfg, env)
				if err != nil {
					t.Fatal(err)
				}
				submit(1, func() { // so that these are one round
					for range c.items {
						submit(1, func() { time.Sleep(c.round) })
					}
				})
				time.Sleep(time.Second)
				if err := e.Close(); err != nil || yields != c.yields {
					t.Errorf("%d yields, want %d; %v", yields, c.yields, err)
				}
			})
		})
	}
}

// staged is an item that tells when it is staged, and writes nothing.
type staged struct {
	bytes int
	tell  func()
}

func (s staged) Bytes() int   { return s.bytes }
func (s staged) Stage(*Batch) { s.tell() }
func (s staged) Done(error)   {}
