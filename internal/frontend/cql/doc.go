// Package cql is the frontend for Cassandra's drivers: a native-protocol server that handles
// connections, authentication, limits and pushed events. Its sub-packages parse, plan and execute
// statements.
//
// A connection has one reader and one writer. Each statement runs in a goroutine
// of its own, but the prepared writes that one read has brought run together. The
// writer sends all answers that wait in one piece.
//
// Invariants:
//   - Every request is answered, or its connection is closed.
//   - Until it has logged in, a connection has little time and small frames.
//   - A request takes its memory, then a place to run in, then the memory of its
//     answer: always in this order, so that none waits for another in a circle.
//   - A write that waits for its user's rate limit holds none of those.
//   - A connection whose login holds no more runs nothing, and hears no events.
package cql
