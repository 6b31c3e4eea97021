// Package exec runs CQL statements. Packages plan and define have decided what a statement
// means; here is what that takes of the node: the coordinator, the catalog, rights and clocks.
//
// Invariants:
//   - Every request gets an Answer by its session's Deadline.
//   - Every error becomes one of the protocol in errors.go.
//   - A statement runs by the present catalog, whenever it was prepared. Before it is refused for
//     not fitting the schema, the other nodes are asked for a newer one.
//   - A request that is refused as invalid has written nothing.
//   - No page is empty unless it is the last.
//
// Goroutines end with the call that started them.
package exec
