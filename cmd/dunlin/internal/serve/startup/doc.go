// Package startup tunes the process of "dunlin serve" on Linux. Both of its settings must be made before the Go
// runtime starts threads, so a C constructor makes them, in hook_linux.c. It recognizes the command by the
// arguments, and leaves all others alone: the programs that they start would inherit the timer slack.
//
// The timer slack lets Linux end timed waits a little late. While a Go program works, the runtime's monitor
// thread sleeps for 20 µs at a time. A node at a moderate rate works in many short spells, and those wake-ups
// then take up to a fifth of its CPU (ADR 104). A thread inherits its slack, and only a privileged process may
// change that of another thread.
//
// Pebble's block cache lives on the C heap, so each cache miss takes that heap's lock. Package storage limits
// glibc to one heap (an arena), because each further one retains freed memory outside the budget. A machine with
// many cores and much memory gets several. The budget cannot decide that: glibc fixes the limit when the first
// threads start, which is before a Go program can read its settings.
//
// A build without cgo has no C heap, and there the runtime can make a system call on all of its threads.
package startup
