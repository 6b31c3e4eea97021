// Package traffic condenses the coordinator's metrics into the few counters that the web console
// charts. Request paths do no work for it: it reads the collectors that Prometheus reads.
//
// Counters are cumulative: readers subtract one reading from the next. A node keeps the readings of
// ten minutes, so that the charts do not start empty.
//
// There are no goroutines.
package traffic
