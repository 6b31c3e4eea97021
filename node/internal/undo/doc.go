// Package undo decides how long dropped and truncated tables are kept offline, brings them back,
// and deletes them. Package schema has the changes of the catalog that it proposes.
//
// A kept table is deleted only if a client forgets it, if two clocks and most voters say that its
// window has ended (Expire), or if it fills a member's disk (Relieve).
//
// The package has no goroutines. Expire and Relieve are jobs, and each belongs to one goroutine.
package undo
