// Package group is the state machine of a consumer group: a cursor and an owner for each of a fixed
// number of parts, and a lease for each worker.
//
//	client.Consume ── groupsync ──▶ httpapi ──▶ groupstore ──▶ one row, by conditional writes
//	      └── a plain tail for each part            └── State.Sync, State.Seek, State.Set
//
// Invariants:
//   - A cursor is moved only by a seek, or by the part's owner with the part's token.
//   - A part changes its owner only after the owner has released it, or has let its lease end.
//     That is the lease of which the owner was last told, also if the group's has changed since.
//   - The tokens of a part rise.
//
// budget.go limits the dead letters of a part, and letterstreams.go records where they are. crash.go finds
// an event that kills its worker, and pause.go stops all deliveries.
//
// Clocks decide only when a lease or a period ends. A wrong clock can therefore repeat events, and skips none.
//
// The package is pure.
package group
