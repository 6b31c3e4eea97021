package antientropy

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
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

	// Rests are saved, or each restart would read all dirty leaves.
	restsKey     = "antientropy/rests"
	restsVersion = 1
	// rowsPerSavedRest makes saving cheap beside reading. It also limits what a restart reads again.
	rowsPerSavedRest = 32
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

// encode writes the rests that are not over, after the budget of reading under which they began.
func (rs rests) encode(now time.Time, budget int) []byte {
	b := binary.AppendUvarint([]byte{restsVersion}, uint64(budget))
	for _, leaf := range slices.SortedFunc(maps.Keys(rs), record.Leaf.Compare) {
		if r := rs[leaf]; !r.over(now, false) {
			b = binary.AppendUvarint(leaf.Append(b), uint64(r.began.Unix()))
			b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(r.rows)), uint64(r.dropped))
		}
	}
	return b
}

// decodeRests returns none if they are unreadable, or if the budget has grown: an operator who
// raises it wants hashing to catch up. A clock that has gone back lets a rest begin again at most.
func decodeRests(b []byte, now time.Time, budget int) rests {
	rs, d := rests{}, wire.Decoder{B: b}
	d.Require(d.Uint8() == restsVersion && d.Uvarint() >= uint64(budget))
	for !d.Bad && len(d.B) > 0 {
		leaf, err := record.ParseLeaf(d.Take(record.LeafSize))
		d.Require(err == nil)
		began := min(d.Uvarint(), uint64(now.Unix()))
		rs[leaf] = rest{began: time.Unix(int64(began), 0), rows: uint32(d.Uvarint()), dropped: uint32(d.Uvarint())}
	}
	if d.Bad {
		return rests{}
	}
	return rs
}

// loadRests does without those that cannot be read: their leaves are hashed sooner.
func (h *hasher) loadRests() rests {
	saved, _, _ := h.env.Engine.Meta().Get(restsKey)
	return decodeRests(saved, time.Now(), h.cfg.CalmBytes)
}

// saveRests stores them if enough rows were read since the last time.
func (h *hasher) saveRests(v *schema.View) error {
	if h.env.Tallies == nil || len(h.rests) == 0 || h.unsaved < rowsPerSavedRest*uint64(len(h.rests)) {
		return nil
	}
	h.unsaved = 0 // also after a failure, which must not hold up hashing
	if err := h.env.Engine.Meta().Set(restsKey, h.rests.encode(time.Now(), h.cfg.CalmBytes)); err != nil {
		return fmt.Errorf("save when leaves were hashed: %w", err)
	}
	return nil
}

// worthReading reports whether a leaf that is dirty, or has something to purge, is to be read now.
func (h *hasher) worthReading(v *schema.View, l *record.LeafState) bool {
	if h.env.Tallies == nil {
		return true
	}
	garbage := h.mayHaveGarbage(v, l)
	if l.Recent && !garbage {
		return false // its hash would not be kept
	}
	// Only a reading drops the rows that a tombstone shadows, so a full disk cannot wait for a rest.
	// Nor can it wait for tombstone GC, which stops while this node cannot take the rows that it missed.
	if garbage && h.full {
		return true
	}
	return h.rests[l.Leaf].over(time.Now(), garbage)
}

// mayHaveGarbage reports whether a reading may drop something of a leaf that is dirty, or has something to purge.
func (h *hasher) mayHaveGarbage(v *schema.View, l *record.LeafState) bool {
	expired := max(h.purge.Expired(), h.purge.Horizon(l.Range))
	droppedSince := int(h.rests[l.Leaf].dropped) != len(droppedColumns(v, l.Leaf))
	return l.Clean || droppedSince || h.env.Marks.MayHaveGarbage(l.Leaf, expired)
}

// leftToSeal reports whether a leaf waits for the seal of its rows. That seal stores their sum, so a
// reading would hash them twice. Meanwhile the sums of writes verify the range.
func (h *hasher) leftToSeal(v *schema.View, l *record.LeafState) bool {
	return !l.Clean && h.env.Tallies != nil && !h.mayHaveGarbage(v, l) && h.env.Engine.Sealed.AwaitsSeal(l.Leaf)
}
