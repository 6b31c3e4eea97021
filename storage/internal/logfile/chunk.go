package logfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A log is blocks of chunks. A chunk's header is
//
//	checksum u32 | length u16 | type u8 | log number u32 | synced offset u64, from typeSynced on
//
// in little endian. Each of the two header formats has four types: full, first, middle and last.
// A log that was closed ends with a trailer: an empty header with the next number.
const (
	// BlockSize is the size of a block, also in a manifest.
	BlockSize = 32 << 10

	headerSize       = 11
	syncedHeaderSize = headerSize + 8
	typeOffset       = 6 // the checksum covers the chunk from here on, and so not its length
	typeFull         = 5
	typeSynced       = 9
	typeLast         = 12
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Log is the content of a log, and the number in its name.
type Log struct {
	Data   []byte
	Number uint64
}

// Read reads a whole log.
func Read(fs vfs.FS, path string) (Log, error) {
	file, err := fs.Open(path)
	if err != nil {
		return Log{}, err
	}
	data, err := readAll(file)
	return Log{data, Number(fs.PathBase(path))}, errors.Join(err, file.Close())
}

func readAll(file vfs.File) ([]byte, error) {
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	data := make([]byte, info.Size())
	_, err = io.ReadFull(file, data)
	return data, err
}

// header is the header of a chunk, which need not be valid.
type header struct {
	length    int // of the payload
	chunkType byte
	number    uint32
	synced    uint64 // 0 unless hasSynced
}

func (h header) hasSynced() bool    { return h.chunkType >= typeSynced }
func (h header) beginsRecord() bool { return (h.chunkType-typeFull)%4 < 2 }

func (h header) endsRecord() bool {
	position := (h.chunkType - typeFull) % 4
	return position == 0 || position == 3
}

func (h header) size() int {
	if h.hasSynced() {
		return syncedHeaderSize
	}
	return headerSize
}

func (h header) chunkSize() int { return h.size() + h.length }

// headerAt returns false if the type is unknown, or the header is cut.
func (l Log) headerAt(at int) (h header, ok bool) {
	b := l.restOfBlock(at)
	if len(b) < headerSize || b[typeOffset] < typeFull || b[typeOffset] > typeLast {
		return h, false
	}
	h = header{length: int(binary.LittleEndian.Uint16(b[4:])), chunkType: b[typeOffset], number: binary.LittleEndian.Uint32(b[7:])}
	if len(b) < h.size() {
		return h, false
	}
	if h.hasSynced() {
		h.synced = binary.LittleEndian.Uint64(b[headerSize:])
	}
	return h, true
}

// chunkAt returns the header of a valid chunk of this log. synced is the offset in the last valid chunk
// before it: the writer's offsets never fall, and never pass the chunk that carries them.
func (l Log) chunkAt(at int, synced uint64) (h header, valid bool) {
	h, ok := l.headerAt(at)
	possible := ok && h.number == uint32(l.Number) && synced <= h.synced && h.synced <= uint64(at)
	return h, possible && l.isIntact(at, h)
}

func (l Log) isIntact(at int, h header) bool {
	b := l.restOfBlock(at)
	return h.chunkSize() <= len(b) && binary.LittleEndian.Uint32(b) == Checksum(b[typeOffset:h.chunkSize()])
}

func (l Log) hasTrailerAt(at int) bool {
	trailer := [headerSize]byte{typeOffset: typeFull}
	binary.LittleEndian.PutUint32(trailer[7:], uint32(l.Number)+1)
	return bytes.HasPrefix(l.restOfBlock(at), trailer[:])
}

// restOfBlock is empty at and after the end of the file.
func (l Log) restOfBlock(at int) []byte {
	return l.Data[min(len(l.Data), at):min(len(l.Data), NextBlock(at))]
}

// NextBlock returns the first boundary of a block after an offset.
func NextBlock(at int) int { return at + BlockSize - at%BlockSize }

// Checksum is CRC-32C, masked as in LevelDB.
func Checksum(b []byte) uint32 { return mask(crc32.Checksum(b, castagnoli)) }

func mask(sum uint32) uint32 { return (sum>>15 | sum<<17) + 0xa282ead8 }

// SizeByChecksum returns the size at which the chunk that begins b matches its checksum, or 0 if there is
// none. That is the true size of a chunk whose length alone is damaged. It serves manifests too.
func SizeByChecksum(b []byte) int {
	var sum uint32
	for end := typeOffset; end < len(b); end++ {
		sum = crc32.Update(sum, castagnoli, b[end:end+1])
		if mask(sum) == binary.LittleEndian.Uint32(b) {
			return end + 1
		}
	}
	return 0
}
