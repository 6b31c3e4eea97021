package groupsync

// This file has the events of a dead-letter stream, which clients write and nodes count.

// The types of those events end in the group's name.
const (
	LetterType = "dunlin.dead_letter/"
	// DataType is that of an event with the data that has not fitted into its dead letter.
	DataType = "dunlin.dead_letter_data/"
	// RecordType is that of a Record.
	RecordType = "dunlin.dead_letter_replayed/"
)

// Record is the data of the event which says that a dead letter no longer waits. The event has the
// letter's time, so retention removes both together.
type Record struct {
	Letter string `json:"letter"` // its id
	// Dismissed says that the letter was not replayed. A dismissal has no type of its own, so that
	// replays and workers of older releases also skip it.
	Dismissed bool `json:"dismissed,omitempty"`
}
