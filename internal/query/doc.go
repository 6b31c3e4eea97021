// Package query searches and counts events on the node that has received the query (ADR 73).
//
//	logql.Parse ─▶ Engine ─▶ Coordinator.QueryRound ─▶ Replica.Query ─▶ storage.Search
//	               tasks,     leader, followers,        round.Collector
//	               limits     round.Reconcile
//
// A query is a set of tasks, each of some ranges, keys and times. A round finishes the beginning of
// a task or divides the task, and returns what is left as new tasks.
//
// The later pages of a long log query come from sorted batches in temporary files: see readahead.go.
// Package recheck decides whether a batch may still be served.
//
// Invariants:
//   - Each event lies in exactly one task, and only a complete round adds to the result. So no
//     event counts twice, whatever is retried or hedged.
//   - An error in any task fails the query.
//
// Goroutines: a query's lanes, which end before the query returns. A timer forgets each idle read.
package query
