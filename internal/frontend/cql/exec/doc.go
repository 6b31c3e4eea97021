// Package exec is the CQL executor. It runs what packages plan and define have analyzed: it
// checks permissions, assigns timestamps, and calls the coordinator and the catalog.
//
// Invariants:
//   - Every request gets an Answer by its session's Deadline.
//   - Every error becomes one of the protocol in errors.go.
//   - A statement runs by the present catalog, whenever it was prepared. Before it is refused for
//     not fitting the schema, the other nodes are asked for a newer one.
//   - A request that is refused as invalid has written nothing.
//   - A conditional write is decided inside the coordinator's attempt, perhaps several times, and
//     waits for nothing there.
//   - No page is empty unless it is the last.
//
// Goroutines end with the call that started them.
package exec
