package hinted

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/growth"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// BenchmarkGrowthHints keeps n hints for a dead target, and replays them when it is back.
func BenchmarkGrowthHints(b *testing.B) {
	growth.Run(b, "kept-and-replayed", 10_000, func(b *testing.B, n int) func() {
		cfg := DefaultConfig()
		cfg.ReplayRate = 1 << 40
		g := groupOf(1, 1, 2, 3)
		return func() {
			w := openWorld(b, vfs.NewMem(), cfg)
			defer w.close()
			w.h.env.Apply = func(_ ring.NodeID, _ *wire.Group, _ time.Time, sink wire.Sink, tag uint32) {
				sink.Done(tag, wire.Verdict{})
			}
			w.setDead(true, 2)
			w.run()
			for range n {
				for w.h.buffer.size(Plain) > w.cfg.BufferBytes/2 {
					w.hold(kit.Node(3), groupOf(1, 1)) // it is written after what is buffered
				}
				w.h.Keep(kit.Node(2), g)
			}
			w.hold(kit.Node(3), groupOf(1, 1))
			w.setDead(false, 2)
			w.h.Wake()
			w.drain()
		}
	})
}
