package storage

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// The errors that callers decide on.
var (
	// ErrOverloaded: a committer's queue is full; nothing was queued.
	ErrOverloaded = errors.New("storage: the write queue is full")
	errBehind     = fmt.Errorf("%w: compactions are behind", ErrOverloaded)
	// ErrClosed: the engine is closing; nothing was queued.
	ErrClosed = errors.New("storage: closed")
	// ErrCorrupt: stored bytes cannot be read or decoded.
	ErrCorrupt = errors.New("storage: corrupt data")
	// ErrGap: what was asked for comes by a gap: something of it is missing here.
	ErrGap = errors.New("storage: part of the data is damaged on this node, or not restored yet")
	// ErrInUse: another process has the directory open.
	ErrInUse = errors.New("storage: the data directory is in use by another process")
)

// CorruptError is ErrCorrupt with its place.
type CorruptError struct {
	At    []byte // a seek to it comes by what cannot be read, one way or the other
	cause error
}

// Error says what was found.
func (e *CorruptError) Error() string { return e.cause.Error() }

// Unwrap returns ErrCorrupt, with the cause.
func (e *CorruptError) Unwrap() error { return e.cause }

// corruptedAt is corrupted, with the place.
func corruptedAt(op string, at []byte, err error) error {
	if err = corrupted(op, err); errors.Is(err, ErrCorrupt) {
		return &CorruptError{At: bytes.Clone(at), cause: err}
	}
	return err
}

// FormatError is a directory that another version of Dunlin has written.
type FormatError struct {
	Dir          string
	Found, Known uint64
}

// Error says which versions meet.
func (e *FormatError) Error() string {
	if e.Found < e.Known {
		return fmt.Sprintf("storage: %s has format version %d, this binary reads version %d: "+
			"keep the directory, run the older release that wrote it, or migrate: stop all old nodes, run "+
			`"dunlin backup create DEST --from-data-dir DIR..." on their directories, and "dunlin restore DEST" `+
			"into a new cluster (docs/upgrade.md)", e.Dir, e.Found, e.Known)
	}
	return fmt.Sprintf("storage: %s has format version %d; this binary supports up to %d: run the newer binary again", e.Dir, e.Found, e.Known)
}

// PartialError is a directory whose stores do not belong together.
type PartialError struct {
	Dir    string
	Reason string
}

// Error says what is missing or does not match.
func (e *PartialError) Error() string {
	return fmt.Sprintf("storage: %s is not a complete data directory: %s; restore all of it, or set it aside and replace the node, with an empty directory", e.Dir, e.Reason)
}

// corrupted marks Pebble's errors about damaged bytes with ErrCorrupt. (They carry
// marks of their own, which the standard errors.Is does not see.)
func corrupted(op string, err error) error {
	if err == nil {
		return nil
	}
	if pebble.IsCorruptionError(err) {
		line, _, _ := strings.Cut(err.Error(), "\n")
		if errors.Is(err, ErrUnreadable) {
			return fmt.Errorf("%s: %w: %w: %s", op, ErrCorrupt, ErrUnreadable, line)
		}
		return fmt.Errorf("%s: %w: %s", op, ErrCorrupt, line)
	}
	if errors.Is(err, record.ErrCorrupt) { // a pack that cannot be decoded
		return fmt.Errorf("%s: %w: %w", op, ErrCorrupt, err)
	}
	return fmt.Errorf("%s: %w", op, err)
}
