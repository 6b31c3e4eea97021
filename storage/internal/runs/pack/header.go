package pack

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

const version = 1

// Limits of the format, far above the size at which a pack is full. They bound what a
// reader allocates for damaged input.
const (
	rowsMax     = 4096
	keyBytesMax = 16 << 20
	sizeMax     = 1 << 30 // of keys and values; one row may be large
)

// Header is what can be read of a pack without decompressing it.
type Header struct {
	First  []byte // the first key; it aliases the pack
	Rows   int
	Size   int   // bytes of all keys and values
	Latest int64 // the greatest record.Latest of the values, and at least 0
}

// ReadHeader reads a pack's header. The error is ErrCorrupt.
func ReadHeader(b []byte) (Header, error) { return readHeader(new(varint.NewReader(b))) }

func (h *Header) append(dst []byte) []byte {
	dst = append(dst, version)
	dst = appendCount(dst, h.Rows)
	dst = appendCount(dst, h.Size)
	dst = binary.AppendUvarint(dst, uint64(h.Latest))
	return appendBytes(dst, h.First)
}

func readHeader(in *varint.Reader) (Header, error) {
	if v := in.Byte(); v != version {
		return Header{}, fmt.Errorf("%w: version %d", ErrCorrupt, v)
	}
	rows := in.Count(rowsMax)
	size := in.Count(sizeMax)
	latest := in.Uvarint()
	first := in.Bytes()
	if in.Failed() || latest > math.MaxInt64 {
		return Header{}, fmt.Errorf("%w: header", ErrCorrupt)
	}
	return Header{First: first, Rows: rows, Size: size, Latest: int64(latest)}, nil
}
