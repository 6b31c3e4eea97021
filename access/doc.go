// Package access is the model of authentication and authorization: users, password hashes, and
// permissions (rights) on keyspaces, tables, streams and buckets.
//
// Users is what the catalog keeps, and a Change makes the next Users of it. A Policy is one
// version made ready to ask, for each request. Nothing of them changes once it is made.
//
// Everything here is pure: no I/O, no clock, no goroutine. Only salts and secrets are drawn at
// random. Package login puts it to work.
package access
