package group

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// During a pause, each worker's share of the parts is zero. The workers therefore hand their parts over as
// they would to a new worker, and then stand by. Every release's worker does that, and counts no attempt for it.

// pauseSecondsMax limits a pause with an end, so that its duration cannot overflow.
const pauseSecondsMax = 365 * 24 * 3600

// Pause is the stored form of client.GroupPause.
type Pause struct {
	Since time.Time `json:"since"`
	// Seconds count from Since; 0: the pause lasts until Unpause.
	Seconds int `json:"seconds,omitempty"`
}

func (p *Pause) duration() time.Duration {
	return time.Duration(min(p.Seconds, pauseSecondsMax)) * time.Second
}

// holds treats a beginning far in the future as alive treats a lease: a pause of 30 minutes by a clock
// that was a year ahead must not last a year.
func (p *Pause) holds(now time.Time) bool {
	return p != nil && (p.Seconds == 0 || now.Sub(p.Since).Abs() < p.duration())
}

// PauseFor begins a pause, which replaces an earlier one. With 0 seconds, it has no end.
func (s *State) PauseFor(seconds int, at Stamp) error {
	if seconds < 0 || seconds > pauseSecondsMax {
		return invalid("seconds", "is %d: give 1 to %d, or leave it out for a pause without an end", seconds, pauseSecondsMax)
	}
	s.Pause = &Pause{Since: at.Now, Seconds: seconds}
	return nil
}

// Unpause ends a pause, and reports whether there was one.
func (s *State) Unpause(at Stamp) bool {
	wasPaused := s.Pause.holds(at.Now)
	s.Pause = nil
	return wasPaused
}

func (s *State) expirePause(now time.Time) {
	if !s.Pause.holds(now) {
		s.Pause = nil
	}
}

func (s *State) describePause(now time.Time) *client.GroupPause {
	if !s.Pause.holds(now) {
		return nil
	}
	pause := &client.GroupPause{Since: s.Pause.Since}
	if s.Pause.Seconds != 0 {
		pause.Until = s.Pause.Since.Add(s.Pause.duration())
	}
	return pause
}

// PauseWarning says when retention reaches the events that wait for a paused group. It is empty if the
// pause ends within half of the retention period, which leaves the workers time to catch up.
func PauseWarning(g *client.Group, now time.Time) string {
	kept := time.Duration(g.RetentionSeconds) * time.Second
	if g.Pause == nil || kept == 0 {
		return ""
	}
	if until := g.Pause.Until; !until.IsZero() && until.Before(g.Complete.Add(kept/2)) {
		return ""
	}
	when := "at any time"
	if expiry := g.Complete.Add(kept); expiry.After(now) {
		when = "from " + expiry.UTC().Format(time.RFC3339)
	}
	return fmt.Sprintf("Retention does not wait for a paused group: events that the group has yet to handle can expire %s.", when)
}
