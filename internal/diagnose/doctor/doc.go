// Package doctor diagnoses a cluster: it says what is wrong and how to fix it, and whether nodes
// can be stopped safely.
//
// The node that is asked collects a Report from every member into a Snapshot. Diagnose and
// SafeToStop are pure functions of that snapshot: they use no clock, I/O or goroutine. The text
// files in testdata show every finding.
//
// The two err in opposite directions. Diagnose calls a member down only if no other member reaches
// it, so that it raises no false alarm. SafeToStop counts on a member only if all others reach it.
package doctor
