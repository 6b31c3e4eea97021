// Package eventgen generates the data of benchmarks: log events and sensor readings.
//
// Event n is a pure function of the seed and n. Writers therefore share no state, and a
// reader can check what it got by generating it again. The ledgers of "dunlin bench soak" rely on
// that across releases, so the log events must not change.
//
// The data is meant to be as hard to compress as real logs, and no easier. A line of NDJSON
// has about 250 bytes, which "zstd -3" shrinks 8 to 14 times; a test keeps it so. Request ids,
// durations and sizes are random, and the rest comes from small, skewed sets.
package eventgen
