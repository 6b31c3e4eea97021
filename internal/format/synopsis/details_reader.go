package synopsis

import (
	"time"

	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/internal/format/varint"
)

// This file reads the details. Each method returns false if the synopsis lacks its part, as all of version 1 do.

// detail returns a part of the details, or nothing.
func (r *Reader) detail(part int) []byte {
	in := varint.NewReader(r.details)
	for range part {
		in.Bytes()
	}
	return in.Bytes()
}

func (r *Reader) numbers(buffer *[]int64, column []byte, unit int64) (_ []int64, ok bool) {
	*buffer = (*buffer)[:0]
	if !decodeNumbers(extend(buffer, r.header.rows), column, unit) {
		return nil, false
	}
	return *buffer, true
}

// Seconds returns each row's time in Unix nanoseconds, rounded up to a whole second. A point of a chart
// covers the times after one second and up to another, so rounding up moves no row to another point.
func (r *Reader) Seconds() (_ []int64, ok bool) {
	part := r.detail(secondsPart)
	return r.numbers(&r.seconds, part[min(1, len(part)):], int64(time.Second))
}

// SecondsHoldForLines reports whether Seconds is also right for the exact times of pushed lines, which
// are up to 99 ns later than their ids. For example, a line of 12:00:00.000000023 belongs to the second
// that ends at 12:00:01, and its id to the second before.
func (r *Reader) SecondsHoldForLines() bool {
	part := r.detail(secondsPart)
	return len(part) > 0 && part[0] == 0
}

// Lengths returns the bytes of each row's line. The line is the first result of jsonwalk.SplitLine: of a
// string its decoded content, and of any other value the JSON as it is stored.
func (r *Reader) Lengths() (_ []int64, ok bool) {
	return r.numbers(&r.lengths, r.detail(lengthsPart), 1)
}

// Streams returns the rows' streams, given that of the last row. The codes ascend.
func (r *Reader) Streams(last []byte) (d columns.Dictionary, ok bool) {
	in := varint.NewReader(r.detail(streamsPart))
	count := in.Count(min(maxValues, r.header.rows))
	if count == 0 {
		return d, false
	}
	d.Values, d.Codes = extend(&r.values, count), extend(&r.codes, r.header.rows)
	rest := d.Codes
	for code := range count {
		rows, name := len(rest), last
		if code < count-1 {
			rows, name = in.Count(len(rest)-1), in.Bytes()
		}
		for row := range rest[:rows] {
			rest[row] = uint16(code)
		}
		d.Values[code], rest = name, rest[rows:]
	}
	if !in.Done() {
		return columns.Dictionary{}, false
	}
	return d, true
}

// HasOneStream reports whether all rows are known to be of one stream. It decodes no column.
func (r *Reader) HasOneStream() bool { return string(r.detail(streamsPart)) == "\x01" }

// MetadataKeys returns each key that the metadata of some row has, by jsonwalk.SplitLine. With ok, no key
// has an escape or over 128 bytes, no value is an object, and no row's metadata exceeds 64 members or
// 32 KiB. So each key names one label, and a query's limit on the size of labels is not reached.
func (r *Reader) MetadataKeys() (keys [][]byte, ok bool) {
	in := varint.NewReader(r.detail(metadataPart))
	keys = extend(&r.values, in.Count(maxValues))
	for i := range keys {
		keys[i] = in.Bytes()
	}
	if !in.Done() {
		return nil, false
	}
	return keys, true
}
