// Package function implements CQL's native functions, casts and operators. It is pure: time and
// randomness come from an Env. The caller resolves overloads.
//
// Numbers behave as in Cassandra, that is as in Java: integers wrap around, and floats that
// are too large for an integer become the largest one.
package function
