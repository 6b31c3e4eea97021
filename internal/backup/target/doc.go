// Package target is a node's part of a restore. Package restore drives it, through the
// admin port.
//
// A table goes through four states, all of which the catalog records, so that any node can take
// the next step and every step can be repeated:
//
//	absent    Begin creates it offline, labelled with its backup
//	filling   Write stores batches of records; Probe and Checksum read them back
//	named     Finish gives all tables of the restore their names, in one catalog version
//	restored  Finish has also merged late rows, and added types and users
//
// A table that has the name is displaced only if it is empty, unless the request says Replace.
// The comment on situation.decide has the whole decision.
//
// Writes take no lock, so a row may reach the displaced table between the check and the naming.
// Finish therefore reads that table once more, and copies the rows that it finds: such a write
// takes effect as if it had come a moment later.
//
// The package keeps no state and starts no goroutine.
package target
