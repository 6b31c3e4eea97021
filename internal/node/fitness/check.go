package fitness

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// pollEvery is how often a node asks its peers although no clock is in doubt.
const pollEvery = time.Minute

var (
	errOutvoted = errors.New("this node's clock differs from those of its peers by over a day; writes through it are refused until most members' clocks agree")
	errDisputed = errors.New("a peer has an earlier time than this node; writes through it are refused until it has checked the time with its peers")
)

// Check compares this node's clock with its peers' clocks, and updates Fault; it is a job.
func (m *Monitor) Check(ctx context.Context) (idle bool, err error) {
	if err := m.takeTurn(ctx); err != nil {
		return true, nil // the node is stopping
	}
	defer m.endTurn()
	m.noteJump()
	if !m.reachesHalf(m.env.Members()) {
		m.witnessed.Store(false)
	}
	if time.Since(m.polled) >= pollEvery || !m.checkFrames() {
		m.settle(m.poll(ctx))
	}
	// If the clock went back, it has merged its peers' clocks by now.
	return true, m.env.ReopenTails(ctx)
}

// takeTurn waits until no other vote is under way. A vote waits for peers, so it holds no mutex.
func (m *Monitor) takeTurn(ctx context.Context) error {
	select {
	case m.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m *Monitor) endTurn() { <-m.turn }

// reachesHalf reports whether this node is connected to half of the members, itself included. A node that is
// not may have been paused while the others were off, and must not overrule them when they start.
func (m *Monitor) reachesHalf(members int) bool { return 2*(len(m.connected())+1) >= members }

// aheadOf is how far this node's timestamps are ahead of those in a peer's frames.
func (m *Monitor) aheadOf(p transport.PeerStatus) time.Duration {
	return m.env.Clock.Last().Time().Sub(m.env.Wall.Now()) - p.Offset - p.Ahead
}

// disputes reports whether a peer's frames have other timestamps than this node's. A frame may be old,
// so that is only a reason to ask.
func (m *Monitor) disputes(p transport.PeerStatus) bool { return m.aheadOf(p).Abs() > m.env.MaxSkew }

// checkFrames does the work of a vote without a message, and returns false if any clock is in doubt.
func (m *Monitor) checkFrames() bool {
	own, peers := m.ownReading(), m.timedPeers()
	isAhead := between(own.Stamps, own.Time) > m.env.Clock.Lead()+m.env.MaxSkew
	if m.env.Wall.Jump() != 0 || m.fault.Load() != nil || isAhead || slices.ContainsFunc(peers, m.disputes) {
		return false
	}
	var shared hlc.Timestamp
	for _, p := range peers {
		shared = max(shared, min(own.Stamps, own.Time+micros(p.Offset+p.Ahead)))
	}
	members, agreeing := m.env.Members(), m.agreeingMachines(peers)
	if 2*agreeing <= len(peers)+1 || (own.Limit == 0 && len(peers) > 0) {
		return false
	}
	// Timestamps have merged the peers' floors. Near the end of a lead they merge the peers' clocks
	// too, and a floor that followed those would never end.
	floor := own.Floor
	if between(floor, own.Time) > m.env.MaxSkew {
		floor = own.Stamps
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.share(max(m.sharedNow(), shared, floor), members)
	m.setFloor(floor, members)
	if 2*agreeing > members {
		m.witness(true, members)
	}
	m.asked.Store(new([]ring.NodeID))
	return true
}

// agreeingMachines counts the machines whose frames have this node's time, and this one.
func (m *Monitor) agreeingMachines(peers []transport.PeerStatus) int {
	agreeing := 1
	for _, p := range peers {
		if p.Offset.Abs() <= m.env.MaxSkew {
			agreeing++
		}
	}
	return agreeing
}

// poll reads the clocks of all connected peers.
func (m *Monitor) poll(ctx context.Context) *poll {
	p := &poll{members: m.env.Members(), skew: m.env.MaxSkew, trusted: m.env.Trust}
	ids := m.connected()
	if p.members > 1 {
		p.peers = m.readPeers(ctx, ids)
	}
	p.own = m.ownReading()
	m.polled, m.polledPeers = time.Now(), ids
	return p
}

// settle votes, and applies the result.
func (m *Monitor) settle(p *poll) {
	v := p.vote()
	waited := !p.own.Serving || p.own.Held || m.jumps.hasWaited()
	if p.members == 1 && !waited {
		v.time = p.own.Time // a step that is taken back at once then does no harm
	}
	m.apply(p, v)
	if len(p.peers) > 0 || p.members == 1 || waited {
		m.jumps.judge()
	}
}

// apply carries out a verdict.
func (m *Monitor) apply(p *poll, v verdict) {
	lead := p.judgeLead(v.time)
	m.adopt(p, v, lead)
	if v.hold == nil { // the fault explains a hold
		m.logVerdict(p, between(v.time, p.own.Time), lead)
	}
	m.setFault(faultOf(v, lead, between(p.own.Stamps, v.time)))
	m.asked.Store(new(m.polledPeers))
}

// adopt sets the floor before the time, so that no accept time steps back in between.
func (m *Monitor) adopt(p *poll, v verdict, lead leadVerdict) {
	step, witnessed := between(v.time, p.own.Time), v.witnessed && m.reachesHalf(p.members)
	m.mu.Lock()
	defer m.mu.Unlock()
	if lead.private && !lead.goBack { // it may yet turn out to be shared by most members
		lead.shared = max(lead.shared, p.own.Shared)
	}
	m.share(lead.shared, p.members)
	m.takePeersLimit(p, v.time, lead.floor)
	if p.members > 1 && m.kept.Limit.At != 0 {
		m.raiseLimit(m.env.Fence()) // a new TTL must end after the fence, whichever time has raised that
	}
	m.setFloor(lead.floor, p.members)
	if step.Abs() > m.env.MaxSkew {
		m.env.Wall.Follow(step)
	}
	if !p.own.Serving && step < -m.env.MaxSkew {
		m.env.Clock.GoBackTo(m.found) // it may have merged a peer that has started with the same wrong time
	}
	if lead.goBack {
		m.env.Clock.GoBack()
		m.kept.Void = m.env.Clock.Ceiling()
	}
	m.held = v.held
	m.setHold(v.hold)
	m.witness(witnessed, p.members)
}

// share notes the shared timestamp. A sole member has none: if its clock is wrong, those that join it
// must not take that for the cluster's lead. m.mu is held.
func (m *Monitor) share(ts hlc.Timestamp, members int) {
	m.kept.Shared, m.sharedAt = 0, m.uptime.now()
	if members > 1 {
		m.kept.Shared = ts
	}
}

// sharedNow is the shared timestamp with the uptime since it was noted, as far as this node's timestamps have
// come. Those are no fault of its clock, and replicas have stored them. So they must not go back if the other
// machines have stood still meanwhile. m.mu is held.
func (m *Monitor) sharedNow() hlc.Timestamp {
	if m.kept.Shared == 0 || !m.serving {
		return m.kept.Shared
	}
	return max(m.kept.Shared, min(m.kept.Shared+micros(m.uptime.now()-m.sharedAt), m.env.Clock.Last()))
}

// witness notes whether most machines have this node's time. A new sole member's is only one clock, which
// must not overrule the members that join it. m.mu is held.
func (m *Monitor) witness(witnessed bool, members int) {
	m.witnessed.Store(witnessed && (members > 1 || m.kept.Watched >= hlc.Day))
}

// setFloor ends the floor if at is 0. m.mu is held.
func (m *Monitor) setFloor(at hlc.Timestamp, members int) {
	floor := hlc.Floor{At: at, Lasted: m.limitNow(), Sole: members == 1}
	// A sole member's limit stands still after a correction. Its fence is a day behind, so that TTLs
	// need not follow the floor unless the wrong time has lasted for longer.
	if floor.Sole {
		floor.Lasted = 0
		if m.env.Fence() > hlc.FromTime(m.env.Machine()) {
			floor.Lasted = at
		}
	}
	m.env.Clock.SetFloor(floor)
}

func faultOf(v verdict, lead leadVerdict, ahead time.Duration) error {
	switch {
	case v.outvoted:
		return errOutvoted
	case v.hold != nil:
		return v.hold
	case lead.private && !lead.goBack:
		return &aheadError{ahead}
	}
	return nil
}

func (m *Monitor) setFault(fault error) {
	var next *error
	if fault != nil {
		next = &fault
	}
	switch before := m.fault.Swap(next); {
	case before == nil && fault != nil:
		m.env.Logger.Error("clock skew: this node coordinates no writes", "error", fault)
	case before != nil && fault == nil:
		m.env.Logger.Info("clock skew is over: this node coordinates writes again")
	}
}

func (m *Monitor) logVerdict(p *poll, step time.Duration, lead leadVerdict) {
	log := m.env.Logger
	switch ignored := m.env.Wall.Jump(); {
	case step.Abs() <= m.env.MaxSkew:
	case ignored == 0:
		log.Info("this node's clock is trusted again", "by", step, "peers", len(p.peers))
	default:
		log.Error("this node's clock differs from its peers' clocks; it uses their time until its own is corrected", "by", ignored)
	}
	if lead.goBack {
		log.Warn("this node's clock was ahead and has been corrected: write timestamps use the correct time again",
			"was ahead by", between(p.own.Stamps, m.env.Clock.Last()), "peers", len(p.peers))
	}
	if by := m.env.Clock.Lead(); p.own.Floor == 0 && by > m.env.MaxSkew {
		log.Warn(`the clocks were set back: timestamps go on from where they were, and a little slower; see "dunlin clock"`,
			"lead", by, "ends in", hlc.LeadEndsIn(by))
	}
}

// checkNewPeers keeps a node that has run alone from using a peer whose timestamps are far behind its own,
// before it has asked that peer. With the peer it would have a quorum for timestamps that are about to go back,
// and replicas store those. A node that is behind needs no such check: its replicas correct or refuse it.
func (m *Monitor) checkNewPeers() error {
	asked := m.asked.Load()
	if asked == nil {
		return nil // it has not voted yet, and serves nothing
	}
	peers := m.timedPeers()
	isNewAndBehind := func(p transport.PeerStatus) bool {
		return m.aheadOf(p) > m.env.MaxSkew && !slices.Contains(*asked, p.ID)
	}
	if slices.ContainsFunc(peers, isNewAndBehind) {
		conc.Signal(m.jumps.doubted)
		return errDisputed
	}
	// The next vote would find the same, and writes need not look at the peers until then.
	members := m.env.Members()
	if members > 1 && !slices.ContainsFunc(peers, m.disputes) && m.env.Wall.Jump() == 0 && 2*m.agreeingMachines(peers) > members {
		m.witnessed.Store(true)
	}
	return nil
}
