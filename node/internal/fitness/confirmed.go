package fitness

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"
)

const (
	// keyConfirmed is where the confirmed time is kept in Meta.
	keyConfirmed = "node/confirmed"
	// confirmedEvery is how often it is kept, and peers are asked for the time.
	confirmedEvery = time.Minute
	// settleTime is how long after its start a node deletes nothing by the confirmed time: after a
	// power cut all clocks may be wrong alike, until a time server has set them.
	settleTime = 5 * time.Minute
)

// trustVariable names an environment variable that makes a node confirm its own clock at once. Only
// the linker sets the name, for benchmarks of retention (make bench-scale). A release has none.
var trustVariable string

func trustsOwnClock() bool { return os.Getenv(trustVariable) != "" }

// loadConfirmed gives the clock the confirmed time of the previous process.
func (m *Monitor) loadConfirmed() error {
	text, ok, err := m.env.Meta.Get(keyConfirmed)
	if err == nil && ok {
		err = json.Unmarshal(text, &m.confirmed)
	}
	if err != nil {
		return fmt.Errorf("node: read the confirmed time: %w", err)
	}
	m.confirmedAt = time.Now()
	m.env.Clock.Confirm(m.confirmed)
	return nil
}

// Confirm advances the confirmed time; it is a job.
func (m *Monitor) Confirm(ctx context.Context) (idle bool, err error) {
	due := time.Since(m.storedAt) >= confirmedEvery
	if due {
		m.measureOffsets(ctx)
	}
	now := time.Now()
	offsets := m.offsets()
	if trustsOwnClock() {
		offsets = append(offsets, 0)
	}
	m.confirmed = m.confirmed.Next(m.env.Wall.Now(), now.Sub(m.confirmedAt), offsets)
	m.confirmedAt = now
	m.env.Clock.Confirm(m.confirmed)
	if !due {
		return true, nil
	}
	text, err := json.Marshal(m.confirmed)
	if err == nil {
		err = m.env.Meta.Set(keyConfirmed, text)
	}
	if err != nil {
		return true, fmt.Errorf("node: store the confirmed time: %w", err)
	}
	m.storedAt = now
	return true, nil
}

// Passed is the latest time by which data may be deleted. It is zero while no such time is known.
func (m *Monitor) Passed() time.Time {
	passed := m.env.Clock.Confirmed()
	if passed == 0 || time.Since(m.env.Started) < settleTime && !trustsOwnClock() {
		return time.Time{}
	}
	return passed.Time()
}
