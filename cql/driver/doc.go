// Package driver is a small client of the CQL port, for the shell and for tests.
// It is one connection, over any net.Conn, and so works in the simulator too. It
// does not route, repeat or reconnect: applications use Cassandra's drivers.
package driver
