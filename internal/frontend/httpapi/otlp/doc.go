// Package otlp converts OpenTelemetry log records (OTLP over HTTP, in protobuf or JSON) into
// Dunlin events, which package ingest stores.
//
// The stream is the resource's service.name, the type the event's name or the severity, and
// data has the rest, with attributes as plain JSON.
//
// Invariants:
//   - A request is checked to its end before its first record is handed out, so one that cannot
//     be decoded stores nothing.
//   - What has content and is no record is handed out as a refusal, with its text.
//   - The text of a record's event is part of its id. It must not change for ordinary records, or
//     a request that is repeated across an upgrade is stored twice.
//
// Messages are walked, and no structs are made of them: those of a hostile message would take
// a hundred times its size.
//
// The package starts no goroutine.
package otlp
