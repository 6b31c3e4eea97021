package rowlog

import (
	"bytes"
	"sort"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// Cursor walks the keys of a View in either direction, and merges the fragments of each. It belongs to
// one goroutine. Reset and Seek begin a walk.
type Cursor struct {
	view         *View
	lower, upper []byte
	from         uint32
	reverse      bool
	readsAll     bool // the walk reads every byte of every row

	window int     // in view.windows
	leaf   int     // in that window
	ahead  [][]ref // the rows of each segment of that leaf that the walk has yet to pass

	key       []byte
	fragments []ref // of key
	merger    record.Merger
	merged    []byte
}

// Reset turns to the keys of a view from lower (inclusive) to upper (exclusive). The cursor skips the
// fragments before an offset. The bounds must not change while it is in use.
func (c *Cursor) Reset(v *View, lower, upper []byte, from uint32) {
	c.view, c.lower, c.upper, c.from = v, lower, upper, from
}

// Release lets go of the view, and of memory beyond retainedMax bytes.
func (c *Cursor) Release(retainedMax int) {
	clear(c.ahead[:cap(c.ahead)])
	c.view, c.key = nil, nil
	if cap(c.merged)+c.merger.Retained()+8*cap(c.fragments) > retainedMax {
		*c = Cursor{}
	}
}

// Seek moves to the first key at or after a key, or in reverse to the last one before it, and reports
// whether there is one. The walk must not begin before its bounds.
func (c *Cursor) Seek(key []byte, reverse bool) bool {
	c.reverse, c.ahead = reverse, c.ahead[:0]
	if c.from >= c.view.end {
		return false
	}
	var found bool
	switch c.window, found = c.view.findWindow(key); {
	case found:
		_, ordinal := position(key, &c.view.windows[c.window].prefix)
		c.leaf = rangeOf(ordinal)
		c.enterLeaf()
		c.cutAt(key, tokenBits(ordinal))
	case reverse:
		c.leaf = 0
	default:
		c.leaf = -1
	}
	return c.Step()
}

// enterLeaf puts all rows of the present leaf ahead.
func (c *Cursor) enterLeaf() {
	c.ahead = c.ahead[:0]
	w := c.view.windows[c.window]
	if !c.mayHaveRows(w, c.leaf) {
		return
	}
	l := w.leaves[c.leaf].Load()
	if c.readsAll {
		l.warm(c.view.arena)
	}
	for _, s := range l.segments(c.view.arena) {
		if s.last >= c.from {
			c.ahead = append(c.ahead, s.refs)
		}
	}
}

func (c *Cursor) mayHaveRows(w *window, leaf int) bool { return w.last[leaf].Load() >= max(1, c.from) }

// cutAt passes the rows of the present leaf that lie on the near side of a key.
func (c *Cursor) cutAt(key []byte, token uint32) {
	for i, refs := range c.ahead {
		before := sort.Search(len(refs), func(j int) bool {
			if t := refs[j].token(); t != token {
				return t > token
			}
			return bytes.Compare(c.view.arena.key(refs[j]), key) >= 0
		})
		if c.reverse {
			c.ahead[i] = refs[:before]
		} else {
			c.ahead[i] = refs[before:]
		}
	}
}

// Step moves to the next key in the direction of the last Seek, and reports whether there is one.
func (c *Cursor) Step() bool {
	for !c.takeKey() {
		if !c.nextLeaf() {
			return false
		}
	}
	if c.reverse {
		return bytes.Compare(c.key, c.lower) >= 0
	}
	return bytes.Compare(c.key, c.upper) < 0
}

// takeKey takes the fragments of the leaf's next key, and reports whether there is one.
func (c *Cursor) takeKey() bool {
	a := c.view.arena
	var nearest ref
	found := false
	for i := range c.ahead {
		r, ok := c.peek(i)
		if ok && (!found || (a.compare(r, nearest) < 0) != c.reverse) {
			nearest, found = r, true
		}
	}
	if !found {
		return false
	}
	c.key, c.fragments = a.key(nearest), c.fragments[:0]
	for i := range c.ahead {
		for r, ok := c.peek(i); ok && (r == nearest || a.compare(r, nearest) == 0); r, ok = c.peek(i) {
			c.fragments = append(c.fragments, r)
			c.pass(i)
		}
	}
	return true
}

// peek returns the next row of a segment that the cursor shows.
func (c *Cursor) peek(segment int) (r ref, ok bool) {
	for len(c.ahead[segment]) > 0 {
		refs := c.ahead[segment]
		if r = refs[0]; c.reverse {
			r = refs[len(refs)-1]
		}
		if c.from <= r.offset() && r.offset() < c.view.end {
			return r, true
		}
		c.pass(segment)
	}
	return 0, false
}

func (c *Cursor) pass(segment int) {
	if refs := c.ahead[segment]; c.reverse {
		c.ahead[segment] = refs[:len(refs)-1]
	} else {
		c.ahead[segment] = refs[1:]
	}
}

// nextLeaf enters the next leaf that may have rows in the bounds, and reports whether there is one.
func (c *Cursor) nextLeaf() bool {
	step, bound := 1, c.upper
	if c.reverse {
		step, bound = -1, c.lower
	}
	for {
		if c.leaf += step; c.leaf < 0 || c.leaf == token.Ranges {
			c.window += step
			c.leaf = (c.leaf + token.Ranges) % token.Ranges
		}
		if c.window < 0 || c.window >= len(c.view.windows) {
			return false
		}
		w := c.view.windows[c.window]
		last := (token.Ranges - 1) * (1 + step) / 2 // the leaf at which the walk leaves the window
		order, ordinal := position(bound, &w.prefix)
		if order == 0 {
			last = rangeOf(ordinal)
		}
		if order == -step || (last-c.leaf)*step < 0 {
			return false
		}
		for c.leaf != last && !c.mayHaveRows(w, c.leaf) {
			c.leaf += step
		}
		if c.enterLeaf(); len(c.ahead) > 0 {
			return true
		}
	}
}

// Key returns the present key, which is valid as long as the view.
func (c *Cursor) Key() []byte { return c.key }

// Value returns the merged value of the present key, which is valid until the cursor moves.
func (c *Cursor) Value() []byte {
	if len(c.fragments) == 1 {
		_, value := c.view.arena.entry(c.fragments[0])
		return value
	}
	c.merger.Reset(record.SpaceWindows)
	for _, r := range c.fragments {
		_, value := c.view.arena.entry(r)
		c.merger.Add(value)
	}
	c.merged = c.merger.Finish(c.merged[:0])
	return c.merged
}
