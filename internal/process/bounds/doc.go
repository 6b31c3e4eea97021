// Package bounds has the frontends' limiters, which share connections, request permits and memory
// fairly among tenants (parties). A Bound is a limiter, and a Holder a lease on it. A Lobby
// limits internode connections that have not authenticated yet. Turns limits the CPU spent on
// unauthenticated clients.
//
// Invariants:
//   - What is held of a Bound is never more than its size, unless a single holder
//     needs more and has it alone.
//   - Who asks for more than is there waits a moment. Meanwhile the holders that have
//     waited longest for their own clients are ended, and their places are free.
//     Nobody is ended for whom the node is at work, unless it is endless, and nobody without need.
//   - While others wait, no party gets more than half; alone it may have all. It does not
//     keep more than others by sending a byte now and then. A party is a user, or the address
//     of those who have not logged in.
//   - Shards (shards.go) only spare the mutex: they grant nothing that these rules would not.
//
// There are no goroutines: who waits does the work, and nothing is stopped while a
// mutex is held.
package bounds
