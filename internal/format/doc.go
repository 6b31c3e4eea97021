// Package format has no code. The packages below it define bytes that outlive a release, and that
// storage shares with queries. They import nothing else of Dunlin, and storage imports nothing of
// internal/query, so no edit to the query language can change what a node stores.
//
//	synopsis   the encoding of synopses
//	words      the characters of words, and the spellings that cost a pack its filter
//	columns    the forms of an event's data
//	jsonwalk   the names and values of JSON fields, and the parts of a pushed line
//	backfill   the messages with which members give synopses to old packs
//	varint     the reader of numbers and byte strings, for these formats and others
//
// Package shape is shared in the same way, but no shape is stored.
//
// # What is frozen
//
// A search skips a pack because of a synopsis that an earlier release may have written. So the
// meaning of a stored synopsis never changes, in its writer or in its reader:
//
//   - the header, the layout of columns, and the checksum
//   - the alphabet of trigrams, its folding of case, and the hashes of the filter
//   - words.IsCharacter, words.HasOtherSpelling and columns.FormOf
//   - the flattened name and the value of a field, and the limits that Reader.Field promises
//   - from version 2 on, the layout of the details, jsonwalk.SplitLine, the length of a line, and the
//     place of a line's nanoseconds in its id
//   - which cells are an event's type and data, and the hash of a pack, in storage/internal/runs
//
// For example, if jsonwalk.AppendName kept a hyphen, a stored synopsis would still have the column
// user_id. A query for user-id would then miss the rows of old packs, and report no error.
//
// None of this may depend on Go's Unicode tables, which grow with each release of Unicode. The
// code knows only ASCII and two listed characters. A test fails if a new Go folds a further
// character to an ASCII letter, since (?i) would then match text that the filters exclude.
//
// The sizes of the bitmaps and the choice of columns and details are the writer's own. A synopsis
// states them, so other choices change the bytes but not their meaning.
//
// # How to change it
//
// The files in synopsis/testdata/version1 are what release 0.5 writes, and those in version2 what
// release 0.6 writes. No flag writes them again.
//
// To change a choice of the writer, add a directory with the new bytes for the tests of writing, here
// and in storage/internal/runs. The tests of reading must still pass on the old files.
//
// To change a meaning, raise the version in package synopsis, and add a directory for that version.
// A reader takes an unknown version for a missing synopsis, so a rollback is correct but slow: write
// the new version only from a new feature level on (internal/model/schema/features.go). The new reader either reads
// an older version with its old meaning, or takes it for missing.
package format
