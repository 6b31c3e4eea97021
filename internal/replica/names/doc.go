// Package names is a replica's local index (directory) of partition names, in name order. Streams
// are listed from it, and reads skip by it the windows in which a partition has no rows.
//
// An entry says that a partition may have rows in a window. Entries lie below all tables, in
// the store of the rows, and are written in the batches of the rows that they tell of: so
// whatever brings rows brings entries, and no crash leaves rows without one. They are written
// blind. A Writer remembers which it has written, as far as its memory reaches, so that
// few rows cost one.
//
// Each replica keeps entries for itself. They are no rows, and are not compared.
package names
