package antientropy

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/ring"
)

const (
	// distanceWindow is for how long a call counts at least. Each round has calls that no throttle delays.
	distanceWindow = time.Minute
	// sessionWork is more than a peer works on one call. A session with a round trip of several times
	// that is mostly idle.
	sessionWork = 10 * time.Millisecond
)

// distances estimates the round trip to each peer, as the shortest of the recent calls.
type distances struct {
	mu    sync.Mutex // guards peers
	peers map[ring.NodeID]distance
}

type distance struct {
	since         time.Time     // when the present window began
	least, before time.Duration // in the present window, and in the one before
	congested     time.Time     // until then
}

type callFunc = func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error)

// timed returns a call that notes its durations. One that takes longer than slow shows that the link
// or the peer is the limit, and not the round trip. Slow must be well below the two seconds after which
// a tail stalls, since its calls wait behind the pages. A pull is never slow: it makes calls itself.
func (d *distances) timed(call callFunc, slow time.Duration) callFunc {
	return func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error) {
		began := time.Now()
		response, err := call(ctx, to, kind, body)
		took := time.Since(began)
		isSlow := took >= slow && kind != message.Pull
		if err == nil || isSlow { // a failure may never have left this node
			d.note(to, took, isSlow)
		}
		return response, err
	}
}

func (d *distances) note(peer ring.NodeID, took time.Duration, slow bool) {
	now := time.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	to, known := d.peers[peer]
	switch {
	case d.peers == nil:
		d.peers = map[ring.NodeID]distance{}
		fallthrough
	case !known:
		maps.DeleteFunc(d.peers, func(_ ring.NodeID, old distance) bool { return now.Sub(old.since) > 2*distanceWindow })
		to = distance{since: now, least: took, before: took}
	case now.Sub(to.since) >= distanceWindow:
		to.since, to.least, to.before = now, took, to.least
	default:
		to.least = min(to.least, took)
	}
	if slow {
		to.congested = now.Add(distanceWindow)
	}
	d.peers[peer] = to
}

// roundTrip is the wait that more work in flight could hide. It is 0 for an unknown or congested peer.
func (d *distances) roundTrip(peer ring.NodeID) time.Duration {
	d.mu.Lock()
	to := d.peers[peer]
	d.mu.Unlock()
	if time.Now().Before(to.congested) {
		return 0
	}
	return min(to.least, to.before)
}

// farness is how many sessions with a peer count as one.
func (a *AntiEntropy) farness(peer ring.NodeID) int {
	return max(1, min(int(a.distances.roundTrip(peer)/sessionWork), a.cfg.FarSessions))
}

// farBytes scales a limit for distant peers with the memory that Config.FarSessions stands for.
func (c *Config) farBytes(most int) int {
	full := DefaultConfig().FarSessions
	return most / full * min(max(c.FarSessions, 1), full)
}

// pullsMax is how many pulls are served at once. Each holds a page, and peers with larger budgets may
// open more sessions than this node's memory allows.
func (c *Config) pullsMax() int64 { return int64(4 * c.Sessions * max(c.FarSessions, 1)) }

// hasRoom reports whether another session with a peer may open. One peer has no more than half of the
// room, since it may be slow. What is not urgent has half of the room too, however far its peers are.
func (s *schedule) hasRoom(p *peer, urgent bool) bool {
	half := (s.cfg.Sessions + 1) / 2
	if !urgent && (p.open >= half || s.background >= half) {
		return false
	}
	if p.open >= half && p.open >= half*s.farnessOf(p) {
		return false
	}
	taken := len(s.open)
	for i := 0; taken >= s.cfg.Sessions && i < len(s.order); i++ {
		if other := s.order[i]; other.open > 1 {
			farness := s.farnessOf(other)
			taken -= other.open - (other.open+farness-1)/farness
		}
	}
	return taken < s.cfg.Sessions
}

func (s *schedule) farnessOf(p *peer) int {
	if s.farness == nil {
		return 1
	}
	return s.farness(p.id)
}
