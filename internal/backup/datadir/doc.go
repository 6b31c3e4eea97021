// Package datadir reads the data directories of stopped nodes as one cluster, for a backup. It
// changes no directory and contacts nobody. It reads every released format (ADR 55).
//
// The newest catalog among the directories gives the schema, the users and the ring. A range of a
// table is read from the directories that are complete replicas of it, both by that catalog and by
// their own. Their rows are merged with the hints that counted toward a write and with the
// batchlog, and reduced to what a client would see.
//
// Invariants:
//   - Every range is read from enough replicas for the consistency level, or the read fails.
//   - Rows are never taken from a replica whose tombstones cannot be read: damage takes a
//     directory out of a range, and the remaining replicas must still meet the level. A rescue
//     gives that up, reads all that is readable, and says so in its first warning.
//   - Nothing is merged that is older than another directory's GC horizon, unless the caller accepts
//     that deleted rows may come back.
//   - Memory does not depend on the amount of data. A scan holds one cursor for each directory, and
//     one key for each time window of each directory.
//
// The package starts no goroutine.
package datadir
