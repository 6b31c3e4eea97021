// Package queryprint formats the results of "dunlin query": tables of events, tables and charts of
// series, points as NDJSON, and the place of a syntax error.
//
// Anyone who may append chooses the text of events and labels, so every table passes it through
// text.Plain. Nothing here looks at a terminal: callers pass its width. There are no goroutines.
package queryprint
