package coordinator

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/coordinator/sampling"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// keptSamples has room for the samples of a test.
type keptSamples chan sampling.Write

func (k keptSamples) RecordRead(sampling.Read) {}

func (k keptSamples) RecordWrite(s *sampling.Write) {
	kept := *s
	kept.Stored = slices.Sorted(slices.Values(s.Stored))
	k <- kept
}

func TestSampleHasEveryReplica(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		last  func(*node)
		level quorum.Level
		want  time.Duration // of the last replica; 0: there is no sample
	}{
		"slow":          {func(n *node) { n.delay = 70 * ms }, quorum.One, 70 * ms},
		"late":          {func(n *node) { n.refuses = &wire.Verdict{Code: wire.Late} }, quorum.One, 3 * ms},
		"dead":          {func(n *node) { n.dead = true }, quorum.One, sampling.Missed},
		"hanging":       {func(n *node) { n.hangs = true }, quorum.Quorum, sampling.Missed},
		"overloaded":    {func(n *node) { n.refuses = &wire.Verdict{Code: wire.Overloaded} }, quorum.One, sampling.Missed},
		"hinted":        {func(n *node) { n.delay, n.refuses = 0, &wire.Verdict{Code: wire.Overloaded} }, quorum.Any, sampling.Missed},
		"table dropped": {func(n *node) { n.dropped = kit.Rows.ID }, quorum.One, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				samples := make(keptSamples, 4)
				cl := newCluster(t, 3, 3, func(_ *Config, env *Env) { env.Samples = samples })
				for i, n := range cl.nodes {
					n.delay = time.Duration(i+1) * ms
				}
				c.last(cl.nodes[2])
				if _, err := cl.nodes[0].writeOne(t, WriteOptions{Level: c.level}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Minute)
				if want := min(int(c.want), 1); len(samples) != want {
					t.Fatalf("%d samples, want %d", len(samples), want)
				}
				if c.want == 0 {
					return
				}
				if s := <-samples; !slices.Equal(s.Stored, []time.Duration{ms, 2 * ms, c.want}) || s.Rows != 1 || s.Requests != 1 {
					t.Errorf("times %v, of %v rows and %v requests", s.Stored, s.Rows, s.Requests)
				}
			})
		})
	}
}
