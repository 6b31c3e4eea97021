// Package client is the Go client for Dunlin's HTTP API.
//
// A Client knows several nodes and goes round them. A request that a node cannot
// serve now (no connection, half an answer, 429, 503, 504) is tried on the next
// one, with growing pauses and as Retry-After asks. That is safe because every
// write can be repeated: the client makes the ids of events, and a write keeps the
// timestamp of its first attempt (but for Load, whose lines are stamped as they come).
// If a replica holds a newer timestamp, the write is sent once more, above that timestamp,
// unless an earlier attempt may have been applied: see ErrSuperseded.
// Conditional writes have rules of their own: see PutIf and AppendIf.
//
// Timestamps follow the cluster's clock, which the client asks a node for, and never
// the machine's. It carries the last one that it was answered with (Dunlin-Clock) from
// answer to request, so that what it writes later is later.
//
// The files api_*.go have the JSON types and the constants that nodes use too.
//
// A Client is safe for concurrent use, and concurrent calls, such as of Append or Put, may share requests
// (see Batching). Each shared request has a goroutine, which ends with the response, or when the last
// of its callers has given up. Load waits for its goroutines; the one that calls its source ends
// as soon as the source returns.
package client
