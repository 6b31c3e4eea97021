// Package wire is the codec for Cassandra's native protocol, versions 3 to 5: the message types
// and their encoding.
//
// A frame is one message: a header of nine bytes and a body. (The specification
// of version 5 calls it an envelope.) After the handshake of version 5, frames
// travel in segments, which have checksums.
//
// Requests are decoded in place: their slices point into the body. No length
// or count that a client sends is believed before it is held against the bytes
// that are there.
package wire
