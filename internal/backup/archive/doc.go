// Package archive searches the events of a location's backups, without a cluster (ADR 92).
//
//	coverage.Parts ─▶ plan ─▶ chunks, on all cores ─▶ logql.Runner ─▶ sorter ─▶ matches
//	                  by the index's bounds                       └─▶ logql.Cells ─▶ series
//
// Invariants:
//   - The parts of a search share no time, and a backup has each event once. So only a part with several
//     suppliers has repeats, and all its matches pass the sorter, which drops them.
//   - A gap or a damaged file ends the search with an error that names its times, or with AllowGaps in a report.
//   - Memory depends on the number of cores, and not on the size of the archive or of the result.
//   - A search only lists and reads the location. Erasure gives backup.Erasure the matches of a query.
//
// Goroutines: one for each chunk in flight. They end before the search returns.
package archive
