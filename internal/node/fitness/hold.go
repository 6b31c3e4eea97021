package fitness

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// absenceMax is the longest time for which all members may have been stopped, by their clocks, without an
// operator's confirmation. It is longer than a holiday, and shorter than a wrong month or year.
const absenceMax = 14 * hlc.Day

// holdError says that a node refuses writes because nothing confirms the machines' time.
// It has only dates, so that its text stays the same from one report to the next.
type holdError struct {
	machine hlc.Timestamp
	known   hlc.Timestamp // 0: the node is new
}

func (e *holdError) Error() string {
	const checkFirst = "Check the clocks first: if they are wrong, correct them, and writes resume."
	machine, known := e.machine.Time().Format(time.DateOnly), e.known.Time().Format(time.DateOnly)
	switch {
	case e.known == 0:
		return "this node is new; writes through it are refused until a peer has the same time: start another member, or correct the clock"
	case between(e.machine, e.known) > absenceMax:
		return fmt.Sprintf(`writes are held, because the clocks show %s, which is over 14 days after the cluster's last known date, %s. %s `+
			`If they are right, run "dunlin clock confirm"`, machine, known, checkFirst)
	}
	return fmt.Sprintf(`writes through this node are held until a peer has the same time, because its clock shows %s and its last known date is %s. %s `+
		`If they are right, start another member, or run "dunlin clock confirm"`, machine, known, checkFirst)
}

// lastKnown is the latest time that the node has reached, without trusting the clock of a start that is in doubt.
func (r reading) lastKnown() hlc.Timestamp {
	if r.Held {
		return max(r.Resumed, r.Limit)
	}
	return max(r.Resumed, r.Limit, r.Stamps)
}

// lastKnown is the latest time that any reachable node has reached; 0: all are new.
func (p *poll) lastKnown() (known hlc.Timestamp) {
	for _, r := range p.all() {
		known = max(known, r.lastKnown())
	}
	return known
}

// needsOperator reports whether a time is so far past the cluster's that agreeing machines do not prove it.
// They may share a wrong time server, and no timestamp can be taken back.
func (p *poll) needsOperator(at hlc.Timestamp) bool {
	known := p.lastKnown()
	return !p.trusted && known != 0 && between(at, known) > absenceMax
}

// isCorrected reports whether a held node's clock has come back to a time with which a start would not be held.
func (p *poll) isCorrected() bool {
	ahead := between(p.own.Machine, p.own.Resumed)
	return p.own.Resumed != 0 && ahead >= -p.skew && ahead < leapMax
}

// hold is the verdict of a node that keeps its own time, and refuses the time that some machines show.
func (p *poll) hold(machine hlc.Timestamp) verdict {
	known := p.own.Resumed
	if p.needsOperator(machine) {
		known = p.lastKnown()
	}
	return verdict{time: p.own.Time, held: p.own.Held, hold: &holdError{machine: machine, known: known}}
}

// resumed is where the last run has ended, plus the uptime of holds since; 0: there was no run. m.mu is held.
func (m *Monitor) resumed() hlc.Timestamp {
	if m.found == 0 {
		return 0
	}
	return m.found + micros(m.kept.HeldFor)
}

// setHold begins, continues or ends a hold. m.mu is held.
func (m *Monitor) setHold(hold *holdError) {
	switch before := m.hold.Swap(hold); {
	case hold == nil:
		m.kept.HeldFor = 0
		m.release()
	case before == nil && m.serving:
		m.found = m.env.Clock.Last()
	}
}

// Hold returns an error while this node must raise no stored time. It wraps hlc.ErrCeiling, because the clock
// stands at its ceiling meanwhile.
func (m *Monitor) Hold() error {
	if hold := m.hold.Load(); hold != nil {
		return ceilingHoldError{hold}
	}
	return nil
}

type ceilingHoldError struct{ *holdError }

func (ceilingHoldError) Unwrap() error { return hlc.ErrCeiling }

// AwaitRelease waits for the first vote that leaves this node without a hold.
func (m *Monitor) AwaitRelease(ctx context.Context) error {
	select {
	case <-m.released:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
