// Package tree iterates over the rows of Merkle leaves in canonical form, one limited piece at a
// time. Anti-entropy uses it to hash, compare and stream rows, and to collect tombstones.
//
// All that one piece sees is of one moment, heads included. The package starts no goroutine; a
// Walker belongs to one at a time.
package tree
