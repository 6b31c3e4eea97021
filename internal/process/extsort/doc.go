// Package extsort sorts more records than fit into memory.
//
// A Sorter writes sorted runs to one temporary file, and merges them while it is read. An index of the
// runs' blocks stays in memory, so a read can begin after any key, and any number of times.
//
// A Pile is such a file for bytes that are in order already.
//
// A Space makes the files and limits their total size. They have no names, so they end with the process
// however that ends. A revocable file, such as that of a cache, gives way to all others.
//
// The package has no goroutines.
package extsort
