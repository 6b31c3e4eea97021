package runs

import (
	"context"
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
)

// Temporary files lie among Pebble's, which ignores them.
const (
	pieceSuffix   = ".piece"
	trailerSuffix = ".trailer" // filters and a summary
)

// blockSize is so small that a pack mostly has a block to itself.
const blockSize = 4 << 10

// synopsisBlockSize is for files that searches read from end to end.
const synopsisBlockSize = 32 << 10

// writeBackBytes is how much of a table file is sent to the disk at a time, as Pebble does with its own.
const writeBackBytes = 512 << 10

// IsPiece reports whether a file in the database's directory holds rows or synopses that wait to
// be ingested. It is gone within the time that one piece takes.
func IsPiece(name string) bool { return strings.HasSuffix(name, pieceSuffix) }

// tableWriter writes a table file to be ingested. The file is made for the first key.
type tableWriter struct {
	store       *Store
	path        string
	blockSize   int
	compression *sstable.CompressionProfile
	writer      *sstable.Writer // nil before the first key, and after close
	created     bool
	ingested    bool
	err         error // a table that lacks a key must not be completed
}

func (s *Store) newTable(suffix string) *tableWriter {
	name := fmt.Sprint("seal-", s.temps.Add(1), suffix)
	return &tableWriter{store: s, path: s.env.FS.PathJoin(s.env.Dir, name), blockSize: blockSize, compression: sstable.NoCompression}
}

// newSynopsisTable compresses synopses that have details. Keys, names and dictionaries recur in a
// block, and removing them pays for most of the details. The filters do not shrink, so the whole
// block may gain too little for Pebble's own threshold.
func (s *Store) newSynopsisTable() *tableWriter {
	t := s.newTable(pieceSuffix)
	t.blockSize = synopsisBlockSize
	if s.synopsisVersion() >= synopsis.Version2 {
		t.compression = new(*sstable.FastestCompression)
		t.compression.MinReductionPercent = 3
	}
	return t
}

func (t *tableWriter) set(key, value []byte) error {
	if !t.created {
		t.created = true
		t.err = t.create()
	}
	if t.err == nil {
		t.store.env.Wrote(len(key) + len(value))
		t.err = t.writer.Set(key, value)
	}
	return t.err
}

func (t *tableWriter) create() error {
	file, err := t.store.env.FS.Create(t.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	// Written out in one go, the file would hold up the syncs of the log for as long as that takes.
	file = vfs.NewSyncingFile(file, vfs.SyncingFileOptions{BytesPerSync: writeBackBytes})
	options := t.store.env.Table
	options.BlockSize = t.blockSize
	options.Compression = t.compression
	options.FilterPolicy = nil
	options.Comparer = withExactIndex(options.Comparer)
	t.writer = sstable.NewWriter(objstorageprovider.NewFileWritable(file), options)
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

// close completes the file and syncs it.
func (t *tableWriter) close() error {
	if t.writer != nil {
		if err := t.writer.Close(); t.err == nil {
			t.err = err
		}
		t.writer = nil
	}
	return t.err
}

// ingest makes closed files a durable part of the database, all or none. They must not overlap.
func (s *Store) ingest(tables ...*tableWriter) error {
	return ingestWith(tables, func(paths []string) error { return s.db.Ingest(context.Background(), paths) })
}

// ingestInPlaceOf is ingest, and removes all other keys of a span in the same step. Some table must have a key.
func (s *Store) ingestInPlaceOf(span PhysicalSpan, tables ...*tableWriter) error {
	return ingestWith(tables, func(paths []string) error {
		_, err := s.db.IngestAndExcise(context.Background(), paths, nil, nil, pebble.KeyRange{Start: span.Lower, End: span.Upper})
		return err
	})
}

func ingestWith(tables []*tableWriter, ingest func(paths []string) error) error {
	var paths []string
	for _, t := range tables {
		if t.created {
			paths = append(paths, t.path)
		}
	}
	if len(paths) == 0 {
		return nil
	}
	err := ingest(paths)
	for _, t := range tables {
		t.ingested = err == nil
	}
	return err
}

// discard removes the file, unless Pebble has taken it.
func (t *tableWriter) discard() {
	_ = t.close() // nobody reads it
	if t.created && !t.ingested {
		_ = t.store.env.FS.Remove(t.path) // else the next start does
	}
}

func (s *Store) removeTemps() error {
	names, err := s.env.FS.List(s.env.Dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !IsPiece(name) && !strings.HasSuffix(name, trailerSuffix) {
			continue
		}
		if err := s.env.FS.Remove(s.env.FS.PathJoin(s.env.Dir, name)); err != nil {
			return err
		}
	}
	return nil
}
