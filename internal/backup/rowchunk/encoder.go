package rowchunk

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/dunlindb/dunlin/internal/process/elastic"
)

// TargetBytes is the uncompressed size at which a chunk should be finished. Larger chunks
// hardly compress better.
const TargetBytes = 1 << 20

// MaxBytes limits a chunk before compression, so that a damaged length cannot exhaust a
// reader's memory. Only a single large row takes a chunk far beyond TargetBytes.
const MaxBytes = 256 << 20

// MaxPooledBytes is the largest chunk whose buffers are worth keeping for the next one.
const MaxPooledBytes = 4 << 20

// compressor is a zstd encoder with a buffer for its output, whose size is not known beforehand.
type compressor struct {
	*zstd.Encoder
	output bytes.Buffer
}

// blockBytes is the size of a zstd block at the fastest level.
const blockBytes = 64 << 10

// compress appends one frame to dst. It works block by block: a whole chunk takes milliseconds.
func (c *compressor) compress(dst, raw []byte, worker *elastic.Worker) ([]byte, error) {
	c.output.Reset()
	c.ResetContentSize(&c.output, int64(len(raw)))
	for block := range slices.Chunk(raw, blockBytes) {
		if _, err := c.Write(block); err != nil {
			return dst, err
		}
		worker.DidBlock()
	}
	if err := c.Close(); err != nil {
		return dst, err
	}
	return append(dst, c.output.Bytes()...), nil
}

// compressors has one for each chunk that is being compressed, so the callers' limits on their
// concurrency also limit its memory. The default level would take a quarter more CPU for a backup,
// and save 1 or 2 % of its size.
var compressors = sync.Pool{New: func() any {
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(TargetBytes),
		zstd.WithAllLitEntropyCompression(true), // or this level stores random text as it is
		zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true))
	if err != nil {
		panic("rowchunk: invalid zstd options: " + err.Error())
	}
	return &compressor{Encoder: encoder}
}}

// Encoder collects records into chunks. The zero value is ready for use.
type Encoder struct {
	raw       []byte
	rows      int
	partition []byte // of the previous record, encoded
	scratch   []byte
	timestamp int64 // of the previous record
}

// Add appends a record to the chunk, and does not refer to it afterwards.
func (e *Encoder) Add(r *Record) {
	e.scratch = appendValues(e.scratch[:0], r.Partition)
	samePartition := e.rows > 0 && bytes.Equal(e.scratch, e.partition)
	b := append(e.raw, flag(r.Static, recordStatic)|flag(samePartition, recordSamePartition)|flag(r.HasMarker, recordMarker))
	if !samePartition {
		b = append(b, e.scratch...)
		e.partition, e.scratch = e.scratch, e.partition
	}
	if !r.Static {
		b = appendValues(b, r.Clustering)
	}
	base := r.base()
	b = appendStamp(b, base, e.timestamp)
	b = binary.AppendUvarint(b, uint64(len(r.Cells)))
	for i := range r.Cells {
		b = appendCell(b, &r.Cells[i], base)
	}
	e.raw = b
	e.timestamp = base.Timestamp
	e.rows++
}

// Grow reserves memory for about so many more bytes of records.
func (e *Encoder) Grow(bytes int) { e.raw = slices.Grow(e.raw, bytes) }

// Rows is the number of records in the chunk.
func (e *Encoder) Rows() int { return e.rows }

// Size is the chunk's size before compression.
func (e *Encoder) Size() int { return len(e.raw) }

// Raw returns the chunk before compression. It is valid until the encoder is next changed.
func (e *Encoder) Raw() []byte { return e.raw }

// Reset starts a new chunk.
func (e *Encoder) Reset() {
	e.raw = e.raw[:0]
	e.rows = 0
	e.timestamp = 0
}

// Finish appends the compressed chunk to dst, and starts a new one.
func (e *Encoder) Finish(dst []byte) ([]byte, error) { return e.FinishInSlices(dst, nil) }

// FinishInSlices is Finish on a node, where the worker gives way to requests.
func (e *Encoder) FinishInSlices(dst []byte, worker *elastic.Worker) ([]byte, error) {
	defer e.Reset()
	if len(e.raw) > MaxBytes {
		return dst, fmt.Errorf("a row of about %d MiB is too large for a backup: the limit is %d MiB", len(e.raw)>>20, MaxBytes>>20)
	}
	c := compressors.Get().(*compressor)
	if len(e.raw) <= MaxPooledBytes {
		defer compressors.Put(c)
	}
	return c.compress(dst, e.raw, worker)
}

func appendCell(b []byte, c *Cell, base Stamp) []byte {
	ownStamp := c.Stamp != base
	hasElement := c.Element != nil && c.Column != IngestColumn
	b = binary.AppendUvarint(b, uint64(c.Column))
	b = append(b, flag(ownStamp, cellOwnStamp)|flag(hasElement, cellElement))
	if ownStamp {
		b = appendStamp(b, c.Stamp, base.Timestamp)
	}
	if c.Column == IngestColumn {
		return binary.AppendVarint(b, c.Ingested-c.Timestamp)
	}
	if hasElement {
		b = appendBytes(b, c.Element)
	}
	return appendBytes(b, c.Value)
}

// appendStamp writes differences, which repeat from row to row and so compress to nothing.
// They may overflow: the decoder's sums then overflow back.
func appendStamp(b []byte, s Stamp, previous int64) []byte {
	b = binary.AppendVarint(b, s.Timestamp-previous)
	b = binary.AppendUvarint(b, uint64(s.TTL))
	if s.TTL == 0 {
		return b
	}
	return binary.AppendVarint(b, s.Expiry-s.Timestamp/microsPerSecond)
}

func appendValues(b []byte, values [][]byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(values)))
	for _, value := range values {
		b = appendBytes(b, value)
	}
	return b
}

func appendBytes(b, value []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(value))), value...)
}

func flag(set bool, bit byte) byte {
	if set {
		return bit
	}
	return 0
}
