// Package function has CQL's native functions, casts and operators. It is pure: time and
// randomness come from an Env. Which function a call means is for the caller to decide.
//
// Numbers behave as in Cassandra, that is as in Java: integers wrap around, and floats that
// are too large for an integer become the largest one.
package function
