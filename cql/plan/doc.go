// Package plan analyses SELECT, INSERT, UPDATE, DELETE and BATCH: from a statement and a
// schema to a Plan, by Cassandra's rules and with its words for what is refused.
//
// A Plan is made once and never changes. With the values of one request, a Run, a Write gives
// the fragments to store, and a Select gives a Page, which says what to read and makes the
// result of it. Expressions become closures, so a request walks no tree and looks up no name.
//
// There are over a hundred reasons to refuse, deep in recursion. Inside the package a refusal
// is a panic of a private type; every exported function returns it as an error.
//
// The package is pure: no I/O, no clock, no goroutine.
package plan
