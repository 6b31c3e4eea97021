// Package coverage decides which backups of a location supply the events of which times, and where
// the gaps are (ADR 92). Prune, list, query and export all follow it.
//
// A backup supplies the times that it holds, unless a newer backup replaces it for them. With three
// days in the cluster, and a TRUNCATE on day 6:
//
//	day                1  2  3  4  5  6  7
//	backup of day 4    S  -  -  -
//	backup of day 5       S  S  S  S  S  S      S: supplies
//	backup of day 7             S  S  S  S      -: holds, but is replaced
//
// Days 4 to 7 have two suppliers. Both are kept and read, and an event that both have counts once.
//
// Invariants:
//   - Only a later backup replaces an earlier one, so two prunes never each delete what the other keeps.
//   - No clock decides that a backup has another's past events. Sequence numbers, catalog versions and
//     cutoffs do.
//   - The rule has times, and no window numbers, so backups may differ in the width of their windows.
//
// Times are Unix nanoseconds. The package is pure: no I/O, no clock, no goroutine.
package coverage
