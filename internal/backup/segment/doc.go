// Package segment decides which rows an incremental backup has to store again.
//
// A segment is the visible rows of a table between two keys, in scan order: about 2 MiB when it is
// first stored. Its bounds may lie inside a partition, so one stream can have many segments.
//
// A segment is divided into layers by write timestamp and by window, and each layer is stored as one chunk.
// The next backup reads the same span again and recomputes each layer's checksum. A layer whose
// checksum is unchanged keeps its chunk; all other rows go into new layers. So appended rows cost
// only themselves, wherever they fall, and an overwritten, deleted or expired row costs its layer.
// A dropped window costs little, because its layers have few other rows.
//
// A layer also has a Content: the sums of its rows by window, as replicas compute them. Windows in
// which the replicas still have those sums need no read. The layer is then kept if its rows in the
// other windows have their sums too. ADR 53 has the proof.
//
// Invariant: each row that was read is in exactly one layer of the result, and a kept layer has
// exactly the rows of its chunk. That rests on the checksums alone. Timestamps, clocks and the
// choice of bounds affect only how much is stored.
//
// The package is pure: no I/O, no clock, no goroutine.
package segment
