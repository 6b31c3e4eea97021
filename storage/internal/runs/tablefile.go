package runs

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// This file writes table files beside Pebble, and has Pebble ingest them.
//
// A file is temporary until then. Its writer removes it after a failure, and the next start after a crash.

// Temporary files lie among Pebble's, which ignores them.
const (
	pieceSuffix   = ".piece"
	TrailerSuffix = ".trailer" // filters and a summary
)

// tableBlockSize is so small that a pack mostly has a block to itself.
const tableBlockSize = 4 << 10

// writeBackBytes is how much of a table file is sent to the disk at a time, as Pebble does with its own.
const writeBackBytes = 512 << 10

// IsPiece reports whether a file in the database's directory holds rows or synopses that wait to
// be ingested. It is gone within the time that one piece takes.
func IsPiece(name string) bool { return strings.HasSuffix(name, pieceSuffix) }

// tableDir is where the files wait. It is safe for concurrent use.
type tableDir struct {
	DB      *pebble.DB
	FS      vfs.FS
	Path    string                // of the database
	Options sstable.WriterOptions // that the database can ingest
	Wrote   func(bytes int)       // hears of each key and value

	temps atomic.Uint64 // files so far
}

// tableWriter writes a table file to be ingested. The file is made for the first key. Discard must follow.
type tableWriter struct {
	// BlockSize and Compression may be changed before the first key.
	BlockSize   int
	Compression *sstable.CompressionProfile

	dir      *tableDir
	path     string
	writer   *sstable.Writer // nil before the first key, and after Close
	created  bool
	ingested bool
	err      error // a table that lacks a key must not be completed
}

// New begins an uncompressed file, given pieceSuffix or TrailerSuffix.
func (d *tableDir) New(suffix string) *tableWriter {
	name := fmt.Sprint("seal-", d.temps.Add(1), suffix)
	return &tableWriter{dir: d, path: d.FS.PathJoin(d.Path, name), BlockSize: tableBlockSize, Compression: sstable.NoCompression}
}

// Set adds a key after all earlier ones. An error is final.
func (w *tableWriter) Set(key, value []byte) error {
	if !w.created {
		w.created = true
		w.err = w.create()
	}
	if w.err == nil {
		w.dir.Wrote(len(key) + len(value))
		w.err = w.writer.Set(key, value)
	}
	return w.err
}

func (w *tableWriter) create() error {
	file, err := w.dir.FS.Create(w.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	// Written out in one go, the file would hold up the syncs of the log for as long as that takes.
	file = vfs.NewSyncingFile(file, vfs.SyncingFileOptions{BytesPerSync: writeBackBytes})
	options := w.dir.Options
	options.BlockSize = w.BlockSize
	options.Compression = w.Compression
	options.FilterPolicy = nil
	options.Comparer = withExactIndex(options.Comparer)
	w.writer = sstable.NewWriter(objstorageprovider.NewFileWritable(file), options)
	return nil
}

// withExactIndex makes a block's key in the index its last key. Pebble would choose a shorter one,
// up to the first key of the next block. But that is the last row of the next pack, so a seek for
// one of its earlier rows would first read this block in vain.
func withExactIndex(c *pebble.Comparer) *pebble.Comparer {
	exact := *c
	exact.Separator = func(dst, last, _ []byte) []byte { return append(dst, last...) }
	return &exact
}

// Close completes the file and syncs it.
func (w *tableWriter) Close() error {
	if w.writer != nil {
		if err := w.writer.Close(); w.err == nil {
			w.err = err
		}
		w.writer = nil
	}
	return w.err
}

// Ingest makes closed files a durable part of the database, all or none. They must not overlap.
func (d *tableDir) Ingest(tables ...*tableWriter) error {
	return ingestWith(tables, func(paths []string) error { return d.DB.Ingest(context.Background(), paths) })
}

// IngestInPlaceOf is Ingest, and removes all other keys of a span in the same step. Some table must have a key.
func (d *tableDir) IngestInPlaceOf(span pebble.KeyRange, tables ...*tableWriter) error {
	return ingestWith(tables, func(paths []string) error {
		_, err := d.DB.IngestAndExcise(context.Background(), paths, nil, nil, span)
		return err
	})
}

func ingestWith(tables []*tableWriter, ingest func(paths []string) error) error {
	var paths []string
	for _, w := range tables {
		if w.created {
			paths = append(paths, w.path)
		}
	}
	if len(paths) == 0 {
		return nil
	}
	err := ingest(paths)
	for _, w := range tables {
		w.ingested = err == nil
	}
	return err
}

// Discard removes the file, unless Pebble has taken it.
func (w *tableWriter) Discard() {
	_ = w.Close() // nobody reads it
	if w.created && !w.ingested {
		_ = w.dir.FS.Remove(w.path) // else the next start does
	}
}

// RemoveTemps removes the files that an earlier process has left.
func (d *tableDir) RemoveTemps() error {
	names, err := d.FS.List(d.Path)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !IsPiece(name) && !strings.HasSuffix(name, TrailerSuffix) {
			continue
		}
		if err := d.FS.Remove(d.FS.PathJoin(d.Path, name)); err != nil {
			return err
		}
	}
	return nil
}
