package bounds

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
)

func withShards(b *Bound, n int) *Bound {
	b.makeShards(n)
	return b
}

// TestShardsChangeNoDecision runs the same random steps on a bound with shards and one without,
// in calm and busy phases.
func TestShardsChangeNoDecision(t *testing.T) {
	for seed := range uint64(10) {
		rng := rand.New(rand.NewPCG(seed, 0))
		plain, sharded := withShards(NewStrict("bytes", 1000), 0), withShards(NewStrict("bytes", 1000), 4)
		var holders [16][2]*Holder
		renew := func(i int) {
			for side := range 2 {
				holders[i][side], _ = request("a")
				holders[i][side].For(fmt.Sprint("user", i/14))
			}
		}
		for i := range holders {
			renew(i)
		}
		reopened, refused := 0, 0
		for step := range 20_000 {
			largest := []int64{4, 4, 100, 400}[step/1500%4]
			i, n := rng.IntN(len(holders)), 1+rng.Int64N(largest)
			h, wasOpen := holders[i], sharded.sharded
			switch rng.IntN(5) {
			case 0:
				h[0].Close()
				h[1].Close()
				renew(i)
			case 1:
				plain.Give(h[0], n)
				sharded.Give(h[1], n)
			default:
				want := plain.Try(h[0], n)
				if got := sharded.Try(h[1], n); got != want {
					t.Fatalf("seed %d, step %d: granted %v, without shards %v", seed, step, got, want)
				}
				if !want {
					refused++
				}
			}
			if got, want := sharded.Load(), plain.Load(); got != want {
				t.Fatalf("seed %d, step %d: %+v, without shards %+v", seed, step, got, want)
			}
			if sharded.sharded && !wasOpen {
				reopened++
			}
		}
		if reopened == 0 || refused == 0 {
			t.Errorf("seed %d: the shards reopened %d times, and %d requests were refused", seed, reopened, refused)
		}
	}
}

// TestShardsKeepTheLimitAndLoseNothing while they open and close under concurrent holders.
func TestShardsKeepTheLimitAndLoseNothing(t *testing.T) {
	const size = 256
	b := withShards(NewStrict("bytes", size), 4)
	var held atomic.Int64
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for i := range 5000 {
				n := int64(2)
				if i%500 == 0 {
					n = size - 1
				}
				h, _ := request("a")
				if err := b.Take(t.Context(), h, n); err != nil {
					t.Error(err)
				}
				if now := held.Add(n); now > size {
					t.Errorf("%d of %d are held", now, size)
				}
				held.Add(-n)
				b.Give(h, 1)
				h.Close()
			}
		})
	}
	all.Wait()
	if used := b.Load().Used; used != 0 {
		t.Errorf("%d are used after all holders have closed", used)
	}
}

// BenchmarkTake is what a request does to a bound. Run it with -cpu and -mutexprofile.
func BenchmarkTake(b *testing.B) {
	for _, shards := range []int{0, 16} {
		b.Run(fmt.Sprint("shards=", shards), func(b *testing.B) {
			bound := withShards(New("requests", 4096, Patience), shards)
			ctx := b.Context()
			b.RunParallel(func(pb *testing.PB) {
				h, _ := request("a")
				defer h.Close()
				for pb.Next() {
					if err := bound.Take(ctx, h, 1); err != nil {
						b.Error(err)
					}
					bound.Give(h, 1)
				}
			})
		})
	}
}
