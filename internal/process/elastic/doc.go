// Package elastic makes long work give way to requests. Seals, merges, flushes, compactions,
// hashing, queries, scans and backups run in short slices. Between two slices, a Worker waits until
// a processor has nothing else to do.
//
// Go has no priorities. Its scheduler looks for requests that have arrived only when a processor
// runs out of goroutines, or else every 10 ms. So a seal and a flush that hold both processors of
// a small machine delay each step of a request by about that long. runtime.Gosched does not help:
// the caller stays runnable, and the processor never runs out. See awaitIdle for what does.
//
// No processor is set aside. While no requests arrive, Workers do not wait at all, and may take all
// cores. A busy node still gives each Worker a fifth of the time, and more as its backlog grows.
//
// The package starts no goroutine. It waits in real time, so code that runs in a simulator's virtual
// time uses a nil Worker.
package elastic
