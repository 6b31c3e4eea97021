package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/logfile"
	"github.com/dunlindb/dunlin/storage/internal/rebuild"
	"github.com/dunlindb/dunlin/storage/internal/stopmark"
)

// A manifest lists a store's table files. It has the blocks of a log, with a shorter chunk header:
//
//	checksum u32 | length u16 | type u8
const (
	manifestHeaderSize = 7
	manifestTypeFull   = 1
	manifestTypeFirst  = 2
	manifestTypeLast   = 4

	// sectorSize is the smallest part of a write that a power loss keeps or loses as a whole.
	sectorSize = 512

	// lostFileNumbers is how many file numbers the records of a damaged place may have taken. A key that
	// imitates a record must guess a number in a span of that length, among 2³².
	lostFileNumbers = 256
)

// checkManifest returns ErrCorrupt if the manifest of the store in dir is damaged.
//
// The check must precede pebble.Open. Pebble takes any invalid record of a manifest for the torn end
// of a crash. It then opens an earlier state of the store, and deletes all newer table files.
func checkManifest(fs FS, dir string) error {
	path, data, err := readManifest(fs, dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		// Without a mark, pebble.Open creates the store, or reports the missing file.
	case err != nil:
		return err
	default:
		if at, damaged := data.damage(); damaged {
			return fmt.Errorf("%w: %s has a damaged record at byte %d", ErrCorrupt, fs.PathBase(path), at)
		}
	}
	return firstDamage(stopmark.Read(fs, dir).Damaged(fs, dir, stopmark.Manifest))
}

func readManifest(fs FS, dir string) (path string, data manifestFile, err error) {
	store, err := pebble.Peek(dir, fs)
	if err != nil {
		return "", nil, err
	}
	if !store.Exists {
		return "", nil, os.ErrNotExist
	}
	file, err := fs.Open(store.ManifestFilename)
	if err != nil {
		return "", nil, err
	}
	data, err = io.ReadAll(file)
	return store.ManifestFilename, data, errors.Join(err, file.Close())
}

type manifestFile []byte

// damage finds the first invalid chunk, and reports whether no crash can explain that chunk.
//
// Pebble syncs the first record before it uses a manifest, and each record before it appends the next.
// So a crash can tear only the last record, and never the first. A manifest that is truncated, or zeroed
// at its end, looks the same: only the mark of a clean stop tells. A file system that shows stale blocks in
// place of unwritten blocks makes a crash pass for damage, which is the safer error: a refusal deletes nothing.
func (m manifestFile) damage() (at int, damaged bool) {
	at, records := m.readableEnd()
	switch {
	case records == 0:
		return at, true
	case at >= len(m):
		return at, false
	}
	return at, !m.looksTorn(at) || m.recordBeginsAfter(at)
}

// readableEnd returns the offset of the first invalid chunk, and the number of whole records before it.
func (m manifestFile) readableEnd() (at, records int) {
	for at < len(m) {
		if rest := logfile.NextBlock(at) - at; rest < manifestHeaderSize {
			at += rest // padding
			continue
		}
		size, chunkType := m.chunkAt(at)
		if size == 0 {
			break
		}
		if chunkType == manifestTypeFull || chunkType == manifestTypeLast {
			records++
		}
		at += size
	}
	return at, records
}

// looksTorn reports whether an invalid chunk looks like a part of an unfinished record: the file ends
// within the chunk, or a sector was never written, and reads as zeros.
func (m manifestFile) looksTorn(at int) bool {
	chunk := m.restOfBlock(at) // nothing follows an unfinished record
	if len(chunk) < manifestHeaderSize {
		return true
	}
	if manifestChecksumMatches(chunk) {
		return false // the chunk is whole, and its length is damaged: the checksum does not cover the length
	}
	if m.hasZeroedSector(at, at+manifestHeaderSize) {
		return true
	}
	// A crash would have left this header as Pebble wrote it.
	size := manifestChunkSize(chunk)
	if !isManifestType(chunk[6]) || size < len(chunk) || at+size > logfile.NextBlock(at) {
		return false
	}
	return size > len(chunk) || m.hasZeroedSector(at, at+size)
}

// hasZeroedSector reports whether a span touches a sector that has only zeros. Bytes before the span
// do not count, since they may belong to a synced record.
func (m manifestFile) hasZeroedSector(from, to int) bool {
	for from < to {
		next := min(len(m), from+sectorSize-from%sectorSize)
		if bytes.Count(m[from:next], []byte{0}) == next-from {
			return true
		}
		from = next
	}
	return false
}

// recordBeginsAfter ignores the later chunks of a record, which may have overtaken its earlier
// chunks on the way to the disk.
func (m manifestFile) recordBeginsAfter(invalid int) bool {
	for at, chunk := range m.chunks() {
		if at > invalid && beginsManifestRecord(chunk) {
			return true
		}
	}
	return false
}

// chunks yields the valid chunks with their offsets, also those after damage. A record has users' keys,
// which can imitate chunks. So a chunk counts only where the writer can have put it: see nextHeader.
func (m manifestFile) chunks() iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		var nextFile uint64 // in the last record that has shown it
		for at := 0; at < len(m); {
			size, _ := m.chunkAt(at)
			if size == 0 {
				at = m.nextHeader(at, nextFile)
				continue
			}
			nextFile = max(nextFile, m.nextFileAt(at))
			if !yield(at, m[at:at+size]) {
				return
			}
			at += size
		}
	}
}

// nextHeader returns the offset of the header that follows an invalid chunk.
func (m manifestFile) nextHeader(invalid int, nextFile uint64) int {
	chunk, nextBlock := m.restOfBlock(invalid), logfile.NextBlock(invalid)
	if len(chunk) < manifestHeaderSize {
		return nextBlock
	}
	if size := logfile.SizeByChecksum(chunk); size > 0 {
		return invalid + size
	}
	// A torn header can have a part of its length, which then points into a key.
	if end := invalid + manifestChunkSize(chunk); !m.hasZeroedSector(invalid, invalid+manifestHeaderSize) {
		if size, _ := m.chunkAt(min(end, len(m))); size > 0 {
			return end
		}
	}
	// The next header may be anywhere. Every record has the store's next file number, and if that number
	// is secret, it tells a record from a key.
	if !logfile.IsSecret(nextFile) {
		return nextBlock
	}
	for at := invalid + 1; at < invalid+len(chunk); at++ {
		if number := m.nextFileAt(at); nextFile <= number && number <= nextFile+lostFileNumbers {
			return at
		}
	}
	return nextBlock
}

// nextFileAt returns the next file number of the record that a valid chunk begins, or else 0.
func (m manifestFile) nextFileAt(at int) uint64 {
	size, _ := m.chunkAt(at)
	if size == 0 || !beginsManifestRecord(m[at:]) {
		return 0
	}
	return rebuild.NextFile(m[at+manifestHeaderSize : at+size])
}

func beginsManifestRecord(chunk []byte) bool {
	return chunk[6] == manifestTypeFull || chunk[6] == manifestTypeFirst
}

// chunkAt returns the size and type of a valid chunk, and zeros otherwise.
func (m manifestFile) chunkAt(at int) (size int, chunkType byte) {
	b := m.restOfBlock(at)
	if len(b) < manifestHeaderSize || !isManifestType(b[6]) {
		return 0, 0
	}
	size = manifestChunkSize(b)
	if size > len(b) || !manifestChecksumMatches(b[:size]) {
		return 0, 0
	}
	return size, b[6]
}

func (m manifestFile) restOfBlock(at int) []byte {
	return m[at:min(len(m), logfile.NextBlock(at))]
}

func isManifestType(t byte) bool { return t >= manifestTypeFull && t <= manifestTypeLast }

func manifestChunkSize(header []byte) int {
	return manifestHeaderSize + int(binary.LittleEndian.Uint16(header[4:]))
}

func manifestChecksumMatches(chunk []byte) bool {
	return binary.LittleEndian.Uint32(chunk) == logfile.Checksum(chunk[6:])
}
