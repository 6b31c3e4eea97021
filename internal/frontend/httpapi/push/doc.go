// Package push converts what Loki's shippers send into events, which package ingest stores. It reads
// Loki's push requests, in JSON and protobuf, and maps OpenTelemetry's log records as Loki does.
// Package labelset defines the names and the data of these events.
//
// Invariants:
//   - A request is checked to its end before its first record is handed out, so a request that
//     cannot be decoded stores nothing.
//   - Every entry becomes one record: an event, or a refusal that shows what was sent.
//   - An event's stream and id depend only on its tenant, labels, time, line and metadata, and on
//     how many entries of its stream and time precede it in the request. The stream and the id must
//     never change, or a request that is repeated across an upgrade is stored twice.
//
// The package starts no goroutine.
package push
