// Package plan is the CQL query planner. It checks SELECT, INSERT, UPDATE, DELETE and BATCH
// against a schema and compiles them to a Plan, with Cassandra's rules and error messages.
//
// A Plan is made once and never changes. With the values of one request, a Run, a Write gives
// the fragments to store, and a Select gives a Page, which says what to read and makes the
// result of it. Conditional writes are bound into a Transaction, which says what to read, and
// decides by those rows. Expressions become closures, so a request walks no tree and looks up no name.
//
// There are over a hundred reasons to refuse, deep in recursion. Inside the package a refusal
// is a panic of a private type; every exported function returns it as an error.
//
// The package is pure: no I/O, no clock, no goroutine.
package plan
