package rowchunk

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// ErrCorrupt means that bytes are not a chunk of this format.
var ErrCorrupt = errors.New("malformed chunk")

var decompressor = sync.OnceValue(func() *zstd.Decoder {
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(MaxBytes), zstd.WithDecoderConcurrency(max(runtime.GOMAXPROCS(0), 2)))
	if err != nil {
		panic("rowchunk: invalid zstd options: " + err.Error())
	}
	return decoder
})

// Decoder reads the records of a chunk. The zero value is ready for Reset.
//
//	if err := d.Reset(chunk); err != nil { … }
//	for d.Next() { use(d.Record()) }
//	if err := d.Err(); err != nil { … }
type Decoder struct {
	raw       []byte
	in        varint.Reader
	record    Record
	started   bool  // a record was read, whose partition the next one may share
	timestamp int64 // of the previous record
	err       error
}

// Reset decompresses a chunk, and does not refer to it afterwards.
func (d *Decoder) Reset(chunk []byte) error {
	raw, err := decompressor().DecodeAll(chunk, d.raw[:0])
	if err != nil {
		d.ResetRaw(nil)
		d.err = fmt.Errorf("%w: %v", ErrCorrupt, err)
		return d.err
	}
	d.raw = raw
	d.ResetRaw(raw)
	return nil
}

// ResetRaw starts on a chunk that is not compressed. Records alias it.
func (d *Decoder) ResetRaw(raw []byte) {
	d.in = varint.NewReader(raw)
	d.started = false
	d.timestamp = 0
	d.err = nil
}

// Raw returns the chunk that a successful Reset has decompressed. Each value is a part of it.
func (d *Decoder) Raw() []byte { return d.raw }

// Record is what Next has read. Its slices are reused by Next, and its bytes by Reset.
func (d *Decoder) Record() *Record { return &d.record }

// AtEnd reports whether no record follows the one that Next has read.
func (d *Decoder) AtEnd() bool { return d.in.Len() == 0 }

// Err is why Next has returned false before the end of the chunk.
func (d *Decoder) Err() error { return d.err }

// Next reads a record, and reports whether there was one.
func (d *Decoder) Next() bool {
	if d.err != nil || d.in.Len() == 0 {
		return false
	}
	r := &d.record
	flags := d.flags(recordFlags)
	if flags&recordSamePartition == 0 {
		r.Partition = d.values(r.Partition[:0])
	} else if !d.started {
		d.fail("the first record has no partition key")
	}
	r.Static = flags&recordStatic != 0
	r.Clustering = r.Clustering[:0]
	if !r.Static {
		r.Clustering = d.values(r.Clustering)
	}
	base := d.stamp(d.timestamp)
	r.HasMarker = flags&recordMarker != 0
	r.Marker = Stamp{}
	if r.HasMarker {
		r.Marker = base
	}
	r.Cells = r.Cells[:0]
	for n := d.in.UpTo(uint64(d.in.Len())); n > 0 && !d.in.Failed(); n-- {
		r.Cells = append(r.Cells, d.cell(base))
	}
	if d.in.Failed() {
		d.fail("a field is cut off or too large")
	}
	d.started = true
	d.timestamp = base.Timestamp
	return d.err == nil
}

func (d *Decoder) cell(base Stamp) Cell {
	c := Cell{Column: uint16(d.in.UpTo(math.MaxUint16)), Stamp: base}
	flags := d.flags(cellFlags)
	if flags&cellOwnStamp != 0 {
		c.Stamp = d.stamp(base.Timestamp)
	}
	if c.Column == IngestColumn {
		c.Ingested = c.Timestamp + d.in.Varint()
		return c
	}
	if flags&cellElement != 0 {
		c.Element = d.bytes()
	}
	c.Value = d.bytes()
	return c
}

func (d *Decoder) stamp(previous int64) Stamp {
	s := Stamp{Timestamp: previous + d.in.Varint()}
	s.TTL = uint32(d.in.UpTo(math.MaxUint32))
	if s.TTL > 0 {
		s.Expiry = s.Timestamp/microsPerSecond + d.in.Varint()
	}
	return s
}

func (d *Decoder) values(dst [][]byte) [][]byte {
	for n := d.in.UpTo(math.MaxUint16); n > 0 && !d.in.Failed(); n-- {
		dst = append(dst, d.bytes())
	}
	return dst
}

func (d *Decoder) bytes() []byte { return d.in.Take(d.in.UpTo(MaxBytes)) }

func (d *Decoder) flags(known byte) byte {
	flags := d.in.Byte()
	if flags&^known != 0 {
		d.fail("flags are unknown")
		return 0
	}
	return flags
}

// fail keeps the first reason. All reads then return zero values, so Next checks only once.
func (d *Decoder) fail(reason string) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: %s", ErrCorrupt, reason)
	}
	d.in.Fail()
}
