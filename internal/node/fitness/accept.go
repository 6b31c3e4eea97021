package fitness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

const (
	// acceptWithin is how long an operator may take between the preview and the answer.
	acceptWithin = time.Hour
	// acceptTimeout allows for a vote that is under way, and for the member's own.
	acceptTimeout = 10 * time.Second
)

// ErrClocksDiffer means that there is no one time to confirm.
var ErrClocksDiffer = errors.New(`the machines' clocks differ: correct them first, and see "dunlin clock"`)

// ErrClocksMoved means that the machines no longer have the time that was previewed.
var ErrClocksMoved = errors.New("the machines' time is not the one that was previewed, or the preview is over an hour old: run the command again")

// MachinesTime returns the time of this node's machine, if most reachable machines have it too.
func (m *Monitor) MachinesTime(ctx context.Context) (time.Time, error) {
	p := poll{peers: m.readPeers(ctx, m.connected()), skew: m.env.MaxSkew}
	p.own = m.ownReading()
	p.members = len(p.peers) + 1
	at, ok := p.machinesTime()
	if !ok || !p.agree(at, p.own.Machine) {
		return time.Time{}, ErrClocksDiffer
	}
	return at.Time(), nil
}

// Accept has all reachable members take their machines' time as the true one, on an operator's word.
// It returns how many have. If those are most members, deletion follows, and so do the others when they meet.
func (m *Monitor) Accept(ctx context.Context, previewed time.Time) (accepted int, err error) {
	if _, err := m.MachinesTime(ctx); err != nil {
		return 0, err
	}
	isShared, err := m.acceptHere(ctx, hlc.FromTime(previewed), acceptWithin)
	if err != nil {
		return 0, err
	}
	body, _ := json.Marshal(request{Accept: hlc.FromTime(m.env.Machine())}) // it has one number
	replies := members.Ask(ctx, members.Poll{Timeout: acceptTimeout}, m.connected(), func(ctx context.Context, id ring.NodeID) (reading, error) {
		return members.Decode[reading](m.env.Call(ctx, id, CallClock, body))
	})
	accepted = 1
	for _, reply := range replies {
		if _, err := reply.Get(); err == nil {
			accepted++
		}
	}
	// Just after a start, peers may have connected since, and may not reach each other yet. No member would
	// then have accepted the time for deletion, although most have responded.
	if !isShared && accepted > 1 {
		if _, err := m.acceptHere(ctx, hlc.FromTime(previewed), acceptWithin); err != nil {
			return 0, err
		}
	}
	return accepted, nil
}

// acceptHere takes this machine's time, if that is at most so far past a time that an operator has seen.
// It reports whether most members have that time, so that deletion follows it.
func (m *Monitor) acceptHere(ctx context.Context, seen hlc.Timestamp, within time.Duration) (isShared bool, _ error) {
	began, machine := time.Now(), hlc.FromTime(m.env.Machine())
	if since := between(machine, seen); since < -m.env.MaxSkew || since > within {
		return false, ErrClocksMoved
	}
	if err := m.takeTurn(ctx); err != nil {
		return false, fmt.Errorf("wait for the vote on the clocks: %w", err)
	}
	defer m.endTurn()
	p := m.poll(ctx)
	now := p.own.Machine
	if !p.agree(now, machine+micros(time.Since(began))) {
		return false, ErrClocksMoved
	}
	// The word of an operator who reaches only a minority lets that serve. It must not overrule the
	// clocks of the other members when they return.
	isShared = p.isMajority(len(where(p.all(), func(r reading) bool { return p.agree(r.Machine, now) })))
	m.apply(p, verdict{time: now, witnessed: isShared})
	m.jumps.judge()
	if !isShared {
		m.env.Logger.Warn("an operator has confirmed this machine's time for writes; deletion needs most members", "time", now.Time())
		return false, nil
	}
	m.follow(now)
	m.env.Logger.Warn("an operator has confirmed the machines' time: deletion follows it", "time", now.Time())
	// The operator hears of a success, so a power cut in the next second must not bring the lag back.
	if err := m.store(ctx, true); err != nil {
		return false, fmt.Errorf("this node follows the time, but would forget that in a crash; repeat the command: %w", err)
	}
	return true, nil
}

// follow makes deletion follow a time that an operator has confirmed.
func (m *Monitor) follow(now hlc.Timestamp) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.trust(now)
	m.kept.Watched = hlc.Day
}

// trust ends the lag. A node without a peer stays a day behind all the same. m.mu is held.
func (m *Monitor) trust(now hlc.Timestamp) {
	m.raiseLimit(now)
	if dayAgo := now.Time().Add(-hlc.Day); m.kept.Watched < hlc.Day || m.kept.At.Before(dayAgo) {
		m.kept.At = dayAgo
	}
}
