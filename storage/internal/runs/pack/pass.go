package pack

import (
	"math/bits"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// Passed describes a row that Pass has added.
type Passed struct {
	Size   int   // of its key and value
	Latest int64 // record.Latest of its value, and at least 0
}

// Pass adds row i of a pack, with the same result as Add. But it hands on the fields of a row that
// was written once, as events are, and neither puts the value together nor takes it apart again.
// The errors are those of Add and Value.
func (w *Writer) Pass(from *Pack, i int) (Passed, error) {
	e, origin, err := from.entry(i)
	if err != nil {
		return Passed{}, err
	}
	key := from.Key(i)
	size, latest, plain := measure(e, origin)
	if !plain {
		return w.addBuilt(from, i)
	}
	if err := w.admit(key, size); err != nil {
		return Passed{}, err
	}
	stem := len(key) - len(from.Suffix(i))
	row := w.push(&addedRow{
		key: key, value: *e, stem: stem, size: len(key) + size,
		keyTime: keyTime(key[stem:]), latest: latest, print: fingerprintOf(key, e, origin),
	})
	row.value.numbers[0] += origin
	return Passed{Size: row.size, Latest: latest}, nil
}

func (w *Writer) addBuilt(from *Pack, i int) (Passed, error) {
	value, err := from.Value(i)
	if err != nil {
		return Passed{}, err
	}
	if err := w.Add(from.Key(i), value); err != nil {
		return Passed{}, err
	}
	row := &w.rows[len(w.rows)-1]
	return Passed{Size: row.size, Latest: row.latest}, nil
}

// measure returns the length and the record.Latest of the value of an entry, if that is plain: a
// live row whose cells all have the row's timestamp and expiry. It mirrors record.Row.Append.
func measure(e *entry, origin int64) (size int, latest int64, plain bool) {
	if e.isRaw() || e.layout[0]&^rowExpiring != rowLive || len(e.layout)%cellLayoutSize != 1 {
		return 0, 0, false
	}
	r := fieldReader{entry: e}
	base, expirySize := r.number()+origin, 0
	if e.layout[0]&rowExpiring != 0 {
		ttl, expiry := r.expiry(base)
		expirySize = uvarintSize(uint64(ttl)) + uvarintSize(zigzag(expiry))
	}
	cells := len(e.layout) / cellLayoutSize
	size = 2 + uvarintSize(zigzag(base)) + expirySize + uvarintSize(uint64(cells))
	latest = max(0, base)
	for layout := e.layout[1:]; len(layout) > 0; layout = layout[cellLayoutSize:] {
		column, flags := uint16(layout[0])<<8|uint16(layout[1]), layout[2]
		size += uvarintSize(uint64(column)) + 1 + expirySize
		switch path := flags &^ cellValue; {
		case path == cellPlace && column == record.PlaceColumn:
			latest = max(latest, r.number()+base)
			size += bytesSize(placeSize)
		case path == cellPath && column != record.PlaceColumn:
			size += bytesSize(len(r.string()))
		case path != 0:
			return 0, 0, false
		}
		length := 0
		if flags&cellValue != 0 {
			length = len(r.string())
		}
		size += bytesSize(length)
	}
	return size, latest, cells <= cellsMax && r.done()
}

func uvarintSize(v uint64) int { return (bits.Len64(v|1) + 6) / 7 }

// bytesSize is the size of n bytes with their length.
func bytesSize(n int) int { return uvarintSize(uint64(n)) + n }
