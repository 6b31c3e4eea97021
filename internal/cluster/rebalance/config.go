package rebalance

import (
	"fmt"
	"time"
)

// Config are the settings of a Driver.
type Config struct {
	// GiveUp is how long a node that joins may be dead until its change is aborted.
	GiveUp time.Duration
	// TakeOver is how long a phase may last until the next voter drives it too.
	TakeOver time.Duration
	// CallTimeout bounds the question how far another node is.
	CallTimeout time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{GiveUp: 10 * time.Minute, TakeOver: 30 * time.Second, CallTimeout: 2 * time.Second}
}

// Validate reports a setting that cannot be.
func (c Config) Validate() error {
	for name, d := range map[string]time.Duration{
		"rebalance.give_up": c.GiveUp, "takeover delay": c.TakeOver, "call timeout": c.CallTimeout,
	} {
		if d <= 0 {
			return fmt.Errorf("rebalance: %s is %s: give more than 0", name, d)
		}
	}
	return nil
}
