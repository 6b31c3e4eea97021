package runs

import (
	"bytes"
	"errors"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// boundsCheck reads what the excises of one Cut will read. An excise would take a block that it cannot
// read at a bound for the end of the file.
type boundsCheck struct {
	db  *pebble.DB
	dir Directory
	// files are listed once, since a Cut has spans in each source. A file that is newer was just written.
	files []pebble.SSTableInfo
}

func (s *Store) newBoundsCheck() (*boundsCheck, error) {
	levels, err := s.db.SSTables()
	dir := Directory{FS: s.env.FS, Path: s.env.Dir, Reader: s.env.Reader}
	return &boundsCheck{db: s.db, dir: dir, files: slices.Concat(levels...)}, err
}

// check reads the keys on both sides of a physical span, within another.
//
// The read through the store reports damage like any other, and leaves the blocks in the cache for the excise.
// It is not enough, because it seeks past the blocks under a range deletion, and an excise does not.
func (c *boundsCheck) check(span, within PhysicalSpan) error {
	iter, err := c.db.NewIter(&pebble.IterOptions{LowerBound: within.Lower, UpperBound: within.Upper})
	if err != nil {
		return err
	}
	if iter.SeekLT(span.Lower) || iter.Error() == nil {
		iter.SeekGE(span.Upper)
	}
	if err := iter.Close(); err != nil { // with the error of the seek
		return err
	}
	return c.checkFiles(span)
}

// checkFiles reads the bounds in each file of which the excise leaves a part.
func (c *boundsCheck) checkFiles(span PhysicalSpan) error {
	for i := range c.files {
		file := &c.files[i]
		if !splits(span.Lower, file) && !splits(span.Upper, file) {
			continue
		}
		r := levelReader{dir: c.dir, span: span, empty: true}
		err := r.readFile(file, nil)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a compaction has replaced a file that is gone
			return err
		}
	}
	return nil
}

// splits reports whether a file has keys both before a key, and from that key on.
func splits(key []byte, file *pebble.SSTableInfo) bool {
	if bytes.Compare(key, file.Smallest.UserKey) <= 0 {
		return false
	}
	order := bytes.Compare(key, file.Largest.UserKey)
	return order < 0 || (order == 0 && !file.Largest.IsExclusiveSentinel())
}
