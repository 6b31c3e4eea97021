// Package undo decides how long dropped and truncated tables are kept offline, brings them back,
// and deletes them. Package schema has the changes of the catalog that it proposes.
//
// A kept table is deleted only if a client forgets it, if two clocks and most voters say that its
// window has ended (Expire), or if that cures a lasting shortage of a member's disk (Relieve). Once a merge of the table has
// begun, and until a merge has finished, only a client can delete it.
//
// A merge copies a truncated table's rows into the table that has its name, in steps that a client
// asks for one by one. Nodes keep nothing between steps but a lease and a hold in the catalog (ADR 52).
//
// Expire and Relieve are jobs, and each belongs to one goroutine. A step of a merge waits for the
// goroutines that it starts.
package undo
