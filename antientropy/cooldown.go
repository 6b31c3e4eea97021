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
// So a leaf that was read has a cooldown that follows its size: reading it again and again then
// costs a few rows a second, however large it is and however often it is written.
const (
	cooldownPerRow        = 10 * time.Second
	cooldownMax           = 24 * time.Hour
	garbageCooldownPerRow = 100 * time.Millisecond
	garbageCooldownMax    = 6 * time.Hour

	cooldownRowsMin = 8       // a smaller leaf costs less to read than to remember
	cooldownsMax    = 1 << 16 // about 5 MiB

	// Cooldowns are saved, or each restart would read all dirty leaves.
	cooldownsKey     = "antientropy/rests"
	cooldownsVersion = 1
	// rowsPerSavedCooldown makes saving cheap beside reading. It also limits what a restart reads again.
	rowsPerSavedCooldown = 32
)

// cooldown is the last reading of a leaf.
type cooldown struct {
	began   time.Time
	rows    uint32
	dropped uint32 // record.LeafContent's
}

// over reports whether the leaf may be read again. It is for the zero value.
func (c cooldown) over(now time.Time, garbage bool) bool {
	length := min(time.Duration(c.rows)*cooldownPerRow, cooldownMax)
	if garbage {
		length = min(time.Duration(c.rows)*garbageCooldownPerRow, garbageCooldownMax)
	}
	return now.Sub(c.began) >= length
}

// cooldowns belongs to the goroutine that hashes.
type cooldowns map[record.Leaf]cooldown

// begin notes that a leaf was read. If there are too many, the smaller ones are forgotten.
func (cs cooldowns) begin(now time.Time, c *record.LeafCut) {
	delete(cs, c.Leaf)
	if c.Keys < cooldownRowsMin {
		return
	}
	if len(cs) >= cooldownsMax {
		for least := uint32(cooldownRowsMin); len(cs) > cooldownsMax*3/4; least *= 2 {
			maps.DeleteFunc(cs, func(_ record.Leaf, old cooldown) bool { return old.rows < least || old.over(now, false) })
		}
	}
	cs[c.Leaf] = cooldown{began: now, rows: uint32(min(c.Keys, 1<<24)), dropped: uint32(c.Dropped)}
}

// encode writes the cooldowns that are not over, after the budget of reading under which they began.
func (cs cooldowns) encode(now time.Time, budget int) []byte {
	b := binary.AppendUvarint([]byte{cooldownsVersion}, uint64(budget))
	for _, leaf := range slices.SortedFunc(maps.Keys(cs), record.Leaf.Compare) {
		if c := cs[leaf]; !c.over(now, false) {
			b = binary.AppendUvarint(leaf.Append(b), uint64(c.began.Unix()))
			b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(c.rows)), uint64(c.dropped))
		}
	}
	return b
}

// decodeCooldowns returns none if they are unreadable, or if the budget has grown: an operator who
// raises it wants hashing to catch up. A clock that has gone back lets a cooldown begin again at most.
func decodeCooldowns(b []byte, now time.Time, budget int) cooldowns {
	cs, d := cooldowns{}, wire.Decoder{B: b}
	d.Require(d.Uint8() == cooldownsVersion && d.Uvarint() >= uint64(budget))
	for !d.Bad && len(d.B) > 0 {
		leaf, err := record.ParseLeaf(d.Take(record.LeafSize))
		d.Require(err == nil)
		began := min(d.Uvarint(), uint64(now.Unix()))
		cs[leaf] = cooldown{began: time.Unix(int64(began), 0), rows: uint32(d.Uvarint()), dropped: uint32(d.Uvarint())}
	}
	if d.Bad {
		return cooldowns{}
	}
	return cs
}

// loadCooldowns does without those that cannot be read: their leaves are hashed sooner.
func (h *hasher) loadCooldowns() cooldowns {
	saved, _, _ := h.env.Engine.Meta().Get(cooldownsKey)
	return decodeCooldowns(saved, time.Now(), h.cfg.BackgroundBytes)
}

// saveCooldowns stores them if enough rows were read since the last time.
func (h *hasher) saveCooldowns() error {
	if len(h.cooldowns) == 0 || h.unsaved < rowsPerSavedCooldown*uint64(len(h.cooldowns)) {
		return nil
	}
	h.unsaved = 0 // also after a failure, which must not hold up hashing
	if err := h.env.Engine.Meta().Set(cooldownsKey, h.cooldowns.encode(time.Now(), h.cfg.BackgroundBytes)); err != nil {
		return fmt.Errorf("save when leaves were hashed: %w", err)
	}
	return nil
}

// worthReading reports whether a leaf that is dirty, or has something to purge, is to be read now.
func (h *hasher) worthReading(v *schema.View, l *record.LeafState) bool {
	garbage := h.mayHaveGarbage(v, l)
	if l.Recent && !garbage {
		return false // its hash would not be kept
	}
	// Only a reading drops the rows that a tombstone shadows, so a full disk cannot wait for a cooldown.
	// Nor can it wait for tombstone GC, which stops while this node cannot take the rows that it missed.
	if garbage && h.full {
		return true
	}
	return h.cooldowns[l.Leaf].over(time.Now(), garbage)
}

// mayHaveGarbage reports whether a reading may drop something of a leaf that is dirty, or has something to purge.
func (h *hasher) mayHaveGarbage(v *schema.View, l *record.LeafState) bool {
	expired := max(h.purge.Expired(), h.purge.Horizon(l.Range))
	droppedSince := int(h.cooldowns[l.Leaf].dropped) != len(droppedColumns(v, l.Leaf))
	return l.Clean || droppedSince || h.env.Leaves.MayHaveGarbage(l.Leaf, expired)
}

// leftToSeal reports whether a leaf waits for the seal of its rows. That seal stores their sum, so a
// reading would hash them twice. Meanwhile the sums of writes verify the range.
func (h *hasher) leftToSeal(v *schema.View, l *record.LeafState) bool {
	isSealable := l.Space == record.SpaceWindows // this spares the many leaves of other tables a look at the clock
	return !l.Clean && isSealable && !h.mayHaveGarbage(v, l) && h.env.Engine.Sealed.AwaitsSeal(l.Leaf)
}
