package scrub

import "time"

// Config says how fast a scrub goes.
type Config struct {
	// Pass is how long reading everything once should take.
	Pass time.Duration
	// LeastRate is the least that is read, in bytes a second, however little there is.
	LeastRate int64
	// Piece is how many bytes one step reads, about.
	Piece int
	// Persist is the least time between two writes of the position.
	Persist time.Duration
}

// DefaultConfig reads everything once a week.
func DefaultConfig() Config {
	return Config{Pass: 7 * 24 * time.Hour, LeastRate: 64 << 10, Piece: 1 << 20, Persist: time.Minute}
}
