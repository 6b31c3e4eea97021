package antientropy

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/purge"
)

// Config says how hard anti-entropy tries.
type Config struct {
	// Settle is how long after a write a leaf is left alone, so that writes under
	// way are not taken for differences.
	Settle time.Duration
	// Deferrals is for how many rounds a range that does not settle is put off,
	// before it is compared anyway. If its sums verify it, only its hashed leaves are.
	Deferrals int
	// Round is the least time between two comparisons of all roots with a peer.
	Round time.Duration
	// BackgroundBytes is how much is read a second, for this node and for peers, of what is not
	// urgent; UrgentBytes how much of what is urgent is sent or stored if Env.Pace is 1. To
	// compare it costs a quarter.
	BackgroundBytes, UrgentBytes int
	// Sessions is how many are open at once.
	Sessions int
	// FarSessions is how many sessions with a distant peer may count as one of those; 0 means 1.
	FarSessions int
	// PieceRows and PieceTime bound one walk through rows, here and for an answer.
	PieceRows int
	PieceTime time.Duration
	// AnswerBytes bounds an answer to a peer, except that one row goes alone.
	AnswerBytes int
	// WholeBytes bounds the rows of a session that wait for the rest of their partitions.
	WholeBytes int
	// MutationBytes, if more, replaces WholeBytes for one pull at a time.
	MutationBytes int
	// Serving is how many answers that read rows are worked on at once; more wait.
	Serving int
	// CallTimeout bounds a call to a peer. A pull, which makes calls itself, has a multiple.
	CallTimeout time.Duration
	// BackoffMin and BackoffMax bound the pause after a peer's failure.
	BackoffMin, BackoffMax time.Duration
	// Rebuild is how often it is tried to fill again what cannot be read.
	Rebuild time.Duration
	// Purge says when deletions and expired data go.
	Purge purge.Config
}

// DefaultConfig takes about three hundredths of a core.
func DefaultConfig() Config {
	return Config{
		Settle: 10 * time.Second, Deferrals: 30, Round: 10 * time.Second,
		BackgroundBytes: 8 << 20, UrgentBytes: 64 << 20, Sessions: 16, FarSessions: 8,
		PieceRows: 10_000, PieceTime: 2 * time.Millisecond, AnswerBytes: 128 << 10, WholeBytes: 8 << 20, Serving: 16,
		CallTimeout: 10 * time.Second, BackoffMin: time.Second, BackoffMax: time.Minute,
		Rebuild: 2 * time.Second, Purge: purge.DefaultConfig(),
	}
}

// Validate reports the first setting that makes no sense.
func (c Config) Validate() error {
	for _, d := range []struct {
		name  string
		value time.Duration
	}{
		{"Settle", c.Settle}, {"Round", c.Round}, {"PieceTime", c.PieceTime}, {"CallTimeout", c.CallTimeout},
		{"BackoffMin", c.BackoffMin}, {"Rebuild", c.Rebuild},
	} {
		if d.value <= 0 {
			return fmt.Errorf("antientropy: %s is %s: give more than 0", d.name, d.value)
		}
	}
	switch {
	case c.BackgroundBytes < 1 || c.UrgentBytes < 1:
		return fmt.Errorf("antientropy: BackgroundBytes is %d and UrgentBytes %d: give at least 1", c.BackgroundBytes, c.UrgentBytes)
	case c.Deferrals < 0:
		return fmt.Errorf("antientropy: Deferrals is %d: give 0 or more", c.Deferrals)
	case c.PieceRows < 1 || c.Serving < 1 || c.Sessions < 1:
		return fmt.Errorf("antientropy: PieceRows is %d, Serving %d and Sessions %d: give at least 1", c.PieceRows, c.Serving, c.Sessions)
	case c.AnswerBytes < 4<<10 || c.AnswerBytes > 1<<20:
		return fmt.Errorf("antientropy: AnswerBytes is %d: give 4 KiB to 1 MiB", c.AnswerBytes)
	case c.WholeBytes < c.AnswerBytes:
		return fmt.Errorf("antientropy: WholeBytes is %d, below AnswerBytes %d", c.WholeBytes, c.AnswerBytes)
	case c.BackoffMax < c.BackoffMin:
		return fmt.Errorf("antientropy: BackoffMax is %s, below BackoffMin %s", c.BackoffMax, c.BackoffMin)
	}
	return c.Purge.Validate()
}
