package rebalance

import "time"

const (
	// takeOverAfter is how long a phase may last until the next voter drives it too.
	takeOverAfter = 30 * time.Second
	// callTimeout limits the question how far another node is.
	callTimeout = 2 * time.Second
)

// Config are the settings of a Driver.
type Config struct {
	// GiveUp is how long a node that joins may be dead until its change is aborted.
	GiveUp time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{GiveUp: 10 * time.Minute}
}
