// Package ingest is the bulk-ingest pipeline. It streams a request body of any length, such as
// NDJSON, into batches of events, and reads the next batches while one is written, with backpressure.
//
// Invariants:
//   - Memory is constant: one chunk of the body, one line that spans chunks, and a
//     bounded number of batches, of a request and of all requests. What a shipper's
//     request holds back goes to temporary files (shipment.go).
//   - A request's batches are written one after the other, so tails keep their order.
//   - Lines are answered in their order, each when its level is reached or missed. A
//     bad line fails alone.
//   - Success is reported only for a body that was read to its end, and only if each
//     of its records is stored, in its stream or in RefusedStream.
//   - What cannot be stored is not read: while this node or replicas have no room,
//     the body waits.
//   - A client that asked for answers and does not read them is cut off; until then
//     its body waits too.
//
// Goroutines: a request runs on its caller's. With more than one batch, it has one that
// writes the answers, and one for each batch on its way. While a read of the body blocks,
// a timer or a stop may act for the request (receive.go). Serve returns after all of them.
package ingest
