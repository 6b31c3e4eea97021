package order

import (
	"math/rand/v2"
	"testing"
)

// TestSlotsNeverUnderestimate crowds a few slots.
func TestSlotsNeverUnderestimate(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 2))
	table, greatest := make(slots, 4), map[uint64]int64{}
	for step := range int64(20_000) {
		hash, timestamp := draw.Uint64N(32)<<59, step+draw.Int64N(100)
		table.at(hash).note(hash, timestamp)
		greatest[hash] = max(greatest[hash], timestamp)
		for hash, want := range greatest {
			if got := table.at(hash).bound(hash); got < want {
				t.Fatalf("step %d: the bound is %d, but %d was noted", step, got, want)
			}
		}
	}
}

// TestOvertakenWritesAreRarelySuspects: each write arrives after some 2,000 newer ones to other rows.
func TestOvertakenWritesAreRarelySuspects(t *testing.T) {
	const writes, inFlight = 200_000, 4000
	draw := rand.New(rand.NewPCG(1, 2))
	table, suspects := make(slots, Slots), 0
	for step := range int64(writes) {
		hash, timestamp := draw.Uint64(), 1+step/inFlight*inFlight+draw.Int64N(inFlight)
		if table.at(hash).bound(hash) >= timestamp {
			suspects++
		}
		table.at(hash).note(hash, timestamp)
	}
	if suspects > writes/1000 {
		t.Errorf("%d of %d writes would be read", suspects, writes)
	}
}
