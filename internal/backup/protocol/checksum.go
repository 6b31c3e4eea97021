package protocol

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"math/bits"

	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Checksum counts and hashes a set of rows, in any order.
//
// Cells expire between the time at which a backup is read and the time at which the table is read
// back, and nobody knows the latter in advance. So cells are summed up by class: class k has
// those that expire from 2^(k-1) up to 2^k seconds after a base time, and the last class those
// that never do. Two checksums are compared in the classes of which nothing can have expired.
type Checksum [classes]Class

// Class is one class of a checksum.
type Class struct {
	Rows int64  `json:"r,omitempty"` // whose longest-lived part is of this class
	Hash uint64 `json:"h,omitempty"` // the sum over all rows of the hash of their parts in this class
}

const (
	classes      = 36
	expiredClass = 0 // it stays empty
	lastingClass = classes - 1
)

func classOf(s rowchunk.Stamp, base int64) int {
	switch {
	case s.TTL == 0:
		return lastingClass
	case s.Expired(base):
		return expiredClass
	}
	return min(bits.Len64(uint64(s.Expiry-base)), lastingClass)
}

// Add adds the checksum of other rows.
func (c *Checksum) Add(other *Checksum) {
	for i := range c {
		c[i].Rows += other[i].Rows
		c[i].Hash += other[i].Hash
	}
}

// Rows is the number of rows.
func (c *Checksum) Rows() (rows int64) {
	for i := range c {
		rows += c[i].Rows
	}
	return rows
}

// After returns the classes of which nothing had expired so many seconds after the base time.
func (c Checksum) After(seconds int64) Checksum {
	if seconds > 0 {
		clear(c[:min(bits.Len64(uint64(seconds))+1, lastingClass)])
	}
	return c
}

// Hasher adds the records of one table to checksums. It leaves out what a restore does not
// write: expired cells, and cells of dropped columns.
type Hasher struct {
	table *schema.Table
	base  int64

	hash    hash.Hash
	buffer  []byte
	classes []uint8 // of the cells of one record
}

// NewHasher returns a hasher for a base time, in Unix seconds.
func NewHasher(t *schema.Table, base int64) *Hasher {
	return &Hasher{table: t, base: base, hash: sha256.New()}
}

// Add adds a record to a checksum. It reports whether anything is left of the record, and
// whether anything of it has expired.
func (h *Hasher) Add(sum *Checksum, r *rowchunk.Record) (live, expired bool) {
	var present uint64 // bit k: the record has a part of class k
	if r.HasMarker {
		present |= 1 << classOf(r.Marker, h.base)
	}
	h.classes = h.classes[:0]
	for i := range r.Cells {
		c := &r.Cells[i]
		class := expiredClass
		if c.Column == rowchunk.IngestColumn || h.table.Column(c.Column) != nil {
			class = classOf(c.Stamp, h.base)
			present |= 1 << class
		}
		h.classes = append(h.classes, uint8(class))
	}
	expired = present&(1<<expiredClass) != 0
	present &^= 1 << expiredClass
	if present == 0 {
		return false, expired
	}
	sum[bits.Len64(present)-1].Rows++
	for ; present != 0; present &= present - 1 {
		class := bits.TrailingZeros64(present)
		sum[class].Hash += h.hashClass(r, class)
	}
	return true, expired
}

// hashClass hashes a record's key, and its parts of one class.
func (h *Hasher) hashClass(r *rowchunk.Record, class int) uint64 {
	h.hash.Reset()
	h.buffer = h.buffer[:0]
	for _, value := range r.Partition {
		h.addBytes(value)
	}
	h.addNumber(int64(len(r.Clustering))) // a table with static rows has clustering columns
	for _, value := range r.Clustering {
		h.addBytes(value)
	}
	if r.HasMarker && classOf(r.Marker, h.base) == class {
		h.addNumber(-1) // no column
		h.addStamp(r.Marker)
	}
	for i := range r.Cells {
		if c := &r.Cells[i]; int(h.classes[i]) == class {
			h.addNumber(int64(c.Column))
			h.addStamp(c.Stamp)
			h.addNumber(c.Ingested)
			h.addBytes(c.Element)
			h.addBytes(c.Value)
		}
	}
	h.flush()
	return binary.BigEndian.Uint64(h.hash.Sum(h.buffer))
}

func (h *Hasher) addNumber(n int64) { h.buffer = binary.AppendVarint(h.buffer, n) }

func (h *Hasher) addStamp(s rowchunk.Stamp) {
	h.addNumber(s.Timestamp)
	h.addNumber(int64(s.TTL))
	h.addNumber(s.Expiry)
}

// addBytes collects short values, because each write to the hash has a fixed cost.
func (h *Hasher) addBytes(value []byte) {
	const bufferBytes = 4 << 10
	h.addNumber(int64(len(value)))
	if len(h.buffer)+len(value) <= bufferBytes {
		h.buffer = append(h.buffer, value...)
		return
	}
	h.flush()
	h.hash.Write(value)
}

func (h *Hasher) flush() {
	h.hash.Write(h.buffer)
	h.buffer = h.buffer[:0]
}
