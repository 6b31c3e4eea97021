// Package rowchunk is the format of rows in a backup. docs/backup-format.md specifies it.
//
// A Record is one visible row, with its timestamps and expiries. It has no tombstones, and its
// keys and values are in the binary form of the CQL protocol, so it does not depend on how a
// node stores rows. A chunk is a sequence of records of one table in one zstd frame. Nodes make
// chunks, backups store them unchanged, and nodes read them again in a restore.
//
// Encoder and Decoder turn records into chunks and back. Converter turns rows into records and
// back. The package is pure: no I/O, no clock, no goroutine. No type is safe for concurrent use.
package rowchunk
