// Package page reconciles a read: it merges several replicas' responses for one slice of a
// partition, tombstones included, into one page of live rows.
//
// Each replica is a source, which covers the slice up to where a limit cut its
// response off. Rows up to a point are merged only when enough sources cover it:
// beyond its cut a replica may hold deletions or newer cells. A replica whose
// response was used up by rows that others have deleted is asked on from its cut
// (Cassandra's short read protection), each time for more rows.
//
// Invariants:
//   - A page is exactly the first rows of the merge of what its sources hold, as
//     far as limits allow; a page that is done without more has all of them.
//   - A done page with more has a position to resume from. It may have no rows: what it
//     went through was deleted.
//   - Sources may respond late, twice, overlapping or not at all.
//
// The package is pure: who is asked, and when, is the caller's affair. It has no
// goroutines, and a Page belongs to one.
package page
