package sizelimit

import (
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

const (
	// measurableMin is the least drop whose effect a volume's free space shows. Smaller drops are added up.
	measurableMin = 256 << 10
	// stopAfter is how many measurements in a row must miss a drop's space before the limit counts as
	// stopped. btrfs frees a deleted file's space with its next commit, up to 30 seconds later.
	stopAfter = 9
	// followFor is for how many measurements a drop is followed if nothing is missing. The stores may keep
	// its files for a while, but a later loss of room is more likely another program's doing.
	followFor = 24
)

// effect follows whether drops free space on this node's disk, whichever member has proposed them. It is a
// pure state machine. The exported fields are stored, so that a restart neither skips a check nor ends a stop.
type effect struct {
	// Limits has the limits in force at the last measurement, by the identities of their tables.
	Limits map[uint32]schema.SizeLimit `json:"limits,omitempty"`
	// Next is what the next drop will be compared with. It is nil while the disk is under all limits.
	Next *baseline `json:"next,omitempty"`
	// Last is the drop that is being followed, if any.
	Last *followedDrop `json:"last,omitempty"`
	// Stop is nil unless the space of Last has stayed away.
	Stop *stop `json:"stop,omitempty"`
	// Proven says that the last drop that was checked has freed its space.
	Proven bool `json:"proven,omitempty"`
}

// levels are a disk's figures before a drop, in bytes.
type levels struct {
	Room      int64 `json:"room"`
	Drift     int64 `json:"drift,omitempty"`
	Used      int64 `json:"used"`
	Uncounted int64 `json:"uncounted"`
}

// baseline is a disk on which a drop may happen at any moment.
type baseline struct {
	levels
	Windows map[uint32]map[uint32]uint64 `json:"windows"`
}

// followedDrop is a drop, or several that could not be checked one by one.
type followedDrop struct {
	Before   levels `json:"before"`
	Bytes    int64  `json:"bytes"` // the estimate
	Returned bool   `json:"returned,omitempty"`

	// These count measurements, and start again with the process.
	age     int // since Before
	quiet   int // since windows last went
	missing int // in a row that have missed the space
}

// stop is the room of a disk on which the limit has stopped.
type stop struct {
	Room   int64 `json:"room"`   // when it stopped
	Lowest int64 `json:"lowest"` // the least that has lasted since
}

// observe takes in a history's newest measurement, which is of a catalog with these limited tables.
func (e *effect) observe(h history, tables []*schema.Table) {
	limits := limitsInForce(tables)
	if len(limits) == 0 || setAgain(e.Limits, limits) {
		*e = effect{}
	}
	e.Limits = limits
	if bytes := e.Next.droppedBytes(tables); bytes > 0 {
		e.follow(bytes)
	}
	if e.Last != nil {
		e.check(h)
	}
	switch {
	case h[len(h)-1].Windows == nil:
		e.Next = nil
	case len(h) >= samplesNeeded:
		e.Next = baselineOf(h, tables)
	}
}

func limitsInForce(tables []*schema.Table) map[uint32]schema.SizeLimit {
	limits := map[uint32]schema.SizeLimit{}
	for _, t := range tables {
		if t.SizeLimit.InForce() {
			limits[t.Identity()] = t.SizeLimit
		}
	}
	return limits
}

// setAgain reports whether an operator has set any limit in between.
func setAgain(before, now map[uint32]schema.SizeLimit) bool {
	for id, limit := range now {
		if limit.SetSince(before[id]) {
			return true
		}
	}
	return false
}

// baselineOf takes the windows from all recent measurements, because a node removes dropped windows
// before it publishes the catalog version that drops them.
func baselineOf(h history, tables []*schema.Table) *baseline {
	b := &baseline{
		levels:  levels{Room: h.median(roomOf), Drift: h.drift(), Used: h.median(usedOf), Uncounted: h.median(uncountedOf)},
		Windows: map[uint32]map[uint32]uint64{},
	}
	for _, t := range tables {
		sizes := map[uint32]uint64{}
		for _, m := range h.recent() {
			for number, bytes := range m.Windows[t.ID] {
				sizes[number] = max(sizes[number], bytes)
			}
		}
		maps.DeleteFunc(sizes, func(number uint32, _ uint64) bool { return number < t.Floor })
		b.Windows[t.ID] = sizes
	}
	return b
}

// droppedBytes is the size of the windows that size limits have dropped since the baseline, which may be nil.
func (b *baseline) droppedBytes(tables []*schema.Table) (total int64) {
	if b == nil {
		return 0
	}
	for _, t := range tables {
		for number, bytes := range b.Windows[t.ID] {
			if number < min(t.Floor, t.SizeLimit.Floor) {
				total += int64(bytes)
			}
		}
	}
	return total
}

// follow begins to follow a drop. It is added to the previous one unless that has passed a check.
func (e *effect) follow(bytes int64) {
	if e.Last == nil || e.passed() {
		e.Last = &followedDrop{Before: e.Next.levels}
	}
	e.Last.Bytes += bytes
	e.Last.quiet = 0
	e.Next = nil
}

// check compares the room with that before the last drop. The space is missing if the room has shrunk by
// more than half of the estimate.
func (e *effect) check(h history) {
	d := e.Last
	d.age++
	d.quiet++
	if d.quiet < samplesNeeded {
		return
	}
	expected := d.Before.Room - d.Before.Drift*int64(d.age)
	room := h.median(roomOf)
	measurable := d.Bytes >= measurableMin
	if measurable && !d.Returned && expected-room > d.Bytes/2 {
		d.missing++
		e.Proven = false
		if e.Stop == nil && d.missing >= stopAfter {
			// From now on, only more room ends the stop, and time does not.
			d.Before.Room, d.Before.Drift = expected, 0
			e.Stop = &stop{Room: room, Lowest: room}
		}
		if e.Stop != nil && e.Stop.regained(h, d) {
			e.Last, e.Stop = nil, nil
		}
		return
	}
	if e.Stop != nil { // the drop may be long ago, and so must not allow a large step
		e.Last, e.Stop = nil, nil
		return
	}
	d.missing = 0
	if measurable && d.kept(h) < d.Bytes/2 {
		d.Returned, e.Proven = true, true
	}
	if d.quiet > followFor {
		e.Last = nil
	}
}

// regained takes in a history, and reports whether the missing space has returned although other data
// has grown since the stop. A return to the room of the stop only means that such data has gone again.
func (s *stop) regained(h history, d *followedDrop) bool {
	if len(h) < historyLength {
		return false
	}
	rooms := h.sorted(roomOf)
	s.Lowest = min(s.Lowest, slices.Max(rooms))
	missing, gained := d.Before.Room-s.Room, slices.Min(rooms)-s.Lowest
	change := h.median(roomOf) - s.Room
	return gained > max(missing-d.Bytes/4, d.Bytes/2) && max(change, -change) > d.Bytes/2
}

// kept estimates how much of a drop the stores have yet to delete.
func (d *followedDrop) kept(h history) int64 {
	if d == nil || d.Returned {
		return 0
	}
	return min(d.Bytes, max(0, h.median(uncountedOf)-d.Before.Uncounted))
}

// passed reports whether the last drop has been checked, and nothing is missing.
func (e *effect) passed() bool {
	d := e.Last
	return d != nil && !e.withholds() && d.quiet >= samplesNeeded && d.Bytes >= measurableMin
}

// withholds reports whether the disk must justify no drop, because the space of the last one is missing.
func (e *effect) withholds() bool { return e.Stop != nil || (e.Last != nil && e.Last.missing > 0) }

// stepBytes is how much the next step may drop: twice what the last one has freed, and what has been
// written since. It is 0 unless a drop has just passed its check.
func (e *effect) stepBytes(h history) uint64 {
	if !e.passed() {
		return 0
	}
	d := e.Last
	written := max(0, h.median(usedOf)+d.Bytes-d.Before.Used)
	return uint64(2*(d.Bytes-d.kept(h)) + written)
}

// qualify adds to a report what the last drop has shown.
func (e *effect) qualify(d disk, h history) disk {
	working := h.workingSpace()
	working -= min(working, uint64(e.Last.kept(h)))
	d.Working, d.Step = min(working, workingSpaceMax), e.stepBytes(h)
	d.Withheld, d.Stopped, d.Proven = e.withholds(), e.Stop != nil, e.Proven
	if d.Withheld {
		d.Used = 0
	}
	return d
}
