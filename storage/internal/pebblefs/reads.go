package pebblefs

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/sectors"
)

// checkedReads deals with a read that fails, or that returns wrong bytes, before Pebble sees the result.
// It covers table files, and the logs that unsealed rows are read from. A start reads a log with Read,
// which is not checked.
type checkedReads struct {
	vfs.FS
	sectors *sectors.Watch // nil: read errors are neither retried nor classified
	fatal   func(error)
}

// Open is vfs.FS's.
func (c *checkedReads) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := c.FS.Open(path, options...)
	kind := filepath.Ext(path)
	if err != nil || (kind != ".sst" && kind != ".log") {
		return file, err
	}
	return &checkedFile{File: file, fs: c, path: path, isTable: kind == ".sst"}, nil
}

// Unwrap is vfs.FS's.
func (c *checkedReads) Unwrap() vfs.FS { return c.FS }

type checkedFile struct {
	vfs.File
	fs      *checkedReads
	path    string
	isTable bool
}

// ReadAt is vfs.File's. It fails the read of a damaged block.
//
// At each checksum mismatch, Pebble flips each bit of the block's first 40 KiB in turn and sums the
// whole block again, only to word its error. That takes seconds for a value of 128 KiB and minutes
// for one of 16 MiB, and no option turns it off. A second sum of every block costs far less.
func (f *checkedFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.read(p, offset)
	if err != nil || !f.isTable || n < block.TrailerLen || hasValidChecksum(p) || !readingBlock() {
		return n, err
	}
	err = fmt.Errorf("file %s: block %d/%d: checksum mismatch: %w", filepath.Base(f.path), offset, n-block.TrailerLen, pebble.ErrCorruption)
	f.stopExcise(err)
	return n, err
}

// read tries only twice, because a disk may take seconds to give up on a sector. A repair reads the
// block again before it drops the block.
func (f *checkedFile) read(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	watched := f.fs.sectors != nil
	if watched && errors.Is(err, syscall.EIO) {
		n, err = f.File.ReadAt(p, offset)
	}
	if err == nil {
		return n, nil
	}
	f.stopExcise(err)
	if !watched || !errors.Is(err, syscall.EIO) {
		return n, err
	}
	return n, f.fs.sectors.Classify(f.path, offset, len(p), err)
}

// stopExcise does not return if an excise has made the read that has failed. An excise ignores an error of
// the seeks that find what is left of a file, and would remove the rest of the file without a trace.
// Callers read the bounds first, so the error has only just begun.
func (f *checkedFile) stopExcise(err error) {
	if excising() {
		f.fs.fatal(fmt.Errorf("storage: cannot read %s while part of it is removed; stopping, so that its other rows stay: %w", f.path, err))
		runtime.Goexit()
	}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// hasValidChecksum checks a block with its trailer, which ends with LevelDB's masked CRC-32C.
func hasValidChecksum(b []byte) bool {
	end := len(b) - 4
	sum := crc32.Checksum(b[:end], castagnoli)
	return binary.LittleEndian.Uint32(b[end:]) == (sum>>15|sum<<17)+0xa282ead8
}

// The two searches of the call stack. Pebble gives a file's ReadAt no context, and no event precedes
// either read. A read that succeeds with a valid checksum makes no search.

// readingBlock tells a block from a footer or a copied span, which have no checksum at their ends. To
// recognize those instead would turn each new kind of read into damage. This way, if Pebble renames the
// function, damage is only slow again.
func readingBlock() bool { return calledBy(16, "sstable/block.(*Reader).doRead") }

// excising reports whether the caller seeks the new bounds of a file. A flag around each excise would
// not do: it would end the node for the failed read of any other goroutine.
func excising() bool {
	return calledBy(callersMax, "pebble/v2.determineLeftTableBounds", "pebble/v2.determineRightTableBounds")
}

const callersMax = 128

// calledBy reports whether one of some functions, given by the ends of their names, is among so many
// of the nearest callers.
func calledBy(nearest int, functions ...string) bool {
	var callers [callersMax]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:nearest])])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if slices.ContainsFunc(functions, func(f string) bool { return strings.HasSuffix(frame.Function, f) }) {
			return true
		}
	}
	return false
}
