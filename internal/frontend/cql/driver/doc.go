// Package driver is a minimal CQL client for the shell and for tests. It uses one connection over
// any net.Conn, so it also works in the simulator. It does not route, retry or reconnect:
// applications use Cassandra's drivers.
package driver
