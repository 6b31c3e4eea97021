// Package synopsis encodes what a search needs to know about a pack of events without opening it:
// the range of its times, a trigram filter of its data, and columns of its types and of the JSON
// fields that have few values. Version 2 adds the rows' seconds, lengths and streams, and the keys of
// their metadata. docs/reference/storage-layouts.md has the bytes.
//
// A synopsis is derived data. Every part but the header is optional, and a synopsis that is damaged
// or has an unknown version counts as missing. The reader then opens the pack.
//
// Both versions are frozen. Package format says what that covers, and how to add a version.
package synopsis
