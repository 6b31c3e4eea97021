// Package traffic condenses the coordinator's metrics into the few counters that the web console
// charts. Request paths do no work for it: it reads the collectors that Prometheus reads.
//
// Counters are cumulative, and nodes keep no history. Readers subtract one reading from the next.
//
// There are no goroutines.
package traffic
