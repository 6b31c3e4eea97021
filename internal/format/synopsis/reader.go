package synopsis

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/internal/format/varint"
)

// Reader reads synopses, one after the other, for one goroutine. The zero value is ready.
// Results alias the encoded synopsis and the reader's buffers, and are valid until the next Open.
type Reader struct {
	header header
	filter filter
	// These parts are not yet parsed.
	details, columns []byte

	// The dictionaries of the open synopsis are parts of these buffers.
	values [][]byte
	codes  []uint16

	seconds, lengths []int64
}

// Open starts to read a synopsis. If it returns false, the synopsis is damaged or has an unknown
// version. The caller then treats it as missing, and the reader knows nothing about any pack.
func (r *Reader) Open(encoded []byte) bool {
	r.values, r.codes = r.values[:0], r.codes[:0]
	parts, ok := r.header.decode(encoded)
	in := varint.NewReader(parts)
	if r.header.flags&hasFilter != 0 {
		r.filter = readFilter(&in, r.header.PackHash)
	}
	r.details = nil
	if r.header.version >= Version2 {
		r.details = in.Bytes()
	}
	r.columns = in.Rest()
	if !ok || in.Failed() {
		r.header, r.details = header{}, nil
		return false
	}
	return true
}

// Version returns the version of the open synopsis.
func (r *Reader) Version() Version { return r.header.version }

// Ordinal returns Binding.Ordinal.
func (r *Reader) Ordinal() uint64 { return r.header.Ordinal }

// PackHash returns Binding.PackHash.
func (r *Reader) PackHash() uint64 { return r.header.PackHash }

// Rows returns the number of the pack's rows.
func (r *Reader) Rows() int { return r.header.rows }

// Times returns the least and the greatest Row.Time.
func (r *Reader) Times() (least, greatest uint64) { return r.header.least, r.header.greatest }

// Latest returns the greatest Row.Latest.
func (r *Reader) Latest() int64 { return r.header.latest }

// Plain reports whether every row is plain.
func (r *Reader) Plain() bool { return r.header.flags&isPlain != 0 }

// Expires returns the earliest expiry of a row, or Never.
func (r *Reader) Expires() int64 { return r.header.expires }

// Lacks reports whether the trigram filter proves that no row's data satisfies a query.
func (r *Reader) Lacks(q *Query) bool {
	return q != nil && r.header.flags&hasFilter != 0 && r.filter.excludes(q)
}

// Types returns the rows' types, if the pack has few enough for a column.
func (r *Reader) Types() (_ columns.Dictionary, ok bool) {
	in := r.seek(hasTypes)
	return r.decodeColumn(in.Bytes())
}

// seek returns the input at the part that a flag announces. Without that part, the input has failed.
func (r *Reader) seek(part byte) varint.Reader {
	in := varint.NewReader(r.columns)
	if r.header.flags&part == 0 {
		in.Fail()
		return in
	}
	for earlier := byte(hasForms); earlier < part; earlier <<= 1 {
		if r.header.flags&earlier != 0 {
			in.Bytes()
		}
	}
	return in
}

// Field returns the value that the stage json without parameters gives a label, for each row.
// An empty value says that the row lacks the label. A dictionary may have a value that no row has.
//
// With ok, these statements hold for every row:
//
//   - The data starts with {, so it is a JSON object. It has at most 32 KiB, and no flattened name
//     has more than 128 bytes, so all its labels together have less than 1.5 MiB.
//   - A flattened name joins the keys of nested objects with _, has _ for each character other than
//     an ASCII letter or digit, and has _ before a leading digit. Arrays have no names.
//   - The value is that of the first string, number or boolean with the label as its flattened
//     name, empty strings aside. It is a string's content, or else the JSON text as it is stored.
//
// A parser renames a field if the event itself has such a label. So there is never a column for
// stream, type, detected_level, a name that starts with __, or a name that ends with _extracted.
//
// The label columns.Form is an exception to all this. Its column has the form of any data.
func (r *Reader) Field(label string) (_ columns.Dictionary, ok bool) {
	if label == columns.Form {
		in := r.seek(hasForms)
		return r.decodeColumn(in.Bytes())
	}
	if isReserved(label) {
		return columns.Dictionary{}, false
	}
	in := r.seek(hasFields)
	for in.Len() > 0 {
		name, column := in.Bytes(), in.Bytes()
		if string(name) == label {
			return r.decodeColumn(column)
		}
	}
	if !in.Failed() && r.header.flags&hasFilter != 0 && r.filter.lacksKeyOf(label) {
		return r.decodeColumn(emptyColumn)
	}
	return columns.Dictionary{}, false
}

// extend adds n elements to a buffer and returns them. Earlier parts of the buffer stay valid.
func extend[T any](buffer *[]T, n int) []T {
	from := len(*buffer)
	*buffer = slices.Grow(*buffer, n)[:from+n]
	return (*buffer)[from : from+n : from+n]
}
