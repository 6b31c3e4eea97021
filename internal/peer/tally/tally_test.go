package tally

import (
	"maps"
	"math/rand/v2"
	"testing"
	"time"
)

// TestSums: a sum has exactly the fragments through its cut, and later ones only if the cut is
// older than the seconds that are kept apart.
func TestSums(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	var s Sums
	model := map[int64]uint64{}
	latest := int64(0)
	for i := range int64(2000) {
		accepted, hash := 1000+i/5-rng.Int64N(60), rng.Uint64()
		s.Add(accepted, hash)
		model[accepted] += hash
		latest = max(latest, accepted)
		cut := latest - rng.Int64N(secondsMax)
		want := uint64(0)
		for second, sum := range model {
			if second <= cut {
				want += sum
			}
		}
		if got := s.Through(cut); got != want || s.Latest() != latest || len(s.recent) > secondsMax {
			t.Fatalf("step %d: sum %x, want %x; latest %d, want %d; %d seconds", i, got, want, s.Latest(), latest, len(s.recent))
		}
	}
}

// replica is a set of fragments, which are their own hashes.
type replica struct {
	has   map[uint64]bool
	sums  Sums
	epoch uint64
}

func (r *replica) apply(accepted int64, fragment uint64) {
	r.has[fragment] = true
	r.sums.Add(accepted, fragment)
}

func (r *replica) restart() { r.sums, r.epoch = Sums{}, r.epoch+1 }

func (r *replica) read(cut int64) Reading {
	return Reading{Epoch: r.epoch, Sum: r.sums.Through(cut), Latest: r.sums.Latest(), Mark: 1, Complete: r.epoch == 1}
}

// TestVerifiedIsTrue: under lost, late and repeated writes, wrong clocks and restarts, a point is
// verified only if both replicas have all that either had then.
func TestVerifiedIsTrue(t *testing.T) {
	verified, diverged := 0, 0
	for seed := range uint64(50) {
		rng := rand.New(rand.NewPCG(seed, 2))
		both := [2]*replica{{has: map[uint64]bool{}, epoch: 1}, {has: map[uint64]bool{}, epoch: 1}}
		held := map[time.Time]map[uint64]bool{} // by either, when a sample was taken
		var pair Pair
		for now := int64(1000); now < 1400; now++ {
			writeWithFaults(rng, both, now)
			if now%10 != 0 {
				continue
			}
			cut := now - rng.Int64N(15)
			s := Sample{Began: time.Unix(now, 0), Cut: cut, Own: both[0].read(cut), Peer: both[1].read(cut)}
			held[s.Began] = maps.Clone(both[0].has)
			maps.Copy(held[s.Began], both[1].has)
			switch verdict, point := pair.Observe(&s); verdict {
			case Verified:
				verified++
				for fragment := range held[point.Began] {
					if !both[0].has[fragment] || !both[1].has[fragment] {
						t.Fatalf("seed %d: at %d, second %d is verified though a replica lacks a fragment", seed, now, point.Began.Unix())
					}
				}
			case Diverged:
				diverged++
				exchange(both, now)
				pair.Rebase(&s)
			}
		}
	}
	if verified < 200 || diverged < 200 {
		t.Errorf("%d samples verified and %d diverged: the faults do not test both", verified, diverged)
	}
}

// TestRepairRestoresTheOffset: a session that brings a lost write causes no second one.
func TestRepairRestoresTheOffset(t *testing.T) {
	both := [2]*replica{{has: map[uint64]bool{}, epoch: 1}, {has: map[uint64]bool{}, epoch: 1}}
	sample := func(now int64) *Sample {
		return &Sample{Began: time.Unix(now, 0), Cut: now - 5, Own: both[0].read(now - 5), Peer: both[1].read(now - 5)}
	}
	var pair Pair
	for loss := range int64(2 * len(pair.offsets)) { // each adds an offset, and must not displace the one in use
		lost := 1000 + 100*loss
		both[0].apply(lost, uint64(77+loss))
		pair.Observe(sample(lost + 10))
		s := sample(lost + 20)
		if verdict, _ := pair.Observe(s); verdict != Diverged {
			t.Fatalf("after the lost write at %d: verdict %d", lost, verdict)
		}
		exchange(both, lost+20)
		pair.Rebase(s)
		for _, now := range []int64{lost + 21, lost + 30, lost + 40} { // the first cut leaves out the repair
			if verdict, _ := pair.Observe(sample(now)); verdict != Verified {
				t.Fatalf("at %d: verdict %d", now, verdict)
			}
		}
	}
}

func writeWithFaults(rng *rand.Rand, both [2]*replica, now int64) {
	accepted, fragment, one := now, rng.Uint64(), both[rng.IntN(2)]
	switch rng.IntN(300) {
	case 0, 1: // lost on one side
		one.apply(accepted, fragment)
		return
	case 2: // late, and lost
		one.apply(accepted-100, fragment)
		return
	case 3: // twice on one side
		one.apply(accepted, fragment)
	case 4: // from a clock that is ahead, and lost
		one.apply(accepted+20, fragment)
		return
	case 5: // lost on one side, just before the other restarts
		one.apply(accepted, fragment)
		one.restart()
		return
	case 6: // the same, but both restart, so that their sums are equal
		one.apply(accepted, fragment)
		both[0].restart()
		both[1].restart()
		return
	}
	both[0].apply(accepted, fragment)
	both[1].apply(accepted, fragment)
}

// exchange is a session.
func exchange(both [2]*replica, now int64) {
	for i, r := range both {
		for fragment := range both[1-i].has {
			if !r.has[fragment] {
				r.apply(now, fragment)
			}
		}
	}
}
