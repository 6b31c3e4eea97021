package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// keyTrailerLen is what Pebble adds to each key that it counts in a table's RawKeySize.
const keyTrailerLen = 8

// garbage is how many bytes of some table files a compaction would free, of how many.
type garbage struct{ bytes, of uint64 }

// nextRegion finds the first region that ends after a key; ok is false if there is none.
//
// A region is what one compaction reclaims: the keys of one file of the deepest level that has
// any there, as far as no deeper file has them. It may begin before from, because a compaction
// rewrites that file whole.
func nextRegion(levels [][]pebble.SSTableInfo, from []byte) (region Span, ok bool) {
	var floor []byte // where the files of deeper levels end that lie before from
	for _, level := range slices.Backward(levels) {
		deeper := floor
		for i := range level {
			file := fileSpan(&level[i])
			file.Lower = later(deeper, file.Lower)
			switch {
			case bytes.Compare(file.Upper, from) <= 0:
				floor = later(file.Upper, floor)
			case !ok:
				region = file
				ok = true
			case bytes.Compare(later(file.Lower, from), region.Lower) < 0:
				// The file has keys in the gap that deeper levels leave before their next file.
				if bytes.Compare(region.Lower, file.Upper) < 0 {
					file.Upper = region.Lower
				}
				region = file
			}
		}
	}
	return region, ok
}

// fileSpan contains all keys of a table file.
func fileSpan(t *pebble.SSTableInfo) Span {
	if t.Largest.IsExclusiveSentinel() {
		return Span{Lower: t.Smallest.UserKey, Upper: t.Largest.UserKey}
	}
	return Span{Lower: t.Smallest.UserKey, Upper: slices.Concat(t.Largest.UserKey, []byte{0})}
}

// measureGarbage compares what the files hold of a region with what a read of it returns.
//
// Pebble's own estimates do not serve. They miss deletions that are still in a memtable, and
// those that are merge operands: a row's tombstone of a few bytes may hide a value of any size.
func measureGarbage(ctx context.Context, db *pebble.DB, region Span) (garbage, error) {
	levels, err := db.SSTables(pebble.WithKeyRangeFilter(region.Lower, region.Upper), pebble.WithProperties(), pebble.WithApproximateSpanBytes())
	if err != nil {
		return garbage{}, err
	}
	var onDisk, uncompressed float64
	for _, t := range slices.Concat(levels...) {
		share := 1.0
		if file := fileSpan(&t); bytes.Compare(file.Lower, region.Lower) < 0 || bytes.Compare(region.Upper, file.Upper) < 0 {
			// The estimate counts whole blocks at both ends, half of which lie outside.
			share = float64(t.ApproximateSpanBytes) / float64(max(1, t.Size))
			share = max(0, share-1/float64(max(1, t.Properties.NumDataBlocks)))
		}
		onDisk += share * float64(t.Size)
		uncompressed += share * float64(t.Properties.RawKeySize+t.Properties.RawValueSize)
	}
	if onDisk < reclaimBytesMin {
		return garbage{of: uint64(onDisk)}, nil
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

// cutFiles lists them.
func (e *Engine) cutFiles() ([]cutFile, error) {
	levels, err := e.rows.SSTables()
	if err != nil {
		return nil, err
	}
	parts := map[string][]pebble.SSTableInfo{}
	for _, t := range slices.Concat(levels...) {
		if t.Virtual {
			name := fmt.Sprintf("%s.sst", t.BackingSSTNum)
			parts[name] = append(parts[name], t)
		}
	}
	var files []cutFile
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		info, err := e.env.FS.Stat(filepath.Join(e.cfg.Dir, rowsDir, name))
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
