// Package rows maps events and key-value pairs to table rows and back, for the frontends. It
// defines how an event is stored in dunlin.events: a stream's partition, the columns that an
// append writes, and the tombstone that a delete writes.
//
// Every write is stamped by the coordinator's clock, whatever the time of the
// event, so that events which are deleted and written again show again.
//
// The package starts no goroutine. A Maker belongs to one.
package rows
