// Package problem encodes HTTP errors as RFC 9457 problem details, each with a type and with
// fields that clients can act on. It also encodes receipts, which list each replica's outcome.
//
// Of and OfWrite are the one mapping from typed errors, the coordinator's, the
// event scanner's and the request errors of this package, to problems. An error
// that they do not know is the node's own fault, and its text is not shown.
//
// The package is pure.
package problem
