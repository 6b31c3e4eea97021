// Package restore is the client of a restore: it reads a backup, and has a cluster's nodes store
// it. Package target is the nodes' part, and explains the states of a table.
//
// All tables are filled offline, read back and compared with the backup, and only then named, all
// in one step. So clients never see a part of a restore, and one that meets a damaged file can be
// taken back.
//
// The client keeps no state. Batches are cut at the same records in every run, and a node writes
// the last record of a batch last. A restore that resumes reads the whole backup, because it needs
// its checksum, but sends only the batches whose last record is missing.
//
// A table of events is restored without the rows that the cluster's listed erasures of streams cover:
// erased.go finds those, and erasures.go keeps up with the list.
//
// The goroutines of a call end before it returns.
package restore
