package logfile

import (
	"errors"
	"io"
)

// This file finds bytes of records in a log, and reads them there later. A record that does not fit
// into its block fills the block, and goes on behind a header at the start of the next.

// payloadPerBlock is how much of a long record each block has.
const payloadPerBlock = BlockSize - syncedHeaderSize

// scanBlocks is how many blocks Scan reads at a time.
const scanBlocks = 4

// Record is a record that Scan has found.
type Record struct {
	Data  []byte
	start int64 // of its first chunk's payload
}

// Offset returns where a byte of Data lies in the file.
func (r Record) Offset(index int) int64 {
	first := restOfBlock(r.start-syncedHeaderSize) - syncedHeaderSize
	if index < first {
		return r.start + int64(index)
	}
	index -= first
	return r.start + int64(first+index/payloadPerBlock*BlockSize+syncedHeaderSize+index%payloadPerBlock)
}

func restOfBlock(offset int64) int { return int(BlockSize - offset%BlockSize) }

// Scan yields the records of a log that this process has closed or checked, up to the first invalid
// chunk. Unlike Read, it needs memory for one record only. Data is valid until yield returns.
func Scan(file io.ReaderAt, number uint64, yield func(Record)) error {
	s := scanner{yield: yield}
	buffer := make([]byte, scanBlocks*BlockSize)
	for base := int64(0); ; base += int64(len(buffer)) {
		n, err := file.ReadAt(buffer, base)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if !s.scan(Log{buffer[:n], number}, base) || n < len(buffer) {
			return nil
		}
	}
}

type scanner struct {
	yield  func(Record)
	record Record
	begun  bool
}

// scan takes whole blocks that begin at an offset, and reports whether the log goes on after them.
func (s *scanner) scan(blocks Log, base int64) bool {
	for at := 0; at < len(blocks.Data); {
		if NextBlock(at)-at < syncedHeaderSize {
			at = NextBlock(at) // padding
			continue
		}
		h, ok := blocks.headerAt(at)
		if !ok || !h.hasSynced() || h.number != uint32(blocks.Number) || !blocks.isIntact(at, h) {
			return false
		}
		end := at + h.chunkSize()
		fillsBlock := end == NextBlock(at)
		if h.beginsRecord() == s.begun || (!h.endsRecord() && !fillsBlock) {
			return false
		}
		if h.beginsRecord() {
			s.record = Record{s.record.Data[:0], base + int64(at+syncedHeaderSize)}
		}
		s.record.Data = append(s.record.Data, blocks.Data[at+syncedHeaderSize:end]...)
		s.begun = !h.endsRecord()
		if !s.begun {
			s.yield(s.record)
		}
		at = end
	}
	return true
}

// StoredSize returns how many bytes of the file so many bytes of one record take, from an offset that
// Record.Offset has returned.
func StoredSize(offset int64, length int) int {
	later := max(0, length-restOfBlock(offset))
	return length + (later+payloadPerBlock-1)/payloadPerBlock*syncedHeaderSize
}

// CopyPayload fills dst with bytes of one record, given the file's bytes from their offset on. dst may
// begin where stored does. CopyPayload checks nothing, since the checksums of a log cover whole chunks.
func CopyPayload(dst, stored []byte, offset int64) {
	for size := restOfBlock(offset); len(dst) > size; size = payloadPerBlock {
		copy(dst, stored[:size])
		dst, stored = dst[size:], stored[size+syncedHeaderSize:]
	}
	copy(dst, stored)
}
