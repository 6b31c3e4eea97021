package coordinator

import (
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/quorum"
)

// ErrNoCatalog means that this node does not belong to a cluster yet.
var ErrNoCatalog = errors.New("coordinator: this node has no catalog yet: it has not joined a cluster")

// ErrStopping means that this node is shutting down; another one may serve.
var ErrStopping = errors.New("coordinator: this node is stopping; retry on another node")

// SkewedError: a timestamp lies too far ahead. Client says whose fault it is:
// the client's timestamp or session token, or else this node's own clock.
type SkewedError struct {
	Client bool
	Field  string // "timestamp" or "session" when Client is set
	Err    error  // *hlc.SkewError, or why this node refuses to stamp
}

// Error describes the error for people.
func (e *SkewedError) Error() string {
	if e.Client {
		return "coordinator: the " + e.Field + " is refused: " + e.Err.Error()
	}
	return "coordinator: this node cannot coordinate writes: " + e.Err.Error()
}

// Unwrap returns the clock's error.
func (e *SkewedError) Unwrap() error { return e.Err }

// TooLargeError: something is larger than another node would accept.
type TooLargeError struct {
	What       string // "row", "mutation" (what a write adds to one partition) or "batch"
	Bytes, Max int
}

// Error describes the error for people.
func (e *TooLargeError) Error() string {
	return fmt.Sprintf("coordinator: the %s has %d bytes, at most %d are accepted", e.What, e.Bytes, e.Max)
}

// RetiredError: a row lies below its table's retention floor.
type RetiredError struct {
	Table string
	Floor time.Time // the earliest time that the table keeps
	// Reopening says that the retention period was lengthened, and the cutoff has yet to move back past the row.
	Reopening bool
}

// Error describes the error for people.
func (e *RetiredError) Error() string {
	if e.Reopening {
		return fmt.Sprintf(`coordinator: the time is past the retention period that %s had: its cutoff is still %s, `+
			`and moves back once all members have removed the old windows; retry when "dunlin status" shows that`, e.Table, e.Floor.UTC().Format(time.RFC3339))
	}
	return fmt.Sprintf("coordinator: the time is past the retention period: %s keeps nothing from before %s", e.Table, e.Floor.UTC().Format(time.RFC3339))
}

// LogError: too few batchlog replicas have acknowledged a batch. The coordinator has applied none of
// it, but a batchlog replica that did store it will replay all of it.
type LogError struct {
	Err      *quorum.TimeoutError
	Detail   string // why the last batchlog replica has failed
	DiskFull bool   // that replica's disk is full
}

// Error describes the error for people.
func (e *LogError) Error() string { return fmt.Sprintf("%v (batch log: %s)", e.Err, e.Detail) }

// Unwrap returns the cause.
func (e *LogError) Unwrap() error { return e.Err }
