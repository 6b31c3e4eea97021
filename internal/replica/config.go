package replica

import "time"

// catchUpTimeout limits how long a group without a deadline waits for this node's catalog to catch up.
const catchUpTimeout = 5 * time.Second

// Config bounds a replica.
type Config struct {
	// CatchUpBytes bounds the groups that wait for this node's catalog to reach the
	// sender's version; more are refused as Overloaded.
	CatchUpBytes int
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
		CatchUpBytes: 8 << 20, NameSlots: 1 << 20, NameSlotsGrow: true,
		MaxRows: 20_000, MaxBytes: 4 << 20, MaxLooked: 20_000,
	}
}
