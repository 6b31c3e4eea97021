// Package columns is the contract between a scan that reads sealed events by columns, and the query
// that counts them. It is a package of its own, so that neither side imports the other.
//
// FormOf and its results are part of the stored format of synopses: see package format. The
// interfaces may change freely.
package columns

// Batch is some events of one pack. Each of them is whole and visible: no other source has a
// fragment of its row, no tombstone covers it, and it has not expired. Each lies in the streams and
// times of the scan. A row that lacks such a proof takes the merged read instead.
//
// A column is decoded when it is first asked for, so a query pays only for the columns that it uses.
// Each column is indexed by the numbers in Rows, and is valid until the visitor returns. An error
// means that the pack is damaged, and the visitor returns that error.
type Batch interface {
	// Rows returns the numbers of the events in their pack, in ascending order. There is at least one.
	Rows() []uint16
	// Bounds returns two times in Unix nanoseconds, between which all events lie, both inclusive.
	// The call decodes nothing.
	Bounds() (least, greatest int64)
	// Times returns the events' times in Unix nanoseconds.
	Times() ([]int64, error)
	// IDs returns the events' ids.
	IDs() ([][16]byte, error)
	// Streams returns the events' streams.
	Streams() (Dictionary, error)
	// Types returns the events' types. A missing type is empty.
	Types() (Dictionary, error)
	// Data returns the events' data, which decompresses the pack's text. Missing data is empty.
	Data() ([][]byte, error)
	// Field returns a JSON field of the events, if the pack has a column for that label. Package
	// synopsis says what such a column guarantees.
	Field(label string) (_ Dictionary, ok bool)
	// Seconds returns Times rounded up to whole seconds, if they are known without reading the pack.
	// With ofLines, it rounds the exact times of pushed lines, whose ids hold two further digits.
	Seconds(ofLines bool) (_ []int64, ok bool)
	// Lengths returns the bytes of the events' lines, if they are known without Data. A line is the first
	// result of jsonwalk.SplitLine, and a string counts by its decoded content.
	Lengths() (_ []int64, ok bool)
	// MetadataKeys returns all keys that the events' metadata has, and perhaps more, if they are known
	// without Data. Package synopsis says what they guarantee.
	MetadataKeys() (_ [][]byte, ok bool)
	// Filtered reports whether the shape of each event has passed Plan.Filter.
	Filtered() bool
}

// Dictionary is a column of strings, in which row r has Values[Codes[r]].
type Dictionary struct {
	Values [][]byte
	Codes  []uint16
}

// Visitor is a storage.SearchVisitor that also takes events by columns. The events of a search then
// arrive in no particular order, each either in a batch or as a row.
type Visitor interface {
	// Plan is called once, before the first event.
	Plan() Plan
	// Batch takes events, and returns the work that they have cost the visitor, in small rows.
	Batch(Batch) (work int, err error)
}

// Plan says which events a visitor can take in batches.
type Plan struct {
	// OnlyRows says that the visitor takes no batches, and needs its rows in the order of their keys.
	// The scan then uses columns only to find the rows that may match.
	OnlyRows bool
	// AllStreams says that the visitor wants every stream, so the scan need not decode their names.
	AllStreams bool
	// Now is the Unix second that decides whether a cell has expired.
	Now int64
	// RecentFrom is the record.Latest from which an event must arrive as a row.
	RecentFrom int64
	// Filter, if not nil, allows the scan to leave out each event that fails it.
	Filter ShapeFilter
}

// ShapeFilter is a test of an event's data that has the same result for the shape of that data. Package
// shape says what a shape is.
type ShapeFilter interface {
	Passes(shape []byte) bool
}
