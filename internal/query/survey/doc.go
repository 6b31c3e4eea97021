// Package survey runs cluster-wide queries about partitions: whether deleted data is erased from
// all members' files, which partitions are largest or used most, how much a retention
// period would delete, and which sealed events lack synopses.
//
// A deletion hides data at once. The bytes go in steps: each replica drops the rows that it hides,
// then, when no member can bring them back, the deletion itself (antientropy/internal/purge); and files keep
// what was dropped until they are rewritten. So a node says that a partition is gone when its
// horizon has passed the deletion, nothing of it is stored any more, and its files were wiped after
// that. All members are asked, not only replicas: one that had the range before may have files
// of then. One that does not answer has not said so.
//
// The only member of a cluster does not wait for its horizon: see Alone.
//
// For a prefix, each member finds the partitions itself, checks each, and then wipes the whole table.
// For a query, each member searches its own events, drops their old versions, and wipes likewise.
//
// Dead letters and refused records are found, checked and wiped like the matches of a query.
//
// Who asks has to ask again until all are done: nodes wipe files only while somebody wants to know.
// The package erasures does that for every recorded erasure.
//
// Surveyor has no goroutine of its own: Step is a job, and questions wait for the calls that they make.
package survey
