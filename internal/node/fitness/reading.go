package fitness

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// CallClock is the kind of control call that Monitor.Respond serves. It needs no feature level.
const CallClock = "clock"

// reading is one node's clocks.
type reading struct {
	Machine hlc.Timestamp `json:"machine"`
	Time    hlc.Timestamp `json:"time"`
	Stamps  hlc.Timestamp `json:"stamps"`
	// Shared is the latest time that the timestamps of two nodes are known to have reached, plus the uptime since.
	Shared hlc.Timestamp `json:"shared"`
	// Limit is the time that uptime accounts for; 0: the node knows none yet.
	Limit hlc.Timestamp `json:"limit"`
	// Floor is 0 unless its floor is ahead of its time.
	Floor hlc.Timestamp `json:"floor"`
	// Resumed is where its last run has ended, plus the uptime of holds since. It is 0 for a new node, for
	// one that serves without a hold, and for one of release 0.8.
	Resumed hlc.Timestamp `json:"resumed,omitempty"`

	Serving   bool `json:"serving"`   // its first vote is over
	Witnessed bool `json:"witnessed"` // most machines have had its time, and it has reached half of the members since
	Held      bool `json:"held"`      // it has no time of its own
	Behind    bool `json:"behind"`    // its time is behind its own timestamps, and no floor explains that
}

// request is the body of a CallClock.
type request struct {
	// Accept is the machines' time that an operator has confirmed; 0: the call only reads.
	Accept hlc.Timestamp `json:"accept,omitempty"`
}

func micros(d time.Duration) hlc.Timestamp { return hlc.Timestamp(d.Microseconds()) }

// between is how far a is ahead of b.
func between(a, b hlc.Timestamp) time.Duration { return a.Time().Sub(b.Time()) }

// Respond serves a member's CallClock.
func (m *Monitor) Respond(ctx context.Context, body []byte) ([]byte, error) {
	var q request
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	if q.Accept != 0 {
		if _, err := m.acceptHere(ctx, q.Accept, m.env.MaxSkew); err != nil {
			return nil, err
		}
	}
	return json.Marshal(m.ownReading())
}

func (m *Monitor) ownReading() reading {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := reading{
		Machine: hlc.FromTime(m.env.Machine()), Time: hlc.FromTime(m.env.Wall.Now()), Stamps: m.env.Clock.Last(),
		Shared: m.sharedNow(), Limit: m.limitNow(),
		Serving: m.serving, Witnessed: m.witnessed.Load(), Held: m.held,
	}
	lead := m.env.Clock.Lead() // after the time was read, so that the sum is not above the floor
	if lead > 0 {
		r.Floor = r.Time + micros(lead)
	}
	if !m.serving { // it has stamped nothing, so its machine's clock says nothing about its timestamps
		r.Stamps, lead = m.found, m.kept.Lead
	}
	if !m.serving || m.hold.Load() != nil {
		r.Resumed = m.resumed()
	}
	r.Behind = between(r.Stamps, r.Time) > lead+m.env.MaxSkew
	return r
}

// patience is the longest round trip that counts. Half of it is the error of a reading.
func (m *Monitor) patience() time.Duration { return max(time.Second, m.env.MaxSkew*3/5) }

// timedPeers lists the connected peers whose clocks are known from their frames.
func (m *Monitor) timedPeers() []transport.PeerStatus {
	return slices.DeleteFunc(m.env.Peers(), func(p transport.PeerStatus) bool { return !p.Connected || !p.Timed })
}

func (m *Monitor) connected() (ids []ring.NodeID) {
	for _, p := range m.env.Peers() {
		if p.Connected {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// measurement is a reading whose machine and time are still offsets from this node's time, since
// the peers respond at different moments. Its other values only rise, and stay as lower bounds.
type measurement struct {
	reading
	machine, time time.Duration
}

// readPeers asks some peers for their clocks, and leaves out those that respond too late.
func (m *Monitor) readPeers(ctx context.Context, ids []ring.NodeID) (peers []reading) {
	replies := members.Ask(ctx, members.Poll{Timeout: m.patience()}, ids, m.measure)
	now := hlc.FromTime(m.env.Wall.Now())
	for _, reply := range replies {
		if peer, err := reply.Get(); err == nil {
			peer.Machine = now + micros(peer.machine)
			peer.Time = now + micros(peer.time)
			peers = append(peers, peer.reading)
		}
	}
	return peers
}

func (m *Monitor) measure(ctx context.Context, id ring.NodeID) (measurement, error) {
	began := time.Now()
	r, err := members.Decode[reading](m.env.Call(ctx, id, CallClock, []byte("{}")))
	half := time.Since(began) / 2
	middle := hlc.FromTime(m.env.Wall.Now().Add(-half))
	return measurement{reading: r, machine: leastOffset(between(r.Machine, middle), half), time: leastOffset(between(r.Time, middle), half)}, err
}

// leastOffset gives a peer the benefit of a measurement's error, so that delay is never taken for skew.
func leastOffset(offset, doubt time.Duration) time.Duration {
	return offset - min(max(offset, -doubt), doubt)
}
