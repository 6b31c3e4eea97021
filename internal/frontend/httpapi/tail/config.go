package tail

import "time"

// Config bounds what readers take.
type Config struct {
	Readers   int   // at once
	PageBytes int   // of rows, that are read at a time
	KeptBytes int64 // of events, that all followers keep for their readers
	// FarPageBytes, if more than PageBytes, is up to where the pages of a slice grow while each takes long.
	FarPageBytes int
	// SortBytes is how much a reader sorts in memory. More goes to a temporary file.
	SortBytes int
	// Every is how often followers ask for what is new, Marks the longest time without a line.
	Every, Marks time.Duration
}

// DefaultConfig returns bounds that fit a node with default memory.
func DefaultConfig() Config {
	return Config{
		Readers: 1000, PageBytes: 256 << 10, FarPageBytes: 2 << 20, KeptBytes: 8 << 20, SortBytes: 1 << 20,
		Every: 250 * time.Millisecond, Marks: 5 * time.Second,
	}
}
