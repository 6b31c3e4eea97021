// Package logfile reads Pebble's write-ahead logs without taking a user's bytes for a record (ADR 77).
//
// A log holds users' values, and a recycled log goes on, after its last record, with the values of an
// earlier use. A value can imitate any chunk, checksum included, unless the chunk has something that the
// user cannot know. That is the log's number, which Renumber makes random. Pebble's own reader also accepts
// chunks without a number, so Pebble replays only the records that this package has read: see Replay.
//
// A Keeper keeps flushed logs for the unsealed rows in them (ADR 88), and Scan finds those rows.
//
// Invariants:
//   - A log that is held keeps its name and its bytes.
//   - A chunk counts only if it has the log's number, and a synced offset that the writer can have stored there.
//   - A record counts only if its chunks are in order, and it is a well-formed batch.
//   - Payload is searched for a header only where a header is missing, only up to the end of that block, and
//     only in a log with a secret number. So a value gets at most 3,000 guesses of 32 bits for each such block.
//   - In a log whose number can be guessed, only the first chunk of a block proves a sync. No use of the file
//     has ever had payload there.
//
// The package starts no goroutine, and writes nothing of its own to a log.
package logfile
