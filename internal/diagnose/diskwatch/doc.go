// Package diskwatch lets a node describe its disk without needing that disk.
//
// A Watch knows which operations on a file system are pending, and how much of the recent past was
// spent in slow ones. It learns that from the node's own operations, and makes no probe: a probe
// would miss a disk on which only reads hang, or only the syncs of one file.
//
// A Figure is a measurement that may need the disk, or a mutex that a disk operation holds. Pebble's
// Metrics, for example, waits for any sync of the manifest. While the disk holds up a measurement,
// callers get the last result.
//
// Invariants:
//
//   - An operation that is not slow takes no lock here. A read, write or sync allocates nothing.
//   - A Figure runs one measurement at a time, however long the disk hangs and however many callers ask.
//     The package has no other goroutines than those of measurements.
package diskwatch
