// Package pack encodes consecutive rows of a sealed run as one value, and the filter of a
// run's partitions. Any keys and values come back byte for byte.
//
// The package does no I/O, reads no clock and starts no goroutine.
package pack
