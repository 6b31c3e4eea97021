package synopsis

import (
	"encoding/binary"
	"hash/crc32"
	"math"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// An encoded synopsis has these parts, in the order in which ever fewer searches need them:
//
//	version, flags         1 byte each
//	pack hash, least time  8 bytes each
//	ordinal, rows, greatest time - least time, latest, expiry    uvarints
//	trigram filter         if hasFilter; see filter.go
//	details                from Version2 on; see details.go
//	column of forms        if hasForms; see column.go
//	column of types        if hasTypes
//	columns of fields      if hasFields: each is a label with its length, and a column
//	CRC-32C of the rest    4 bytes
//
// Numbers of fixed size are little-endian.

// Version is a version of the encoding. 0 stands for no synopsis.
type Version uint8

// The versions.
const (
	Version1 Version = 1 // of release 0.5
	Version2 Version = 2 // adds the details
)

const (
	isPlain   = 1 << iota // every row is plain
	hasFilter             // the synopsis has a trigram filter
	hasForms              // the synopsis has a column of columns.FormOf
	hasTypes              // the synopsis has a column of types
	hasFields             // every row's data is an object, within the limits of Reader.Field
	allFlags  = 1<<iota - 1
)

const (
	fixedSize    = 2 + 8 + 8
	checksumSize = 4
	// maxRows is the number of rows that package columns can number.
	maxRows = 1 << 16
)

// Never is the expiry of a pack in which nothing expires.
const Never = math.MaxInt64

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Binding ties a synopsis to its pack.
type Binding struct {
	Ordinal  uint64 // the pack's position in its run
	PackHash uint64
	// PackSize is the bytes of the encoded pack. It is not stored, and decides only how much room
	// the columns of fields get.
	PackSize int
}

type header struct {
	Binding
	version         Version
	flags           byte
	rows            int
	least, greatest uint64
	latest          int64
	expires         int64
}

func (h *header) append(dst []byte) []byte {
	dst = append(dst, byte(h.version), h.flags)
	dst = binary.LittleEndian.AppendUint64(dst, h.PackHash)
	dst = binary.LittleEndian.AppendUint64(dst, h.least)
	dst = binary.AppendUvarint(dst, h.Ordinal)
	dst = binary.AppendUvarint(dst, uint64(h.rows))
	dst = binary.AppendUvarint(dst, h.greatest-h.least)
	dst = binary.AppendUvarint(dst, uint64(h.latest))
	return binary.AppendUvarint(dst, uint64(h.expires)^Never) // so Never takes one byte
}

// decode checks an encoded synopsis, and returns the parts between its header and its checksum.
func (h *header) decode(encoded []byte) (parts []byte, ok bool) {
	end := len(encoded) - checksumSize
	if end < fixedSize || encoded[1]&^allFlags != 0 {
		return nil, false
	}
	h.version = Version(encoded[0])
	if h.version != Version1 && h.version != Version2 {
		return nil, false
	}
	if crc32.Checksum(encoded[:end], castagnoli) != binary.LittleEndian.Uint32(encoded[end:]) {
		return nil, false
	}
	h.flags = encoded[1]
	h.PackHash = binary.LittleEndian.Uint64(encoded[2:])
	h.least = binary.LittleEndian.Uint64(encoded[10:])
	in := varint.NewReader(encoded[fixedSize:end])
	h.Ordinal = in.Uvarint()
	h.rows = in.Count(maxRows)
	h.greatest = h.least + in.Uvarint()
	h.latest = int64(in.Uvarint())
	h.expires = int64(in.Uvarint() ^ Never)
	return in.Rest(), !in.Failed() && h.least <= h.greatest
}

// appendChecksum completes the synopsis that starts at an offset of dst.
func appendChecksum(dst []byte, start int) []byte {
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[start:], castagnoli))
}

// Rebind appends a synopsis with another ordinal, for a pack that is copied to another run.
// It appends nothing if the synopsis counts as missing, so damage never gets a valid checksum.
func Rebind(dst, encoded []byte, ordinal uint64) (_ []byte, ok bool) {
	var h header
	parts, ok := h.decode(encoded)
	if !ok {
		return dst, false
	}
	h.Ordinal = ordinal
	return appendChecksum(append(h.append(dst), parts...), len(dst)), true
}

func appendSized(dst, part []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(part))), part...)
}
