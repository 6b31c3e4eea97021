package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// keyTrailerLen is what Pebble adds to each key that it counts in a table's RawKeySize.
const keyTrailerLen = 8

// garbage is how many bytes of some table files a compaction would free, of how many.
type garbage struct{ bytes, of uint64 }

// measureGarbage compares what the files that meet a region hold of it with what a read of it returns.
//
// Pebble's own estimates do not serve. They miss deletions that are still in a memtable, and
// those that are merge operands: a row's tombstone of a few bytes may hide a value of any size.
func measureGarbage(ctx context.Context, db *pebble.DB, dir runs.Directory, files []pebble.SSTableInfo, region Span) (garbage, error) {
	var onDisk, uncompressed float64
	for i := range files {
		stored, raw, err := dir.Weigh(ctx, &files[i], runs.PhysicalSpan(region))
		if err != nil {
			return garbage{}, err
		}
		onDisk += stored
		uncompressed += raw
	}
	if uncompressed == 0 {
		return garbage{}, nil
	}
	live, err := liveBytes(ctx, db, region)
	if err != nil {
		return garbage{}, err
	}
	return garbage{bytes: uint64(onDisk * max(0, 1-float64(live)/uncompressed)), of: uint64(onDisk)}, nil
}

// liveBytes is the uncompressed size of a span with each key merged, and without what is deleted.
func liveBytes(ctx context.Context, db *pebble.DB, s Span) (live uint64, err error) {
	iter, err := db.NewIter(&pebble.IterOptions{LowerBound: s.Lower, UpperBound: s.Upper})
	if err != nil {
		return 0, err
	}
	for ok := iter.First(); ok && ctx.Err() == nil; ok = iter.Next() {
		value := iter.LazyValue()
		live += uint64(len(iter.Key()) + keyTrailerLen + value.Len())
	}
	return live, errors.Join(iter.Close(), ctx.Err())
}

// cutFile is a table file of the row store of which an excise has left parts. It stays on disk
// whole until all of them are rewritten.
type cutFile struct {
	garbage
	parts []pebble.SSTableInfo
}

// cutFiles finds them in a listing.
func (e *eraser) cutFiles(all listing) ([]cutFile, error) {
	parts := map[string][]pebble.SSTableInfo{}
	for _, level := range all {
		for _, t := range level {
			if t.Virtual {
				name := fmt.Sprintf("%s.sst", t.BackingSSTNum)
				parts[name] = append(parts[name], t)
			}
		}
	}
	var files []cutFile
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		info, err := e.dir.fs.Stat(filepath.Join(e.dir.of(rowsDir), name))
		if errors.Is(err, fs.ErrNotExist) {
			continue // compacted meanwhile
		}
		if err != nil {
			return nil, err
		}
		f := cutFile{garbage{bytes: uint64(info.Size()), of: uint64(info.Size())}, parts[name]}
		for _, t := range f.parts {
			f.bytes -= min(f.bytes, t.Size)
		}
		files = append(files, f)
	}
	return files, nil
}
