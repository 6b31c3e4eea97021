package order

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// Buffer keeps rows of one range until all of their partitions has come. The zero value is empty.
type Buffer struct {
	groups []wire.Group
	bytes  int
	front  Position // nothing before it is kept
}

// Bytes is how much is kept.
func (b *Buffer) Bytes() int { return b.bytes }

// Older reports whether rows are kept that were born before a time. Those that came first are the oldest.
func (b *Buffer) Older(than time.Time) bool {
	return len(b.groups) > 0 && b.groups[0].Born.Time().Before(than)
}

// Add takes groups whose entries were checked, and returns the rows of the partitions before the
// front, as one group or none. If more than so many bytes would stay, it divides the partition at
// the front, of which it keeps nothing from then on; if that is not enough, all of them.
func (b *Buffer) Add(groups []wire.Group, front Position, most int) (ready []wire.Group, divided bool) {
	from := len(b.groups)
	if b.front.Before(front) {
		b.front, from = front, 0
	}
	for _, g := range groups {
		b.groups, b.bytes = append(b.groups, g), b.bytes+len(g.Entries)
	}
	ready = b.take(nil, from, b.front)
	if divided = b.bytes > most; divided {
		b.front = front.Next()
		ready = b.take(ready, 0, b.front)
	}
	if b.bytes > most {
		ready = b.take(ready, 0, End)
	}
	return join(ready), divided
}

// take moves the rows before a position to ready, of the groups from an index on.
func (b *Buffer) take(ready []wire.Group, from int, at Position) []wire.Group {
	for i := from; i < len(b.groups); i++ {
		var early wire.Group
		if early, b.groups[i] = split(b.groups[i], at); early.Count > 0 {
			ready, b.bytes = append(ready, early), b.bytes-len(early.Entries)
		}
	}
	b.groups = slices.DeleteFunc(b.groups, func(g wire.Group) bool { return g.Count == 0 })
	return ready
}

// split divides a group at a position. It copies only if both halves have rows.
func split(g wire.Group, at Position) (early, late wire.Group) {
	count := 0
	eachEntry(g.Entries, func(p Position, _ []byte) {
		if p.Before(at) {
			count++
		}
	})
	switch count {
	case 0:
		return early, g
	case g.Count:
		return g, late
	}
	early, late = g, g
	early.Count, early.Entries, late.Count, late.Entries = count, nil, g.Count-count, nil
	eachEntry(g.Entries, func(p Position, entry []byte) {
		if p.Before(at) {
			early.Entries = append(early.Entries, entry...)
		} else {
			late.Entries = append(late.Entries, entry...)
		}
	})
	return early, late
}

func eachEntry(entries []byte, see func(p Position, entry []byte)) {
	for len(entries) > 0 {
		key, _, rest, _ := record.NextEntry(entries)
		see(positionOf(key), entries[:len(entries)-len(rest)])
		entries = rest
	}
}

// join makes one group of several. It is as old as the oldest, so that fences hold for all rows.
func join(groups []wire.Group) []wire.Group {
	if len(groups) < 2 {
		return groups
	}
	all, entries := wire.Group{Born: groups[0].Born, Copy: groups[0].Copy}, make([][]byte, len(groups))
	for i, g := range groups {
		all.Born, all.Version = min(all.Born, g.Born), max(all.Version, g.Version)
		all.Count, entries[i] = all.Count+g.Count, g.Entries
	}
	all.Entries = slices.Concat(entries...)
	return []wire.Group{all}
}
