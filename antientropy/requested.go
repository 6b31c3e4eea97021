package antientropy

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/ring"
)

// Requested is what is left of the full comparisons that operators have asked for. A round's count cannot
// tell that, since it includes comparisons from before the request.
type Requested struct {
	// First is the time of the first request since the start; zero if there has been none.
	First time.Time
	// Starting says that Run has not taken up the latest request, so Peers does not show it yet.
	Starting bool
	Peers    []PeerProgress
}

// PeerProgress is a peer's part of Requested.
type PeerProgress struct {
	ID       ring.NodeID
	Alive    bool
	Left     int // ranges, by placement
	Failures int // of requests, in a row
	// FailedSessions counts the requested sessions that have failed in a row, as on a full disk.
	FailedSessions int
}

// requests follows the calls of Prioritize with Scope.Full. AntiEntropy.mu guards it.
type requests struct {
	first       time.Time
	made, taken int
	peers       []PeerProgress // when taken was set
}

func (r *requests) add(now time.Time) {
	if r.made == 0 {
		r.first = now
	}
	r.made++
}

// publishProgress takes the schedule, which has taken up so many requests.
func (a *AntiEntropy) publishProgress(plan *schedule, taken int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := &a.requests
	r.taken = taken
	r.peers = r.peers[:0]
	for _, p := range plan.order {
		r.peers = append(r.peers, PeerProgress{ID: p.id, Left: len(p.full), Failures: p.failures, FailedSessions: p.failedFull})
	}
}

func (a *AntiEntropy) requested() Requested {
	a.mu.Lock()
	r := Requested{First: a.requests.first, Starting: a.requests.taken < a.requests.made, Peers: slices.Clone(a.requests.peers)}
	a.mu.Unlock()
	for i := range r.Peers {
		r.Peers[i].Alive = a.env.Alive(r.Peers[i].ID)
	}
	return r
}
