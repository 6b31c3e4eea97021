// Package order puts a session's work in the order of partitions. On disk a partition lies in
// several leaves: its head in one, its rows in another, or in one for each window. Who always goes
// on with the part that is farthest behind has seen all of the partitions before it.
//
// It does no I/O.
package order
