// Package diskfault names the faults of a disk on which other packages base decisions.
// Errors and log lines carry these marks beside their text, so that any release may reword the text.
package diskfault

import (
	"context"
	"errors"
)

// The faults, for errors.Is. A wire.Verdict carries the first two to another node.
var (
	// ErrFull matches a refusal by a disk with less free space than its reserve.
	ErrFull = errors.New("the disk is full")
	// ErrHangs matches a refusal by a node whose syncs do not return.
	ErrHangs = errors.New("the disk hangs")
	// ErrNoRoom postpones a compaction that would fail, or be larger than the reserve allows for.
	ErrNoRoom = errors.New("too little free disk space to compact, or flushes and compactions are behind")
)

type symptomKey struct{}

// Symptom returns the context for a warning that a volume without any free space would explain.
// While the volume is in that state, package nospace drops the warning in favor of its own.
func Symptom() context.Context {
	return context.WithValue(context.Background(), symptomKey{}, true)
}

// IsSymptom reports whether a log line has the context of Symptom.
func IsSymptom(ctx context.Context) bool { return ctx.Value(symptomKey{}) != nil }
