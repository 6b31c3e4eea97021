package runs

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Directory reads single table files of a database, beside Pebble and its caches. A file that a
// compaction has removed since it was listed fails with fs.ErrNotExist.
type Directory struct {
	FS     vfs.FS
	Path   string
	Reader sstable.ReaderOptions
}

func (d Directory) open(info *pebble.SSTableInfo) (*sstable.Reader, error) {
	file, err := d.FS.Open(d.FS.PathJoin(d.Path, fmt.Sprintf("%s.sst", info.BackingSSTNum)))
	if err != nil {
		return nil, err
	}
	readable, err := sstable.NewSimpleReadable(file)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	reader, err := sstable.NewReader(context.Background(), readable, d.Reader)
	if err != nil {
		_ = readable.Close() // it was only read
	}
	return reader, err
}

// Weigh estimates the bytes that a file has of a span: on disk, and as uncompressed keys and values.
// It reads no data block.
func (d Directory) Weigh(ctx context.Context, info *pebble.SSTableInfo, span PhysicalSpan) (onDisk, raw float64, err error) {
	file, err := d.open(info)
	if err != nil {
		return 0, 0, err
	}
	defer file.Close() // it was only read
	properties, err := file.ReadPropertiesBlock(ctx, nil)
	if err != nil {
		return 0, 0, err
	}
	size := float64(file.BlockReader().Readable().Size())
	onDisk = float64(info.Size)
	bounds := boundsOf(info)
	if part := bounds.intersect(span); string(part.Lower) != string(bounds.Lower) || string(part.Upper) != string(bounds.Upper) {
		blocks, err := file.EstimateDiskUsage(part.Lower, part.Upper, sstable.NoReadEnv)
		if err != nil {
			return 0, 0, err
		}
		// The estimate counts whole blocks at both ends, half of which lie outside.
		onDisk = max(0, float64(blocks)-size/float64(max(1, properties.NumDataBlocks)))
	}
	return onDisk, onDisk / size * float64(properties.RawKeySize+properties.RawValueSize), nil
}

// Change is an entry of a file, which may hide the entries that older files have in its span.
type Change struct {
	PhysicalSpan
	Value   []byte
	Deletes bool // it is a deletion of a key or of a range
	Merges  bool // Value is a merge operand
}

// Changes yields all entries of a file. Their bytes may be kept.
func (d Directory) Changes(ctx context.Context, info *pebble.SSTableInfo, yield func(Change)) error {
	file, err := d.open(info)
	if err != nil {
		return err
	}
	defer file.Close() // it was only read
	var ranges levelReader
	if err := ranges.readDeletions(file, boundsOf(info)); err != nil {
		return err
	}
	for _, r := range ranges.deletions {
		yield(Change{PhysicalSpan: r.PhysicalSpan, Deletes: true})
	}
	err = walkFile(file, boundsOf(info), false, func(e entry) bool {
		merges := e.kind == pebble.InternalKeyKindMerge
		sets := e.kind == pebble.InternalKeyKindSet || e.kind == pebble.InternalKeyKindSetWithDelete
		yield(Change{PhysicalSpan: PhysicalSpan(keySpan(e.key)), Value: e.value, Deletes: !merges && !sets, Merges: merges})
		return ctx.Err() == nil
	})
	return errors.Join(err, ctx.Err())
}
