package replica

import (
	"fmt"
	"time"
)

// Config bounds a replica.
type Config struct {
	// CatchUpBytes bounds the groups that wait for this node's catalog to reach the
	// sender's version; more are refused as Overloaded.
	CatchUpBytes int
	// CatchUpTimeout bounds such a wait for groups without a deadline.
	CatchUpTimeout time.Duration
	// NameSlots is how many entries of the directory are remembered to be written, in 8 bytes
	// each. With more partitions that are written in turns, entries are written more often.
	NameSlots int
	// NameSlotsGrow adds slots as they are needed, as far as the engine lends memory.
	NameSlotsGrow bool
	// MaxRows and MaxBytes bound the answer to one read or listing, whatever was asked.
	MaxRows, MaxBytes int
	// MaxLooked bounds the rows that are looked at for one answer, deleted ones too.
	MaxLooked int
	// QueryCPUPercent is the share of the cores that queries may use; 0 is 25.
	QueryCPUPercent int
}

// DefaultConfig returns bounds that fit a node with default memory.
func DefaultConfig() Config {
	return Config{
		CatchUpBytes: 8 << 20, CatchUpTimeout: 5 * time.Second, NameSlots: 1 << 20, NameSlotsGrow: true,
		MaxRows: 20_000, MaxBytes: 4 << 20, MaxLooked: 20_000,
	}
}

// Validate reports the first bound that makes no sense.
func (c Config) Validate() error {
	switch {
	case c.CatchUpBytes < 1:
		return fmt.Errorf("replica: CatchUpBytes is %d: give at least 1", c.CatchUpBytes)
	case c.CatchUpTimeout <= 0:
		return fmt.Errorf("replica: CatchUpTimeout is %s: give more than 0", c.CatchUpTimeout)
	case c.QueryCPUPercent < 0 || c.QueryCPUPercent > 100:
		return fmt.Errorf("replica: QueryCPUPercent is %d: give 1 to 100, or 0 for the default", c.QueryCPUPercent)
	case c.NameSlots < 1:
		return fmt.Errorf("replica: NameSlots is %d: give at least 1", c.NameSlots)
	case c.MaxRows < 1 || c.MaxBytes < 1 || c.MaxLooked < 1:
		return fmt.Errorf("replica: MaxRows is %d, MaxBytes %d and MaxLooked %d: give at least 1", c.MaxRows, c.MaxBytes, c.MaxLooked)
	}
	return nil
}
