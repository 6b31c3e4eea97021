package groupsync

// This file has the messages that need Response.TracksFailures.

// Budget is how many dead letters each part of a worker may write within a period.
type Budget struct {
	Letters       int `json:"letters"`
	PeriodSeconds int `json:"period_seconds"`
}

// PeriodSecondsMax limits Budget.PeriodSeconds.
const PeriodSecondsMax = 30 * 24 * 3600

// Trial is a batch that a worker announces before it calls the handler. If the worker's lease then ends,
// the node knows which batch the worker had.
type Trial struct {
	// Key, Stream and ID are those of the batch's first event. Key is as in Letter.
	Key    string `json:"key"`
	Stream string `json:"stream"`
	ID     string `json:"id"`
	Events int    `json:"events"` // in the batch
}

// Crash says that an earlier owner of a part has vanished without releasing the part. The fields are
// zero if that owner had announced no trial.
type Crash struct {
	// Key and Events are those of the trial.
	Key    string `json:"key,omitempty"`
	Events int    `json:"events,omitempty"`
	// Count is how many owners in a row have vanished with the event of Key alone.
	Count int `json:"count,omitempty"`
}

// Forget is the body of POST /v1/groups/{group}/forget.
type Forget struct {
	Keys []string `json:"keys"` // up to ForgetMax, as in Letter
}

// ForgetMax limits Forget.Keys.
const ForgetMax = 1000
