package antientropy

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

const farTrip = 60 * time.Millisecond

// newEmptyJoin is a join without rows.
func newEmptyJoin(t *testing.T) *joining {
	catalog := kit.Cluster(t, kit.Members(1), 1, kit.Days)
	c := newClusterOf(t, catalog.Announce(ring.Plan{Join: []ring.Member{kit.Member(2)}}).Advance())
	return &joining{cluster: c, source: c.nodes[0], gains: c.nodes[1]}
}

// fill gives the source sealed rows that do not compress, in so many partitions that move.
func (j *joining) fill(t *testing.T, partitions, valueBytes int) {
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, valueBytes)
	for i := 0; len(j.partitions) < partitions; i++ {
		if name := fmt.Sprint("p", i); overlap.Gains(j.gains.view, overlap.Range{ID: rangeOf(name)}, j.gains.id) {
			_, _ = random.Read(value)
			j.partitions = append(j.partitions, name)
			j.source.apply(t, kit.Days.Entry(name, 1, 10, string(value)))
		}
	}
	time.Sleep(time.Minute) // an idle store seals its rows
}

func TestPagesOfPacksGrowWithTheRoundTrip(t *testing.T) {
	const partitions, valueBytes = 400, 16 << 10 // 50 small pages
	for name, test := range map[string]struct {
		trip        time.Duration
		pace        float64
		most, pages int
	}{
		"far":       {farTrip, 1, packPageMax, 20},
		"near":      {time.Millisecond, 1, 0, 60},
		"throttled": {farTrip, 0.02, 0, 60},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j := newEmptyJoin(t)
				j.fill(t, partitions, valueBytes)
				j.gains.ae.cfg.UrgentBytes = DefaultConfig().UrgentBytes
				j.gains.ae.env.Pace = func() float64 { return test.pace }
				var mu sync.Mutex
				var asked []int
				j.intercept = func(_, _ int, kind string, body []byte) error {
					time.Sleep(test.trip)
					if kind != message.Packs {
						return nil
					}
					m, err := message.DecodePacksRequest(body)
					mu.Lock()
					defer mu.Unlock()
					asked = append(asked, m.Bytes)
					return err
				}
				j.mustGet(t, partitions)
				if len(asked) > test.pages || slices.Max(asked) != test.most {
					t.Errorf("pages of %v bytes were asked for", asked)
				}
			})
		})
	}
}

func TestLargePagesShareALimit(t *testing.T) {
	a := &AntiEntropy{cfg: DefaultConfig()}
	var release func()
	for range a.cfg.WholeBytes / packPageMax {
		var bytes int
		if bytes, release = a.grantPage(1 << 30); bytes != packPageMax {
			t.Fatalf("a page of %d bytes was granted", bytes)
		}
	}
	if bytes, _ := a.grantPage(packPageMax); bytes != a.cfg.AnswerBytes {
		t.Errorf("beyond the limit, a page of %d bytes was granted", bytes)
	}
	release()
	if bytes, _ := a.grantPage(packPageMax); bytes != packPageMax {
		t.Errorf("after a release, a page of %d bytes was granted", bytes)
	}
}

func TestADistantSourceGetsMoreSessions(t *testing.T) {
	cfg := DefaultConfig()
	for name, test := range map[string]struct {
		trip time.Duration
		most int
	}{
		"far":      {farTrip, int(farTrip/sessionWork) * cfg.Sessions / 2},
		"farthest": {5 * farTrip, cfg.FarSessions * cfg.Sessions / 2},
		"near":     {2 * time.Millisecond, cfg.Sessions / 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j := newEmptyJoin(t)
				j.fill(t, 100, 10)
				var mu sync.Mutex
				open, most := 0, 0
				count := func(change int) {
					mu.Lock()
					defer mu.Unlock()
					open += change
					most = max(most, open)
				}
				j.intercept = func(from, _ int, kind string, _ []byte) error {
					if from == j.gains.number && kind == message.Leaves {
						count(1)
						defer count(-1)
					}
					time.Sleep(test.trip)
					return nil
				}
				j.complete(t)
				if most != test.most {
					t.Errorf("%d sessions were open at once, want %d", most, test.most)
				}
			})
		})
	}
}

func TestDistantSessionsLeaveRoomForNearOnes(t *testing.T) {
	cfg := DefaultConfig()
	far, near := &peer{id: kit.Node(1)}, &peer{id: kit.Node(2)}
	s := schedule{cfg: &cfg, order: []*peer{far, near}, open: map[token.RangeID]struct{}{}}
	s.farness = func(id ring.NodeID) int { return map[ring.NodeID]int{far.id: 4, near.id: 1}[id] }
	for _, p := range s.order {
		for ; s.hasRoom(p, true); p.open++ {
			s.open[token.RangeID(len(s.open))] = struct{}{}
		}
	}
	if third := (&peer{id: near.id}); far.open != 32 || near.open != 8 || s.hasRoom(third, true) {
		t.Errorf("%d far and %d near sessions are open, or there is room for more", far.open, near.open)
	}
}

func TestRoundTripIsTheShortestRecentCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d distances
		peer := kit.Node(1)
		want := func(when string, trip time.Duration) {
			t.Helper()
			if got := d.roundTrip(peer); got != trip {
				t.Errorf("%s: %s, want %s", when, got, trip)
			}
		}
		want("before any call", 0)
		d.note(peer, time.Millisecond, false)
		for _, trip := range []time.Duration{time.Millisecond, farTrip} {
			time.Sleep(distanceWindow)
			d.note(peer, farTrip, false)
			d.note(peer, time.Second, false)
			want("after the peer has moved away", trip)
		}
		d.note(peer, time.Minute, true)
		want("after a slow call", 0)
		time.Sleep(distanceWindow)
		want("a while later", farTrip)
	})
}
