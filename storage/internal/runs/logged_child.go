package runs

import (
	"bytes"
	"math"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
)

// This file moves the child of an Iter through a logged generation.

// loggedChild is what such a child has beside its key.
type loggedChild struct {
	// inBuffer says that the Iter's moment has the generation's buffer, which cursor walks.
	inBuffer bool
	cursor   rowlog.Cursor

	state *evicted
	block rowlog.Block
	from  []byte // the block is the first that ends at or after this key
	// upper and lower are the rows of block that only their keys can tell from the bounds: see Block.Near.
	upper, lower [2]int
}

// loggedRetainedMax is the most memory that the child of a pooled Iter keeps.
const loggedRetainedMax = 64 << 10

func (l *loggedChild) release() {
	l.cursor.Release(loggedRetainedMax)
	l.block.Release(loggedRetainedMax)
	l.state, l.inBuffer = nil, false
}

// skipsGeneration reports whether all rows of an evicted generation have arrived too early for the Iter.
func (it *Iter) skipsGeneration(src *source) bool {
	return src.kind == logged && it.since != everyArrival && src.arrival.Load() < it.since && it.moment.find(src) == nil
}

func (it *Iter) seekLogged(c *child, key []byte) (found bool, err error) {
	if c.logged == nil {
		c.logged = new(loggedChild)
	}
	l := c.logged
	g := it.moment.find(c.source)
	if l.inBuffer = g != nil; !l.inBuffer {
		return it.seekPointers(c, key)
	}
	var from uint32
	if it.query.after > 0 {
		from = g.view.WrittenAfter(it.query.after)
	}
	if it.since != 0 && it.since != everyArrival {
		from = max(from, g.buffer.ArrivedSince(it.since))
	}
	l.cursor.Reset(g.view, it.query.Lower, it.query.Upper, from)
	found = l.cursor.Seek(key, it.reverse)
	c.key = l.cursor.Key()
	return found, nil
}

func (it *Iter) stepLogged(c *child) (found bool, err error) {
	l := c.logged
	if !l.inBuffer {
		return it.standAtPointer(c, c.row+it.direction())
	}
	found = l.cursor.Step()
	c.key = l.cursor.Key()
	return found, nil
}

func (it *Iter) direction() int {
	if it.reverse {
		return -1
	}
	return 1
}

func (c *child) loggedValue() (value []byte, err error) {
	if c.logged.inBuffer {
		return c.logged.cursor.Value(), nil
	}
	_, value, err = c.logged.block.Row(c.row) // standAtPointer has read the row
	return value, err
}

func (it *Iter) seekPointers(c *child, key []byte) (found bool, err error) {
	l := c.logged
	if l.state = c.source.logged.evicted.Load(); l.state == nil {
		return false, nil // the generation was listed for its first commit, which has come after the moment
	}
	if it.query.partition != nil && l.state.lacks(it.query.partition) {
		return false, nil
	}
	loaded := l.block.Len() > 0 && bytes.Compare(l.from, key) <= 0 && bytes.Compare(key, l.block.Key()) <= 0
	if !loaded {
		found, err = it.loadPointers(c, key, false)
		if err == nil && !found && it.reverse {
			found, err = it.loadPointers(c, key, true)
		}
		if !found {
			return false, err
		}
	}
	row, err := l.block.Search(key, func(row int) bool { return it.skipsRow(l, row) })
	if err != nil {
		return false, it.store.noteDamagedRow(c.source, &l.block, err)
	}
	if it.reverse {
		row--
	}
	return it.standAtPointer(c, row)
}

// skipsRow reports whether a row of a child's block is too old for the Iter, or is given up.
func (it *Iter) skipsRow(l *loggedChild, row int) bool {
	if it.query.after > 0 && l.state.times != nil && l.block.Newest(row, l.state.times) <= it.query.after {
		return true
	}
	return l.state.lost != nil && l.state.lost[l.block.Location(row)]
}

// standAtPointer moves a child to a row of its block, or to the next one that it does not skip. One step
// beyond either end leads into the next block. No row is read whose token puts it out of bounds.
func (it *Iter) standAtPointer(c *child, row int) (found bool, err error) {
	l := c.logged
	for ; ; row += it.direction() {
		if row < 0 || row == l.block.Len() {
			if found, err = it.nextPointers(c); !found {
				return false, err
			}
			if row = 0; it.reverse {
				row = l.block.Len() - 1
			}
		}
		if (!it.reverse && row >= l.upper[1]) || (it.reverse && row < l.lower[0]) {
			return false, nil
		}
		if !it.skipsRow(l, row) {
			break
		}
	}
	c.row = row
	if it.reverse {
		l.block.FetchNeighbors(row, -1, l.lower[0]-1)
	} else if !it.exact {
		l.block.FetchNeighbors(row, 1, l.upper[1])
	}
	if l.block.NeedsCall(row) {
		it.walked += rowsPerCall
		it.search.calls++
	} else if it.search.space != nil {
		it.walked += rowsPerFetch
	}
	var value []byte
	if c.key, value, err = l.block.Row(row); err != nil {
		return false, it.store.noteDamagedRow(c.source, &l.block, err)
	}
	it.search.met += len(c.key) + len(value)
	if it.reverse {
		return row >= l.lower[1] || bytes.Compare(c.key, it.query.Lower) >= 0, nil
	}
	return row < l.upper[0] || bytes.Compare(c.key, it.query.Upper) < 0, nil
}

// nextPointers loads the block after a child's block, in the direction of the walk.
func (it *Iter) nextPointers(c *child) (found bool, err error) {
	l := c.logged
	if it.reverse {
		if l.lower[0] > 0 { // a row of this block is out of bounds already
			return false, nil
		}
		return it.loadPointers(c, l.block.Key(), true)
	}
	c.bound = append(append(c.bound[:0], l.block.Key()...), 0)
	return it.loadPointers(c, c.bound, false)
}

// loadPointers is loadPack for a pointer block.
func (it *Iter) loadPointers(c *child, key []byte, back bool) (found bool, err error) {
	bounds, ok := it.blockBounds(c, key, back)
	if !ok {
		return false, nil
	}
	if kept, ok := it.search.block(c.source, key); ok && !it.reverse {
		err := it.turnToBlock(c, key, kept.key, kept.encoded)
		return err == nil, err
	}
	iter, err := it.iterForLoad()
	if err != nil {
		return false, err
	}
	iter.SetBounds(bounds.Lower, bounds.Upper)
	if back {
		found = iter.Last()
	} else {
		found = iter.First()
	}
	if !found {
		return false, iter.Error()
	}
	value, err := iter.ValueAndErr()
	if err != nil {
		return false, err
	}
	if back {
		key = Logical(iter.Key())
	}
	if err := it.turnToBlock(c, key, Logical(iter.Key()), value); err != nil {
		return false, err
	}
	l := c.logged
	if ahead := it.ahead[c.source]; ahead != nil && !ahead.Serve(&l.block) {
		ahead.Fill(l.state.logs, math.MaxInt, blocksFrom(iter))
		ahead.Serve(&l.block)
		err = iter.Error()
	}
	return err == nil, err
}

// turnToBlock gives a child the first pointer block that ends at or after from.
func (it *Iter) turnToBlock(c *child, from, key, encoded []byte) error {
	l := c.logged
	l.from = append(l.from[:0], from...)
	if err := l.block.Load(key, encoded, l.state.logs); err != nil {
		return err
	}
	l.lower[0], l.lower[1] = l.block.Near(it.query.Lower)
	l.upper[0], l.upper[1] = l.block.Near(it.query.Upper)
	it.search.serve(it, c)
	return nil
}

// blocksFrom yields the pointer blocks from an iterator's on, with their logical keys.
func blocksFrom(iter *pebble.Iterator) func(yield func(key, encoded []byte) bool) {
	return func(yield func(key, encoded []byte) bool) {
		for ok := true; ok; ok = iter.Next() {
			value, err := iter.ValueAndErr()
			if err != nil || !yield(Logical(iter.Key()), value) {
				return
			}
		}
	}
}
