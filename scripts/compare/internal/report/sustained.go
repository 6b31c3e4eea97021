package report

import "time"

// SustainedRate returns the events a second of a load that has left work behind, such as a flush.
// Under an endless load that work would share the cores with the writes, so its CPU counts as time:
// 6 million events in 60 s, followed by 40 s of CPU on two cores, are 75,000 events a second.
func SustainedRate(events float64, writing, deferredCPU time.Duration, cores int) float64 {
	return events / (writing + deferredCPU/time.Duration(cores)).Seconds()
}
