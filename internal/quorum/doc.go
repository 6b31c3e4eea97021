// Package quorum implements consistency levels. A Level resolves to Sets of replicas, each with
// the number that must respond, and all counting of replicas uses these. Tracker counts
// responses, and gives the exact error when a level is not reached. Equals does the same for read
// repair. Holders chooses the batchlog replicas of a logged batch.
//
// Invariants: an outcome never changes once it is Reached; an error says what was needed
// and what was had, and in which datacenter, if the level counts by datacenter.
// Everything is pure. testdata/sets shows the sets of all levels while a range moves.
package quorum
