package logfile

import (
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
)

// Reader reads the records of a log in order.
type Reader struct {
	log    Log
	at     int    // of the next chunk
	synced uint64 // the offset in the last valid chunk
	begun  bool   // some chunks of a record precede at
}

// Reader returns a reader at the first record.
func (l Log) Reader() *Reader { return &Reader{log: l} }

// End returns a reader that has passed all records before the first invalid chunk.
func (l Log) End() *Reader {
	r := l.Reader()
	for r.Next() != nil {
	}
	return r
}

// Offset is where the reader stands: after Next has returned nil, at the invalid chunk or the end.
func (r *Reader) Offset() int { return r.at }

// Closed reports whether Next has stopped where a log can end that its writer has closed.
func (r *Reader) Closed() bool { return !r.begun && r.atEnd() }

func (r *Reader) atEnd() bool { return r.at >= len(r.log.Data) || r.log.hasTrailerAt(r.at) }

// Next returns the next record, which the caller must not change. It returns nil at an invalid chunk,
// and at the end, however often it is called there.
func (r *Reader) Next() []byte {
	if r.begun {
		return nil
	}
	var record []byte
	for !r.atEnd() {
		h, valid := r.log.chunkAt(r.at, r.synced)
		if !valid && NextBlock(r.at)-r.at < syncedHeaderSize {
			r.at = NextBlock(r.at) // padding
			continue
		}
		if !valid || h.beginsRecord() == r.begun {
			return nil
		}
		payload := r.log.Data[r.at+h.size() : r.at+h.chunkSize()]
		if h.beginsRecord() {
			record = slices.Clip(payload)
		} else {
			record = append(record, payload...)
		}
		if h.endsRecord() && !isBatch(record) {
			return nil
		}
		r.at, r.synced, r.begun = r.at+h.chunkSize(), h.synced, !h.endsRecord()
		if h.endsRecord() {
			return record
		}
	}
	return nil
}

// NextAfterDamage returns the first readable record after the chunk at which Next has stopped, or nil.
func (r *Reader) NextAfterDamage() []byte {
	for !r.atEnd() {
		if !r.begun { // else this chunk may begin the next record
			r.skip()
		}
		r.begun = false
		if record := r.Next(); record != nil {
			return record
		}
	}
	return nil
}

// skip moves to the next place where the writer can have put a header.
func (r *Reader) skip() {
	l, at := r.log, r.at
	h, valid := l.chunkAt(at, r.synced)
	if valid {
		r.at, r.synced = at+h.chunkSize(), h.synced
		return
	}
	r.at = NextBlock(at)
	h, isHeader := l.headerAt(at)
	if isHeader && h.number == uint32(l.Number) {
		size := SizeByChecksum(l.restOfBlock(at))
		if size == 0 {
			size = h.chunkSize()
		}
		if at+size <= r.at {
			r.at = at + size
			return
		}
	}
	// The header is missing, so the next one may be anywhere. Only the secret tells it from a value.
	isOfEarlierUse := at%BlockSize == 0 && isHeader && l.isIntact(at, h)
	if !IsSecret(l.Number) || isOfEarlierUse {
		return
	}
	for next := at + 1; next < r.at; next++ {
		if _, valid := l.chunkAt(next, r.synced); valid || l.hasTrailerAt(next) {
			r.at = next
			return
		}
	}
}

// isBatch reports whether a record has the form of one of Pebble's batches.
func isBatch(record []byte) bool {
	h, ok := batchrepr.ReadHeader(record)
	if !ok {
		return false
	}
	var count uint32
	for entries := batchrepr.Read(record); ; {
		kind, _, _, more, err := entries.Next()
		if !more {
			return err == nil && count == h.Count
		}
		if kind != pebble.InternalKeyKindLogData {
			count++
		}
	}
}
