package pack

import (
	"bytes"
	"encoding/binary"
	"errors"
	"sort"

	"github.com/dunlindb/dunlin/record"
)

// Level chooses between CPU and size.
type Level uint8

// The levels. A reader need not know which one wrote a pack.
const (
	Fast  Level = iota // for packs that will be rewritten
	Small              // for packs that stay
)

// ErrCorrupt means that bytes are not a pack that this version can read.
var ErrCorrupt = errors.New("pack: damaged or of an unknown format")

// Writer builds packs, one after the other. The zero value is ready.
type Writer struct {
	body, last []byte
	rows, size int
	latest     int64
}

// Add copies a row into the pack. Its key must be greater than the last one.
func (w *Writer) Add(key, value []byte) error {
	if w.rows > 0 && bytes.Compare(key, w.last) <= 0 {
		return errors.New("pack: keys are not in ascending order")
	}
	w.body = append(binary.AppendUvarint(w.body, uint64(len(key))), key...)
	w.body = append(binary.AppendUvarint(w.body, uint64(len(value))), value...)
	w.last = append(w.last[:0], key...)
	w.rows++
	w.size += len(key) + len(value)
	w.latest = max(w.latest, record.Latest(value))
	return nil
}

// Len returns the number of rows added.
func (w *Writer) Len() int { return w.rows }

// Size returns the bytes of the keys and values added.
func (w *Writer) Size() int { return w.size }

// Full reports that the pack has reached the best size for a level.
func (w *Writer) Full(Level) bool { return w.size >= 16<<10 }

// LastKey returns the last key added. It stays valid after Finish, until the next Add.
func (w *Writer) LastKey() []byte { return w.last }

// Reset drops the rows added.
func (w *Writer) Reset() { *w = Writer{body: w.body[:0], last: w.last} }

// Finish appends the pack to dst, and resets the writer.
func (w *Writer) Finish(dst []byte, _ Level) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, 0), uint32(w.rows))
	dst = binary.BigEndian.AppendUint32(dst, uint32(w.size))
	dst = binary.BigEndian.AppendUint64(dst, uint64(w.latest))
	dst = append(dst, w.body...)
	w.Reset()
	return dst
}

const headerSize = 17

// Header is what can be read of a pack without decompressing it.
type Header struct {
	First  []byte // the first key; it aliases the pack
	Rows   int
	Size   int   // bytes of all keys and values
	Latest int64 // the greatest record.Latest of the values, and at least 0
}

// ReadHeader reads a pack's header.
func ReadHeader(b []byte) (Header, error) {
	if len(b) < headerSize || b[0] != 0 {
		return Header{}, ErrCorrupt
	}
	first, _, _ := take(b[headerSize:])
	return Header{
		First:  first,
		Rows:   int(binary.BigEndian.Uint32(b[1:])),
		Size:   int(binary.BigEndian.Uint32(b[5:])),
		Latest: int64(binary.BigEndian.Uint64(b[9:])),
	}, nil
}

func take(b []byte) (field, rest []byte, ok bool) {
	n, width := binary.Uvarint(b)
	if width <= 0 || n > uint64(len(b)-width) {
		return nil, nil, false
	}
	end := width + int(n)
	return b[width:end:end], b[end:], true
}

// Pack is a decoded pack. The zero value is empty; Decode reuses its memory.
type Pack struct {
	body   []byte
	fields [][]byte
}

// Decode replaces the rows with those of b, which it does not keep.
func (p *Pack) Decode(b []byte) error {
	p.fields = p.fields[:0]
	h, err := ReadHeader(b)
	if err != nil {
		return err
	}
	p.body = append(p.body[:0], b[headerSize:]...)
	rest := p.body
	for range 2 * h.Rows {
		field, after, ok := take(rest)
		if !ok {
			p.fields = p.fields[:0]
			return ErrCorrupt
		}
		p.fields, rest = append(p.fields, field), after
	}
	return nil
}

// Len returns the number of rows.
func (p *Pack) Len() int { return len(p.fields) / 2 }

// Key returns the key of row i. It is valid until the next Decode.
func (p *Pack) Key(i int) []byte { return p.fields[2*i] }

// Value returns the value of row i. It is valid until the next Value or Decode.
func (p *Pack) Value(i int) ([]byte, error) { return p.fields[2*i+1], nil }

// Search returns the first row whose key is not less than key, or Len.
func (p *Pack) Search(key []byte) int {
	return sort.Search(p.Len(), func(i int) bool { return bytes.Compare(p.Key(i), key) >= 0 })
}
