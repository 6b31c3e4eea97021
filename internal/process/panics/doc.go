// Package panics makes a panic end one request, not the node. Clients fail over, so a request that
// ends one node would end them all.
//
// Each goroutine that works for a request runs that work in Guard.Do, and treats ErrRecovered like
// any other failure. The work releases permits and memory with defer, or through a bounds.Holder.
//
// Invariants:
//   - Every recovered panic is counted, and logged with its stack.
//   - A panic that has unwound code which changes shared state is never recovered: the process
//     ends, even under net/http. That is a locked Mutex, Pebble, the packages and types that shared.go
//     lists, and the stores outside Recoverable.
//   - A replica serves every read within Recoverable. So a panic in a query or a filter fails only
//     its request, through whichever code of the stores it passes.
//
// RecordCrashes and LastCrash keep the trace of a process that has ended, for the next one to report.
//
// The package has no long-lived goroutines.
package panics
