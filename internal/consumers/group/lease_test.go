package group

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/groupsync"
)

// One node renews a lease, and a node whose clock is ahead serves another worker. The part must not
// change hands while its owner may still handle events, however long the lease is.
func TestNoPartHasTwoWorkersUnderClockSkew(t *testing.T) {
	const skew = 5 * time.Second // the default of clock.max_skew
	for _, lease := range []int{15, 30, 600} {
		s := &stored{t: t}
		s.createWith(client.GroupConfig{Parts: 1, LeaseSeconds: lease})
		renewed := s.at.Now
		owner, err := s.sync(groupsync.Request{Worker: "owner", Seq: 1})
		s.must(err)
		if len(owner.Parts) != 1 || owner.ValidSeconds <= owner.SyncSeconds {
			t.Fatalf("with a lease of %d s, the first worker cannot work until its next sync: %+v", lease, owner)
		}

		s.at.Now = renewed.Add(time.Duration(owner.ValidSeconds*float64(time.Second)) + skew)
		rival, err := s.sync(groupsync.Request{Worker: "rival", Seq: 1})
		s.must(err)
		if len(rival.Parts) > 0 {
			t.Errorf("with a lease of %d s, the part is granted again within the owner's %v s", lease, owner.ValidSeconds)
		}

		s.at.Now = renewed.Add(time.Duration(lease) * time.Second)
		rival, err = s.sync(groupsync.Request{Worker: "rival", Seq: 2})
		s.must(err)
		if len(rival.Parts) != 1 {
			t.Errorf("the part is not granted again after the lease of %d s", lease)
		}
	}
}

// TestNoPartHasTwoWorkersWhileTheLeaseChanges goes by what the workers have heard, and not by the
// state: a worker handles its parts until its last response's valid_seconds have passed.
func TestNoPartHasTwoWorkersWhileTheLeaseChanges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		leases := rapid.SampledFrom([]int{15, 600})
		s := &stored{t: t}
		s.createWith(client.GroupConfig{Parts: 1, LeaseSeconds: leases.Draw(t, "lease")})
		workers := []*modelWorker{{id: "a"}, {id: "b"}}
		handles := func(w *modelWorker) bool { return len(w.grants) > 0 && s.at.Now.Sub(w.heard).Seconds() < w.valid }
		var sent []groupsync.Request
		for range 200 {
			w := rapid.SampledFrom(workers).Draw(t, "worker")
			switch step := rapid.SampledFrom([]string{"sync", "unanswered", "lost", "late", "set", "wait"}).Draw(t, "step"); {
			case step == "set":
				s.must(s.set(client.GroupChange{LeaseSeconds: leases.Draw(t, "lease")}))
			case step == "wait":
				s.at.Now = s.at.Now.Add(rapid.SampledFrom([]time.Duration{20, 5, 600}).Draw(t, "seconds") * time.Second)
			case step == "late" && len(sent) > 0:
				checkedSync(t, s, sent[len(sent)-rapid.IntRange(1, min(len(sent), 3)).Draw(t, "age")])
			default:
				sent = append(sent, w.request())
				if step == "lost" {
					continue
				}
				if response := checkedSync(t, s, sent[len(sent)-1]); step == "sync" {
					w.receive(response, s.at.Now)
				}
			}
			if handles(workers[0]) && handles(workers[1]) {
				t.Fatalf("both workers handle the part: %+v and %+v", workers[0], workers[1])
			}
		}
	})
}
