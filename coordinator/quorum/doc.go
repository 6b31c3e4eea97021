// Package quorum decides whose answers are enough. A Level is worked out to Sets of
// replicas, each with the number that must answer; whoever counts replicas takes these.
// Tracker follows them while answers come, and has the exact error when they are not
// reached; Equals does so for a read repair. Holders says who may hold a logged batch.
//
// Invariants: an outcome never changes once it is Reached; an error says what was needed
// and what was had, and in which datacenter, if the level counts by datacenter.
// Everything is pure. testdata/sets shows the sets of all levels while a range moves.
package quorum
