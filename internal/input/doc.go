// Package input has no code. The packages below it read what people type and programs save.
// They accept every spelling that has one meaning, and refuse a spelling that has two.
//
// A file or the body of a request takes this path:
//
//	bytes -> textfile -> UTF-8 lines -> loosejson -> records -> timeparse -> events
//	                     (or CSV, or plain text)                (their times)
//
// Package textfile decompresses and decodes. Package loosejson cuts JSON into records and
// repairs their values. cmd/dunlin/internal/eventfile drives this path
// for files, and internal/frontend/httpapi/ingest for requests.
//
// Flags, settings and query parameters go to package timeparse if they are times, and to package
// units if they are sizes, durations or percentages. Package literal checks the names of files,
// zones and hosts, and package cqlname reads the names of tables.
package input
