package staleness

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/coordinator/sampling"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

func twoDatacenters(t *testing.T) kit.Catalog {
	members := kit.Members(6)
	for i := range members[:3] {
		members[i].Datacenter = "dc2"
	}
	return kit.Cluster(t, members, 3)
}

// TestLagsAndOverlapsMatchEnumeration tries every set of replicas that a write could have reached
// and a read could ask, also in each phase of a join.
func TestLagsAndOverlapsMatchEnumeration(t *testing.T) {
	joiner := kit.Member(9)
	streaming := kit.Cluster(t, kit.Members(3), 3).Announce(ring.Plan{Kind: "join", Join: []ring.Member{joiner}}).Advance()
	draw := rand.New(rand.NewPCG(1, 2))
	for name, c := range map[string]kit.Catalog{
		"two": kit.Cluster(t, kit.Members(2), 2), "three": kit.Cluster(t, kit.Members(5), 3), "five": kit.Cluster(t, kit.Members(5), 5),
		"datacenters": twoDatacenters(t), "streaming": streaming, "flipped": streaming.Advance(),
	} {
		v := c.View()
		top := newTopology(v.Ring, v.Builtin(schema.EventsTable).Placement)
		for range 2000 {
			id := token.RangeID(draw.IntN(token.Ranges))
			w, r := top.writes[draw.IntN(len(top.writes))], top.reads[draw.IntN(len(top.reads))]
			write := top.writeSets(nil, w, id, top.coordinators[0])
			read := top.readSets(nil, r, id, top.coordinators[draw.IntN(len(top.coordinators))])
			stored := make([]time.Duration, len(v.Ring.Writers(top.placement, id)))
			for i := range stored {
				stored[i] = time.Duration(1 + draw.IntN(20))
				if draw.IntN(8) == 0 {
					stored[i] = sampling.Missed
				}
			}
			acknowledged, safe, overlaps := enumerate(write, read, stored)
			var line timeline
			line.fill(stored)
			if line.acknowledged(write) != acknowledged || line.safe(read) != safe || intersect(write, read) != overlaps {
				t.Fatalf("%s, %s/%s, %v: acknowledged at %v, safe at %v, overlap %v; want %v, %v, %v",
					name, w, r, stored, line.acknowledged(write), line.safe(read), intersect(write, read), acknowledged, safe, overlaps)
			}
		}
	}
}

func enumerate(write, read quorum.Sets, stored []time.Duration) (acknowledged, safe time.Duration, overlaps bool) {
	acknowledged = sampling.Missed
	overlaps = true
	for some := quorum.Replicas(1); some <= quorum.First(len(stored)); some++ {
		first, last := sampling.Missed, time.Duration(0)
		for i := range some.All() {
			first = min(first, stored[i])
			last = max(last, stored[i])
		}
		if write.Reached(some) {
			acknowledged = min(acknowledged, last)
			overlaps = overlaps && !read.Reached(^some)
		}
		if read.Reached(some) {
			safe = max(safe, first)
		}
	}
	return acknowledged, safe, overlaps
}

func TestHistogramRoundsUp(t *testing.T) {
	draw := rand.New(rand.NewPCG(3, 4))
	for range 10_000 {
		d := time.Duration(1 + draw.Int64N(1<<draw.IntN(40)))
		var h histogram
		h.observe(d, 1)
		if got := h.percentile(50); got < d.Seconds()*(1-1e-12) || got > max(1.05*d.Seconds(), firstBucketSeconds) {
			t.Fatalf("%v is counted as %v s", d, got)
		}
	}
}
