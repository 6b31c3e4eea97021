package coordinator

import (
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/coordinator/pace"
)

// Config holds the coordinator's limits and defaults.
type Config struct {
	// WriteTimeout and ReadTimeout apply to requests that name no timeout.
	WriteTimeout, ReadTimeout time.Duration
	// InFlightBytes limits the writes whose clients wait for a response.
	InFlightBytes int64
	// StragglerBytes limits the acknowledged writes that still wait for replicas.
	StragglerBytes int64
	// Reads limits the reads and listings in flight.
	Reads int
	// GroupBytes is the largest group of more than one row, or mutation.
	GroupBytes int
	// RowBytes is the largest row, key and fragment.
	RowBytes int
	// MutationBytes is the largest mutation (WriteOptions.Whole), and the largest logged batch.
	MutationBytes int
	// PageRows and PageBytes limit the result of one read or page of names.
	PageRows, PageBytes int
	// HedgeDelay is how long a read waits before it asks a spare replica, until
	// enough reads of the table were seen to know their p99; HedgeMin is the
	// least delay after that.
	HedgeDelay, HedgeMin time.Duration
	// Pace says how far work in the background may slow requests down.
	Pace pace.Config
	// DrainTimeout limits the wait for open work when Run is stopped.
	DrainTimeout time.Duration
}

// DefaultConfig returns limits that fit a node with default memory.
func DefaultConfig() Config {
	return Config{
		WriteTimeout:   5 * time.Second,
		ReadTimeout:    10 * time.Second,
		InFlightBytes:  16 << 20,
		StragglerBytes: 16 << 20,
		Reads:          2048,
		GroupBytes:     64 << 10,
		RowBytes:       2 << 20,
		MutationBytes:  4 << 20,
		PageRows:       10_000,
		PageBytes:      4 << 20,
		HedgeDelay:     50 * time.Millisecond,
		HedgeMin:       2 * time.Millisecond,
		Pace:           pace.DefaultConfig(),
		DrainTimeout:   10 * time.Second,
	}
}

// Validate reports every limit that makes no sense.
func (c Config) Validate() (err error) {
	for _, limit := range []struct {
		name  string
		value int64
	}{
		{"WriteTimeout", int64(c.WriteTimeout)}, {"ReadTimeout", int64(c.ReadTimeout)}, {"DrainTimeout", int64(c.DrainTimeout)},
		{"HedgeDelay", int64(c.HedgeDelay)}, {"HedgeMin", int64(c.HedgeMin)}, {"Reads", int64(c.Reads)},
		{"InFlightBytes", c.InFlightBytes}, {"StragglerBytes", c.StragglerBytes}, {"GroupBytes", int64(c.GroupBytes)},
		{"RowBytes", int64(c.RowBytes)}, {"PageRows", int64(c.PageRows)}, {"PageBytes", int64(c.PageBytes)},
		{"MutationBytes", int64(c.MutationBytes)},
	} {
		if limit.value < 1 {
			err = errors.Join(err, fmt.Errorf("coordinator: %s is %d: give at least 1", limit.name, limit.value))
		}
	}
	return errors.Join(err, c.Pace.Validate())
}
