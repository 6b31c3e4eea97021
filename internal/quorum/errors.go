package quorum

import (
	"errors"
	"fmt"
	"time"
)

// RetryAfter is what overloaded answers suggest to clients.
const RetryAfter = time.Second

// ErrRowTooLarge says that a read needs a row which its replica cannot send. No other try will help.
var ErrRowTooLarge = errors.New("coordinator: a row, with its partition's static row and tombstones, exceeds the read limit of 32 MiB: delete it, " +
	"or replace its largest collection")

// UnavailableError: too few replicas can be reached for the level. With Sent
// false nothing was sent; with Sent true replicas failed after sending, and a
// write may have been applied on some of them.
type UnavailableError struct {
	Need, Alive int
	Datacenter  string // where they are too few, if the level counts by datacenter
	Next        bool   // those are too few that the range is being moved to
	Sent        bool
	Detail      string   // the last replica's reason, if one was heard
	DiskFull    bool     // a replica has refused the write because its disk is full; Detail is its reason
	Receipt     *Receipt // nil if no replica set is known
}

// Error describes the error for people.
func (e *UnavailableError) Error() string {
	if e.DiskFull {
		return fmt.Sprintf("coordinator: a replica's disk is full: need %d replicas%s, %d can take the write (%s)", e.Need, in(e.Datacenter), e.Alive, e.Detail)
	}
	text := fmt.Sprintf("coordinator: unavailable: need %d replicas%s, %d alive", e.Need, in(e.Datacenter), e.Alive)
	if e.Next {
		text += " among the new replicas of a range that is moving"
	}
	if e.Detail != "" {
		text += " (" + e.Detail + ")"
	}
	return text
}

func in(datacenter string) string {
	if datacenter == "" {
		return ""
	}
	return " in datacenter " + datacenter
}

// TimeoutError: too few replicas answered before the deadline. A write may have
// been applied, or still be.
type TimeoutError struct {
	Need, Got  int
	Datacenter string // where they were too few, if the level counts by datacenter
	Write      bool
	Receipt    *Receipt // nil if no replica set is known
}

// Error describes the error for people.
func (e *TimeoutError) Error() string {
	if e.Write {
		return fmt.Sprintf("coordinator: timeout: need %d acknowledgements%s, got %d; the write may have been applied", e.Need, in(e.Datacenter), e.Got)
	}
	return fmt.Sprintf("coordinator: timeout: need %d responses%s, got %d", e.Need, in(e.Datacenter), e.Got)
}

// OverloadedError: the request was refused to protect a node. Local means this
// one: nothing was sent. Otherwise replicas refused, and a write may have been
// applied on others.
type OverloadedError struct {
	Local      bool
	Detail     string
	RetryAfter time.Duration
	Receipt    *Receipt // nil if Local
}

// Error describes the error for people.
func (e *OverloadedError) Error() string {
	where := "replicas are"
	if e.Local {
		where = "this node is"
	}
	return "coordinator: " + where + " overloaded: " + e.Detail
}

// LevelError: a level that is unknown or does not fit the keyspace.
type LevelError struct {
	Level, Reason string
	// Need is how many replicas the level asks for, if the fault is that the keyspace has only
	// Factor; else 0.
	Need, Factor int
}

// Error describes the error for people.
func (e *LevelError) Error() string {
	return fmt.Sprintf("coordinator: level %q %s", e.Level, e.Reason)
}

// UnknownTableError: replicas know no such table; it has been dropped.
type UnknownTableError struct{ Table uint32 }

// Error describes the error for people.
func (e *UnknownTableError) Error() string {
	return fmt.Sprintf("coordinator: table %d no longer exists", e.Table)
}
