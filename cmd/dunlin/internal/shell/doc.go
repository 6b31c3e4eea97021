// Package shell is `dunlin cql`, a CQL shell like cqlsh: it sends statements to a node and prints
// the results.
//
// A script ends at its first error, a conversation on a terminal does not. A connection
// that has ended is made again for the next statement, but no statement is ever sent
// twice. Nothing that may hold a password enters the history.
//
// A conversation has one goroutine that reads keys. A read of a terminal cannot be
// called off, so it ends with the next key or with the process.
package shell
