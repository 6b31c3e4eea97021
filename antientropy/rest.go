package antientropy

import (
	"maps"
	"time"

	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/schema"
)

// Where sums verify ranges, nothing waits for a hash but tombstone GC and the check of stored state.
// So a leaf that was read rests for a time that follows its size: reading it again and again then
// costs a few rows a second, however large it is and however often it is written.
const (
	restPerRow        = 10 * time.Second
	restMax           = 24 * time.Hour
	garbageRestPerRow = 100 * time.Millisecond
	garbageRestMax    = 6 * time.Hour

	restRowsMin = 8       // a smaller leaf costs less to read than to remember
	restsMax    = 1 << 16 // about 5 MiB
)

// rest is the last reading of a leaf.
type rest struct {
	began   time.Time
	rows    uint32
	dropped uint32 // record.LeafContent's
}

// over reports whether the leaf may be read again. It is for the zero value.
func (r rest) over(now time.Time, garbage bool) bool {
	length := min(time.Duration(r.rows)*restPerRow, restMax)
	if garbage {
		length = min(time.Duration(r.rows)*garbageRestPerRow, garbageRestMax)
	}
	return now.Sub(r.began) >= length
}

// rests belongs to the goroutine that hashes.
type rests map[record.Leaf]rest

// begin notes that a leaf was read. If there are too many, the smaller ones are forgotten.
func (rs rests) begin(now time.Time, c *record.LeafCut) {
	delete(rs, c.Leaf)
	if c.Keys < restRowsMin {
		return
	}
	if len(rs) >= restsMax {
		for least := uint32(restRowsMin); len(rs) > restsMax*3/4; least *= 2 {
			maps.DeleteFunc(rs, func(_ record.Leaf, r rest) bool { return r.rows < least || r.over(now, false) })
		}
	}
	rs[c.Leaf] = rest{began: now, rows: uint32(min(c.Keys, 1<<24)), dropped: uint32(c.Dropped)}
}

// worthReading reports whether a leaf that is dirty, or has something to purge, is to be read now.
func (a *AntiEntropy) worthReading(v *schema.View, l *record.LeafState) bool {
	if !a.usesTallies(v) {
		return true
	}
	last := a.hashing.rests[l.Leaf]
	garbage := l.Clean || a.env.Tallies.MayHaveGarbage(l.Leaf) || int(last.dropped) != len(droppedColumns(v, l.Leaf))
	if l.Recent && !garbage {
		return false // its hash would not be kept
	}
	return last.over(time.Now(), garbage)
}
