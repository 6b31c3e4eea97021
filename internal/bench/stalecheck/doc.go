// Package stalecheck tests a staleness report from outside, as a client does.
//
// A probe writes a fresh key at W through one node, waits, and reads it at R through another. It
// reads once: a second read would see the first one's repair. Both requests are timed on the
// client's clock, and the wait is counted from the write's response to the read's request, so it
// is never longer than the one that the cluster saw.
//
// Probes are sent over CQL, which reaches tables of any keyspace, on connections that retry nothing.
//
// Run owns the goroutines of its probes, and waits for them.
package stalecheck
