package life

import (
	"fmt"
	"slices"
)

// Kind says how grave a violation is.
type Kind string

// The kinds of violation, from the gravest.
const (
	// WrongData is a row that is lost, resurrected or wrong, in any response, backup or file.
	WrongData Kind = "wrong data"
	// BrokenPromise is any other behaviour that the manual rules out, such as a panic.
	BrokenPromise Kind = "broken promise"
	// FailedRequest is a valid request whose failure no fault excuses.
	FailedRequest Kind = "failed request"
	// SlowWork is work that has taken too long, or has cost too much.
	SlowWork Kind = "slow work"
)

// Violation is one finding of the checker.
type Violation struct {
	Kind Kind
	Text string // begins with the time, as a line of the history does
}

// String begins with the kind, by which scripts/soak.sh sorts the lives.
func (v Violation) String() string { return string(v.Kind) + ": " + v.Text }

// endsLife is false for a failed request. The model follows such a request as it does an excused
// failure, so the life goes on, and the request cannot hide a later loss of data.
func (v Violation) endsLife() bool { return v.Kind != FailedRequest }

// violationsMax, of each kind, keeps a report short.
const violationsMax = 5

// withViolation returns the violations to report, once another has been found.
//
// When a violation has ended the life, the rest of its step runs on a model that may be out of date.
// For example, after a TRUNCATE has taken too long, the table still has the rows that the model has
// dropped. Such a consequence must not pass for wrong data, so no other kind is added then.
func withViolation(reported []Violation, found Violation) []Violation {
	alike := 0
	for _, v := range reported {
		switch {
		case v.Kind == found.Kind:
			alike++
		case v.endsLife():
			return reported
		}
	}
	if alike == violationsMax {
		return reported
	}
	return append(reported, found)
}

// violate records a violation. The history gets each, also one that the report leaves out. Nodes may call it.
func (w *world) violate(kind Kind, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	w.note("VIOLATION: %s: %s", kind, text)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.report.Violations = withViolation(w.report.Violations, Violation{kind, w.now().Format(stampLayout) + " " + text})
}

// failed reports whether a violation ends the life after this step.
func (w *world) failed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.report.Violations, Violation.endsLife)
}
