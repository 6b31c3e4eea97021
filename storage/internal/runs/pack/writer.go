package pack

import (
	"bytes"
	"errors"
	"math/bits"

	"github.com/dunlindb/dunlin/record"
)

// When a pack is full. A read of one row decompresses the whole pack, and a larger pack
// compresses better; ADR 60 has the measurements.
const (
	fullSize = 24 << 10
	fullRows = 128
	// mixedStems is how many partitions make a pack mixed. Its rows have less in common,
	// so the compressor needs more of them.
	mixedStems = 4
)

// retainMax is the size of a pack above which its buffers are not kept for the next one.
const retainMax = 256 << 10

// What timestamps are relative to.
const (
	originZero    = 0
	originKeyTime = 1
)

var (
	errOrder    = errors.New("pack: keys are not in ascending order")
	errTooLarge = errors.New("pack: too many rows or bytes for one pack")
)

// Writer builds packs, one after the other. The zero value is ready. It belongs to one
// goroutine at a time, and is worth keeping: it allocates nothing once its buffers have grown.
type Writer struct {
	data     []byte // the keys and values
	rows     []addedRow
	runs     []int64 // how many rows each stem has
	keyBytes int
	lastKey  []byte

	table   tableWriter
	encoder tableEncoder
	codec   valueCodec
	entry   entry
}

// addedRow is a row's position in Writer.data, and its times.
type addedRow struct {
	key, suffix, value, end int
	keyTime, latest         int64
}

// Add copies a row into the pack. Its key must be greater than the last one. A pack may be
// filled beyond Full, up to 4,096 rows and 1 GiB. After an error it is unchanged.
func (w *Writer) Add(key, value []byte) error {
	if len(w.rows) > 0 && bytes.Compare(key, w.lastKey) <= 0 {
		return errOrder
	}
	if len(w.rows) == rowsMax || w.keyBytes+len(key) > keyBytesMax || len(w.data)+len(key)+len(value) > sizeMax {
		return errTooLarge
	}
	start, stem := len(w.data), stemLength(key)
	if len(w.rows) == 0 || !bytes.Equal(key[:stem], w.stem(len(w.rows)-1)) {
		w.runs = append(w.runs, 0)
	}
	w.runs[len(w.runs)-1]++
	w.data = append(append(w.data, key...), value...)
	w.rows = append(w.rows, addedRow{
		key: start, suffix: start + stem, value: start + len(key), end: len(w.data),
		keyTime: keyTime(key[stem:]), latest: record.Latest(value),
	})
	w.keyBytes += len(key)
	w.lastKey = append(w.lastKey[:0], key...)
	return nil
}

func (w *Writer) stem(i int) []byte { return w.data[w.rows[i].key:w.rows[i].suffix] }

// Len returns the number of rows added.
func (w *Writer) Len() int { return len(w.rows) }

// Size returns the bytes of the keys and values added.
func (w *Writer) Size() int { return len(w.data) }

// Full reports that the pack has reached the best size for a level.
func (w *Writer) Full(level Level) bool {
	size, rows := fullSize, fullRows
	if level == Small && len(w.runs) >= mixedStems {
		size, rows = size*3/2, rows*3/2
	}
	return len(w.data) >= size || len(w.rows) >= rows
}

// LastKey returns the last key added. It stays valid after Finish, until the next Add.
func (w *Writer) LastKey() []byte { return w.lastKey }

// Reset drops the rows added.
func (w *Writer) Reset() {
	if len(w.data) > retainMax {
		*w = Writer{lastKey: w.lastKey, encoder: tableEncoder{compressor: w.encoder.compressor}}
	}
	w.data, w.rows, w.runs = w.data[:0], w.rows[:0], w.runs[:0]
	w.keyBytes = 0
}

// Finish appends the pack to dst, and resets the writer.
func (w *Writer) Finish(dst []byte, level Level) []byte {
	defer w.Reset()
	header := Header{Rows: len(w.rows), Size: len(w.data)}
	if len(w.rows) == 0 {
		return header.append(dst)
	}
	header.First = w.data[:w.rows[0].value]
	for i := range w.rows {
		header.Latest = max(header.Latest, w.rows[i].latest)
	}
	dst = header.append(dst)
	dst = w.appendStems(dst, level)
	dst = w.appendSuffixes(dst, level)
	return w.appendValues(dst, level)
}

func (w *Writer) appendStems(dst []byte, level Level) []byte {
	w.table.reset()
	first := 0
	for _, run := range w.runs {
		splitStem(&w.entry, w.stem(first))
		w.table.add(&w.entry, w.stem(first))
		first += int(run)
	}
	dst = appendCount(dst, len(w.runs))
	dst = w.encoder.numbers.append(dst, w.runs)
	return w.encoder.append(dst, &w.table, level)
}

func (w *Writer) appendSuffixes(dst []byte, level Level) []byte {
	w.table.reset()
	for i := range w.rows {
		suffix := w.data[w.rows[i].suffix:w.rows[i].value]
		splitSuffix(&w.entry, suffix)
		w.table.add(&w.entry, suffix)
	}
	return w.encoder.append(dst, &w.table, level)
}

func (w *Writer) appendValues(dst []byte, level Level) []byte {
	w.table.reset()
	origin := chooseOrigin(w.rows)
	for i := range w.rows {
		row := &w.rows[i]
		value := w.data[row.value:row.end]
		w.codec.split(&w.entry, value, originOf(origin, row.keyTime))
		w.table.add(&w.entry, value)
	}
	return w.encoder.append(append(dst, origin), &w.table, level)
}

// chooseOrigin decides what predicts a row's timestamp better. Live events are written
// just after the time in their keys. Imported ones are not, but share the timestamp of
// their batch with their neighbors.
func chooseOrigin(rows []addedRow) byte {
	absolute, relative := 0, 0
	for i := 1; i < len(rows); i++ {
		delta := rows[i].latest - rows[i-1].latest
		keyDelta := rows[i].keyTime - rows[i-1].keyTime
		absolute += bits.Len64(zigzag(delta))
		relative += bits.Len64(zigzag(delta - keyDelta))
	}
	if relative < absolute {
		return originKeyTime
	}
	return originZero
}

func originOf(origin byte, keyTime int64) int64 {
	if origin == originKeyTime {
		return keyTime
	}
	return 0
}
