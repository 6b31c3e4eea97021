package storage

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Pebble's log is blocks of chunks. A chunk's header is
//
//	checksum u32 | length u16 | type u8 | log number u32 | synced offset u64, from logTypeSynced on
//
// in little endian. A log that was closed ends with an empty header of the next log's number.
const (
	logBlockSize        = 32 << 10
	logHeaderSize       = 11
	logSyncedHeaderSize = logHeaderSize + 8
	logTypeFirst        = 5
	logTypeSynced       = 9
	logTypeLast         = 12
)

// newestLogHasHole reports whether recovery would silently stop in the middle of a store's newest log.
//
// Pebble takes an invalid chunk in that log for the torn end of a crash, unless a later block proves
// that it was synced. So it misses damage near the end, and anywhere in a store's first log,
// whose chunks have no synced offset. A running node gets those writes back by anti-entropy, but
// a reader of its directory would not know that they are missing.
func newestLogHasHole(dir string) (bool, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return false, err
	}
	var newest uint64
	var name string
	for _, f := range files {
		if number := logNumber(f.Name()); number > newest {
			newest = number
			name = f.Name()
		}
	}
	if name == "" {
		return false, nil
	}
	data, err := os.ReadFile(filepath.Join(dir, name))
	return logFile{data, uint32(newest)}.hasHole(), err
}

// logNumber is 0 for a file that is no log.
func logNumber(name string) uint64 {
	digits, isLog := strings.CutSuffix(name, ".log")
	if !isLog {
		return 0
	}
	number, _ := strconv.ParseUint(digits, 10, 64)
	return number
}

type logFile struct {
	data   []byte
	number uint32 // chunks with a lower one are left from an earlier use of the file
}

// hasHole reports whether something after the first invalid chunk proves that it was synced. A valid
// chunk alone does not: it may have overtaken the other on the way to the disk.
//
// Pebble's synced offsets leave out whatever fills a block, so they may never reach the hole. But they
// change only when a sync ends. The first change after the hole may be of a sync that began before the
// hole was written. The sync of the second began after that one had ended, and so has covered the hole.
func (l logFile) hasHole() bool {
	end, _ := l.readableEnd()
	if end >= len(l.data) || l.closesAt(end) {
		return false
	}
	offsets := map[uint64]bool{}
	for at := end + 1; at < len(l.data); at++ {
		size, synced := l.chunkAt(at)
		if size > 0 {
			offsets[synced] = true
		}
		if synced > uint64(end) || len(offsets) > 2 || l.closesAt(at) {
			return true
		}
	}
	return false
}

// readableEnd is the offset of the first chunk that is not valid, and the end of the last whole record
// before that chunk.
func (l logFile) readableEnd() (at, records int) {
	for at < len(l.data) {
		size, _ := l.chunkAt(at)
		if size > 0 && endsRecord(l.data[at+6]) {
			records = at + size
		}
		if rest := logBlockSize - at%logBlockSize; size == 0 && rest < logSyncedHeaderSize && !l.closesAt(at) {
			size = rest // padding
		}
		if size == 0 {
			break
		}
		at += size
	}
	return at, records
}

// endsRecord reports whether a chunk is a whole record, or its last part. Each header format has four
// types: full, first, middle and last.
func endsRecord(chunkType byte) bool {
	position := (chunkType - logTypeFirst) % 4
	return position == 0 || position == 3
}

// chunkAt returns the size of a valid chunk, or 0, and up to where the log was synced when it was
// written. For a chunk that does not say, that is its own offset.
func (l logFile) chunkAt(at int) (size int, synced uint64) {
	b := l.data[at:]
	if len(b) < logHeaderSize || b[6] < logTypeFirst || b[6] > logTypeLast || binary.LittleEndian.Uint32(b[7:]) != l.number {
		return 0, 0
	}
	header := logHeaderSize
	if b[6] >= logTypeSynced {
		header = logSyncedHeaderSize
	}
	size = header + int(binary.LittleEndian.Uint16(b[4:]))
	if size > len(b) || binary.LittleEndian.Uint32(b) != logChecksum(b[6:size]) {
		return 0, 0
	}
	if header == logHeaderSize {
		return size, uint64(at)
	}
	return size, binary.LittleEndian.Uint64(b[logHeaderSize:])
}

func (l logFile) closesAt(at int) bool {
	trailer := [logHeaderSize]byte{6: logTypeFirst}
	binary.LittleEndian.PutUint32(trailer[7:], l.number+1)
	return bytes.HasPrefix(l.data[at:], trailer[:])
}

// logChecksum is CRC-32C, masked as in LevelDB.
func logChecksum(b []byte) uint32 {
	sum := crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli))
	return (sum>>15 | sum<<17) + 0xa282ead8
}
