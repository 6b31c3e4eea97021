package storage

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// checkedFS fails the read of a damaged block before Pebble sees the block.
//
// At each checksum mismatch, Pebble flips each bit of the block's first 40 KiB in turn and sums the
// whole block again, only to word its error. That takes seconds for a value of 128 KiB and minutes
// for one of 16 MiB, and no option turns it off. A second sum of every block costs far less.
type checkedFS struct{ vfs.FS }

// Open is vfs.FS's.
func (c checkedFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := c.FS.Open(name, options...)
	if err != nil || filepath.Ext(name) != ".sst" {
		return file, err
	}
	return &checkedTable{File: file, name: name}, nil
}

// Unwrap is vfs.FS's.
func (c checkedFS) Unwrap() vfs.FS { return c.FS }

type checkedTable struct {
	vfs.File
	name string
}

// ReadAt is vfs.File's. A footer or a copied span has no checksum at its end, and only the stack tells
// those reads from that of a block. If Pebble renames the function, damage is slow again, but still found.
func (t *checkedTable) ReadAt(p []byte, offset int64) (int, error) {
	n, err := t.File.ReadAt(p, offset)
	if err != nil || n < block.TrailerLen || hasValidChecksum(p) || !calledBy("sstable/block.(*Reader).doRead") {
		return n, err
	}
	return n, fmt.Errorf("file %s: block %d/%d: checksum mismatch: %w", filepath.Base(t.name), offset, n-block.TrailerLen, pebble.ErrCorruption)
}

// hasValidChecksum checks a block with its trailer, which ends with LevelDB's masked CRC-32C.
func hasValidChecksum(b []byte) bool {
	end := len(b) - 4
	sum := crc32.Checksum(b[:end], castagnoli)
	return binary.LittleEndian.Uint32(b[end:]) == (sum>>15|sum<<17)+0xa282ead8
}
