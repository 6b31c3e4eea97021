// Package late brings to tails the events that reach a replica after it has answered for their
// ingest time: by a slow write, a hint or a repair. ADR 34 has the proof.
//
// Such a replica stores a note with the event, in one batch (Notes). A job then asks the other
// replicas whether they have the event without a note (Resolver). If those that do meet every read
// quorum, no tail has missed the event. Otherwise the job appends it again, with a new ingest time.
// Only then does it delete the note.
//
// Invariant: if a replica has an event without a note, it has never answered for the event's last
// ingest time without the event, or else tails are sure to get the event all the same.
//
// Goroutines: none. Committers call Notes.Stage, peers Resolver.Respond, and one job Resolver.Step.
package late
