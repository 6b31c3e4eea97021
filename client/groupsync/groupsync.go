// Package groupsync has the JSON messages of POST /v1/groups/{group}/sync, by which a worker of a
// consumer group commits cursors, renews its lease and learns its parts.
package groupsync

import "time"

// ProtocolReports is the Response.Protocol from which commits may have a Stall and DeadLetters, and
// tails may have the parameter batch.
const ProtocolReports = 2

// Request is a worker's report.
type Request struct {
	// Worker is unique to one run of one process.
	Worker string `json:"worker"`
	// Seq rises with each new request of the worker, from 1. A retry may keep it.
	Seq   int64    `json:"seq"`
	Parts []Commit `json:"parts,omitempty"`
	// Stopping gives the worker's share to the others, while it finishes its batches.
	Stopping bool `json:"stopping,omitempty"`
	// Leave releases all the worker's parts, after the commits.
	Leave bool `json:"leave,omitempty"`
	// ValidSeconds repeats that of the last response that the worker has received, from ProtocolReports
	// on. After the lease was shortened, the worker keeps the longer lease until it repeats the shorter.
	ValidSeconds float64 `json:"valid_seconds,omitempty"`
	// Budget lets the node decide on the begun letters of the commits: the grant lacks a letter that is
	// over the budget, and has an earlier time for a letter that exists. It needs Response.TracksFailures.
	Budget *Budget `json:"budget,omitempty"`
	// DeadLetter is the worker's dead-letter stream, or empty if it has none. Nil is a worker that does not
	// say. It needs Response.CountsDeadLetters.
	DeadLetter *string `json:"dead_letter,omitempty"`
}

// Commit says that all events of a part before a cursor have been handled.
type Commit struct {
	Part    int    `json:"part"`
	Token   int64  `json:"token,string"`
	After   string `json:"after"`
	Release bool   `json:"release,omitempty"`
	// Stall replaces the stored one. A commit without it removes the stored one if it moves the cursor.
	Stall *Stall `json:"stall,omitempty"`
	// DeadLetters replaces the stored ones. A commit without them changes nothing.
	DeadLetters *DeadLetters `json:"dead_letters,omitempty"`
	// Recovered repeats Grant.Held once the handler has succeeded on that event, which renews the budget.
	Recovered string `json:"recovered,omitempty"`
	// Trial is the announced batch, for as long as the handler has it. Only a Grant.Crash asks for trials.
	Trial *Trial `json:"trial,omitempty"`
}

// Stall says why a part's cursor does not move.
type Stall struct {
	Reason   string    `json:"reason"` // one of the constants below
	Since    time.Time `json:"since"`  // when the first attempt began
	Attempts int       `json:"attempts"`
	// Error is the handler's last one. Only ErrorMax bytes are stored.
	Error string `json:"error,omitempty"`
	// Stream and ID are those of the batch's first event.
	Stream string `json:"stream"`
	ID     string `json:"id"`
	Events int    `json:"events"` // in the batch
}

// ErrorMax is the most bytes of an error that a group's row or a dead letter keeps.
const ErrorMax = 1 << 10

// The reasons of a stall.
const (
	// StallRunning: the handler has not returned for a long time.
	StallRunning = "running"
	// StallFailing: the handler fails on the batch.
	StallFailing = "failing"
	// StallBadEvent: the handler fails on this one event, and the worker has no dead-letter stream.
	StallBadEvent = "bad_event"
	// StallDeadLetterLimit: the part has spent its budget of dead letters, so the handler is suspect.
	StallDeadLetterLimit = "dead_letter_limit"
	// StallDeadLetterRefused: the event's dead letter cannot be appended. Error says why.
	StallDeadLetterRefused = "dead_letter_refused"
	// StallRetryLater: the handler has asked to get the batch again later.
	StallRetryLater = "retry_later"
	// StallCrashed: a worker has died during the batch. The node reports this reason.
	StallCrashed = "crashed"
)

// DeadLetters is what a part's next owner needs to know of its dead letters. A seek removes it.
type DeadLetters struct {
	// InARow counts the dead letters since the handler last succeeded.
	InARow int `json:"in_a_row,omitempty"`
	// Begun has up to BegunMax dead letters that may have been appended, of events after the cursor.
	Begun []Letter `json:"begun,omitempty"`
}

// BegunMax limits DeadLetters.Begun.
const BegunMax = 8

// Letter is the key and the time of a dead letter, which together give its id. A worker commits both
// before it appends the dead letter, so that another attempt, by any worker, writes the same event.
type Letter struct {
	Key  string    `json:"key"` // up to KeyMax bytes in JSON, where a < takes six
	Time time.Time `json:"time"`
}

// KeyMax limits Letter.Key.
const KeyMax = 64

// Response says what the worker has to tail.
type Response struct {
	Prefix string `json:"prefix"`
	Type   string `json:"type"`
	Level  string `json:"r"`
	Of     int    `json:"of"` // the number of the group's parts
	// ValidSeconds is how long the grants hold, from when the request was sent.
	ValidSeconds float64 `json:"valid_seconds"`
	// SyncSeconds is when the next request is due.
	SyncSeconds float64 `json:"sync_seconds"`
	// Parts are all that the worker owns.
	Parts []Grant `json:"parts"`
	// Protocol is always ProtocolReports. Workers that follow an earlier manual look for it.
	Protocol int `json:"protocol,omitempty"`
	// TracksFailures says that all nodes keep budgets and crashes. It is no new Protocol, because a worker
	// that follows the manual of release 0.5 may compare that number with 2.
	TracksFailures bool `json:"tracks_failures,omitempty"`
	// CountsDeadLetters says that all nodes take Request.DeadLetter.
	CountsDeadLetters bool `json:"counts_dead_letters,omitempty"`
	// Warnings are sentences for the worker's log. A warning keeps its text while it holds.
	Warnings []string `json:"warnings,omitempty"`
}

// Grant is a part that a worker owns.
type Grant struct {
	Part int `json:"part"`
	// Token is a fencing token: each new grant of the part has a higher one.
	Token int64  `json:"token,string"`
	After string `json:"after"`
	// GiveUp asks the worker to finish its batch, and to release the part.
	GiveUp bool `json:"give_up,omitempty"`
	// Stall and DeadLetters are the stored ones, which a new owner continues.
	Stall       *Stall       `json:"stall,omitempty"`
	DeadLetters *DeadLetters `json:"dead_letters,omitempty"`
	// Held is the key of the event whose dead letter the budget has refused.
	Held  string `json:"held,omitempty"`
	Crash *Crash `json:"crash,omitempty"`
}
