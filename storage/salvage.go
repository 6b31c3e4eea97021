package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/block/blockkind"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// A store is salvaged below Pebble: among the links to its files, each damaged table file is replaced
// by a copy of its readable blocks. So damage costs exactly the keys in the damaged blocks, whatever
// lies between them in other files, and everything above reads the store as if it were intact.

// liveTables names the table files of a store. Its directory may also have unfinished ones.
func liveTables(db *pebble.DB) (names []string, err error) {
	levels, err := db.SSTables()
	for _, table := range slices.Concat(levels...) {
		names = append(names, table.BackingSSTNum.String()+".sst")
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// salvageTables checks some table files in a directory of links, replaces the damaged ones, and
// returns their names.
func salvageTables(links string, names []string, options *pebble.Options) (damaged []string, err error) {
	options = options.Clone()
	options.EnsureDefaults()
	for _, name := range names {
		replaced, err := salvageTable(filepath.Join(links, name), options)
		if err != nil {
			return nil, fmt.Errorf("storage: salvage %s: %w", name, err)
		}
		if replaced {
			damaged = append(damaged, name)
		}
	}
	return damaged, nil
}

// salvageTable takes any error of reading for damage: a failing disk reports some as I/O errors.
func salvageTable(link string, options *pebble.Options) (replaced bool, err error) {
	file, err := options.FS.Open(link)
	if errors.Is(err, fs.ErrNotExist) {
		return true, replaceTable(link, nil, options)
	}
	if err != nil {
		return false, err
	}
	readable, err := sstable.NewSimpleReadable(file)
	if err != nil {
		return false, errors.Join(err, file.Close())
	}
	reader, err := sstable.NewReader(context.Background(), readable, options.MakeReaderOptions())
	if err != nil { // without its footer and metadata, no block of a file can be found
		return true, errors.Join(readable.Close(), replaceTable(link, nil, options))
	}
	defer reader.Close()
	if reader.ValidateBlockChecksums() == nil {
		return false, nil
	}
	return true, replaceTable(link, reader, options)
}

// replaceTable puts a table with what a reader can read in the place of a link; without a reader, an
// empty one. Keys keep their sequence numbers, so they shadow and are shadowed as before.
func replaceTable(link string, reader *sstable.Reader, options *pebble.Options) error {
	// Writing through the link would change the data directory.
	if err := os.Remove(link); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return temporaryError(err)
	}
	file, err := options.FS.Create(link, vfs.WriteCategoryUnspecified)
	if err != nil {
		return temporaryError(err)
	}
	format := formatMajorVersion.MaxTableFormat()
	writer := sstable.NewRawWriter(objstorageprovider.NewFileWritable(file), options.MakeWriterOptions(0, format))
	if reader != nil {
		err = copyReadableKeys(writer, reader)
		if err == nil {
			err = copyRangeDeletions(writer, reader)
		}
	}
	if err := cmp.Or(err, writer.Close()); err != nil {
		return temporaryError(err)
	}
	return nil
}

// copyReadableKeys goes on with the next block after each that cannot be read. It returns only
// errors of the writer.
func copyReadableKeys(writer sstable.RawWriter, reader *sstable.Reader) error {
	ends := blockEnds(reader)
	for from := []byte(nil); ; {
		failedAt, failed, err := copyKeysFrom(writer, reader, from)
		next, _ := slices.BinarySearchFunc(ends, failedAt, bytes.Compare)
		if err != nil || !failed || next == len(ends) {
			return err
		}
		from = append(slices.Clip(ends[next]), 0)
	}
}

// copyKeysFrom copies keys until the end of the table, or until a read fails. failedAt is then after
// all keys that were copied, and not before from.
func copyKeysFrom(writer sstable.RawWriter, reader *sstable.Reader, from []byte) (failedAt []byte, failed bool, err error) {
	failedAt = bytes.Clone(from)
	iter, err := reader.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return failedAt, true, nil
	}
	defer iter.Close() // its error is that of the failed read
	for kv := iter.SeekGE(from, 0); kv != nil; kv = iter.Next() {
		failedAt = append(append(failedAt[:0], kv.K.UserKey...), 0)
		value, _, err := kv.Value(nil)
		if err != nil {
			continue // it lies in a damaged block of values
		}
		if err := writer.Add(kv.K, value, false); err != nil {
			return nil, false, err
		}
	}
	return failedAt, iter.Error() != nil, nil
}

// blockEnds returns an upper bound of each data block's keys, in order. It returns none if the index
// is damaged: only what precedes the first failure is copied then.
func blockEnds(reader *sstable.Reader) (ends [][]byte) {
	layout, err := reader.Layout()
	if err != nil || !layout.Format.BlockColumnar() {
		return nil
	}
	noMetadata := func(*block.Metadata, []byte) error { return nil }
	for _, handle := range layout.Index {
		index, err := reader.BlockReader().Read(context.Background(), block.NoReadEnv, nil, handle, blockkind.Metadata, noMetadata)
		if err != nil {
			return ends
		}
		var iter colblk.IndexIter
		if iter.Init(reader.Comparer, index.BlockData(), sstable.NoTransforms) == nil {
			for ok := iter.First(); ok; ok = iter.Next() {
				ends = append(ends, bytes.Clone(iter.Separator()))
			}
		}
		index.Release()
	}
	return ends
}

// copyRangeDeletions copies them if they can be read. It returns only errors of the writer.
func copyRangeDeletions(writer sstable.RawWriter, reader *sstable.Reader) error {
	iter, err := reader.NewRawRangeDelIter(context.Background(), sstable.NoFragmentTransforms, sstable.NoReadEnv)
	if err != nil || iter == nil {
		return nil
	}
	defer iter.Close()
	for span, _ := iter.First(); span != nil; span, _ = iter.Next() { // their one block is in memory
		if err := writer.EncodeSpan(span.Clone()); err != nil {
			return err
		}
	}
	return nil
}
