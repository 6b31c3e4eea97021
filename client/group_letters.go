package client

import "time"

// GroupDeadLetters says where a consumer group's dead letters are, and how many wait.
type GroupDeadLetters struct {
	// Streams are the dead-letter streams that the group's workers, or SetGroup, have named.
	Streams []string `json:"streams"`
	// Count is nil if the number of waiting letters is unknown.
	Count *DeadLetterCount `json:"count,omitempty"`
	// Unnamed says that a worker has written letters to a stream that is not among Streams.
	Unnamed bool `json:"unnamed,omitempty"`
	// Advice says, in sentences, why Count is nil or incomplete, and what to do.
	Advice string `json:"advice,omitempty"`
	// Newest has up to 100 waiting letters, newest first. Only Client.Group has it, and only with the
	// letters of streams that the user may read.
	Newest []DeadLetter `json:"newest,omitempty"`
}

// DeadLetterCount counts the letters that a group's dead-letter streams have. A letter that was
// deleted, or has expired, is in none of the numbers.
type DeadLetterCount struct {
	// Written is the sum of Waiting, Replayed and Dismissed.
	Written int64 `json:"written"`
	Waiting int64 `json:"waiting"`
	// Replayed includes the letters whose events have failed again, and so have a new letter.
	Replayed  int64 `json:"replayed"`
	Dismissed int64 `json:"dismissed"`
	// Accuracy is WaitingCounted or WaitingAtLeast.
	Accuracy string `json:"accuracy"`
	// Oldest is the time of the oldest waiting letter; zero if none waits.
	Oldest           time.Time `json:"oldest,omitzero"`
	OldestAgeSeconds float64   `json:"oldest_age_seconds"`
	// RetentionSeconds is the shortest retention period of the streams with waiting letters; 0: unlimited.
	RetentionSeconds int64     `json:"retention_seconds,omitempty"`
	CountedAt        time.Time `json:"counted_at"`
}
