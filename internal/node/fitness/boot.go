package fitness

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// AwaitReserve waits until the time that the clock had reserved before a restart has passed. It
// must return before any peer hears the time. Otherwise all nodes' clocks would follow this one
// ahead and stand still there, and a write could hide later ones. A lead above MaxSkew is not
// waited for: the machine's clock was set back, and peers do not follow that far.
func (m *Monitor) AwaitReserve(ctx context.Context) {
	if ahead := m.env.Clock.Last().Time().Sub(m.env.Wall.Now()); ahead <= m.env.MaxSkew {
		_ = conc.Sleep(ctx, ahead) // the start notices that ctx has ended
	}
}

// bootWait is how long a node that starts waits for a second peer if the first has its time, and
// bootAlone how long it waits otherwise.
const (
	bootWait  = time.Second
	bootAlone = 10 * time.Second
)

// Boot takes the first vote before anything is served, because a clock that was wrong from the start shows no jump.
func (m *Monitor) Boot(ctx context.Context) {
	if m.takeTurn(ctx) != nil {
		return
	}
	defer m.endTurn()
	p := m.awaitPeers(ctx)
	v := p.vote()
	if v.held && m.found != 0 {
		// Its time goes on from where it was, so that its reads end no TTL.
		v.time = m.found
	}
	m.apply(p, v)
	m.jumps.judge()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.serving, m.sharedAt = true, m.uptime.now()
}

func (m *Monitor) awaitPeers(ctx context.Context) *poll {
	began := time.Now()
	for {
		p := m.poll(ctx)
		waited := time.Since(began)
		oneAgrees := len(p.peers) == 1 && p.agree(p.peers[0].Machine, p.own.Machine)
		enough := len(p.peers) >= min(p.members-1, 2) || (oneAgrees && waited > bootWait)
		if enough || waited > bootAlone || conc.Sleep(ctx, 20*time.Millisecond) != nil {
			return p
		}
	}
}

// resume finds out where the timestamps of the last run have ended.
func (m *Monitor) resume() {
	m.found = m.env.Clock.Ceiling()
	if m.found != 0 && m.found <= m.kept.Void {
		m.found = m.kept.Stamps
		m.env.Clock.GoBackTo(m.found)
	}
	now := hlc.FromTime(m.env.Wall.Now())
	isLate := m.found != 0 && between(now, m.resumed()) >= leapMax
	m.held = !m.env.Trust && (m.found == 0 || isLate)
	if m.held && isLate { // the admin port and the catalog run before the first vote
		m.hold.Store(&holdError{machine: now, known: m.resumed()})
	}
}
