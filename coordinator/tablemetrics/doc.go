// Package tablemetrics exports requests, rows, latency and disk use by table.
//
// The number of series is capped. The oldest tables, up to a limit, get their own labels, and the
// rest are summed under "(other)". The choice depends only on the schema and the limit, so all
// nodes make the same one, and a sum over nodes is complete.
//
// The series follow the node's current catalog view: those of a dropped table disappear, and those
// of a truncated table continue. Recording a request takes no lock and allocates nothing, except
// for the first one after a change of the view. The package starts no goroutine.
package tablemetrics
