package hlc

import (
	"math/rand/v2"
	"testing"
	"time"
)

// A client whose clock wanders around the limit, and sometimes leaps, writes through nodes whose
// clocks differ by seconds.
func TestClampKeepsAClientsOrderAcrossNodes(t *testing.T) {
	const skew, latency = 5 * time.Second, 100 * time.Microsecond
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		var nodes []*Clock
		for range 3 {
			offset := time.Duration(random.Int64N(int64(skew)))
			nodes = append(nodes, New(func() time.Time { return now.Add(offset) }, 0, skew))
		}
		var heard time.Time
		var sent, stored Timestamp
		at, ahead := nodes[0], skew
		for step := range 2000 {
			if now.Sub(heard) > 5*time.Second {
				heard = now
				for _, to := range nodes {
					for _, from := range nodes {
						to.ObservePhysical(FromTime(from.Physical().Add(-latency)))
					}
				}
			}
			if random.IntN(2) == 0 { // else within the same microsecond, at the same node
				now = now.Add(2*latency + time.Duration(random.Int64N(int64(time.Second)))>>random.IntN(20))
				at = nodes[random.IntN(len(nodes))]
				ahead += time.Duration(random.Int64N(int64(400*time.Millisecond))) - 200*time.Millisecond
			}
			if step == 1900 {
				ahead += time.Hour
			}
			sent = max(sent+1, FromTime(now.Add(ahead)))
			got := at.Clamp(sent)
			if got <= stored || got > sent || got > FromTime(now.Add(2*skew+time.Millisecond)) {
				t.Fatalf("seed %d, step %d: %d becomes %d, after %d", seed, step, sent, got, stored)
			}
			stored = got
		}
	}
}

func TestClampForgetsWrongClocks(t *testing.T) {
	right := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	now := right.Add(time.Hour)
	c := New(func() time.Time { return now }, 0, time.Second)
	far := FromTime(right.Add(24 * time.Hour))
	c.Clamp(far)
	now = right
	c.ObservePhysical(far)
	if got, want := c.Clamp(far), FromTime(right.Add(time.Second))+1; got != want {
		t.Errorf("clamped to %s, want %s", got.Time(), want.Time())
	}
}
