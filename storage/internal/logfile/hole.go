package logfile

// Hole says what the rest of a log shows about its first invalid chunk.
type Hole int

// What a log can show.
const (
	// NoHole: nothing follows but what a crash leaves.
	NoHole Hole = iota
	// Likely: the chunk was probably synced. Something follows that a power loss rarely leaves there, such as
	// the trailer, or the evidence lies where a value could have imitated it.
	Likely
	// Proven: the chunk was synced.
	Proven
)

// Hole judges the first invalid chunk of the newest log of a store, and returns its offset.
//
// A later valid chunk alone proves nothing, nor does the trailer: either may have overtaken the invalid
// chunk on the way to the disk.
func (l Log) Hole() (hole Hole, at int) {
	r := l.End()
	at = r.at
	if r.atEnd() {
		return NoHole, at
	}
	all, trusted := syncs{hole: at}, syncs{hole: at}
	for r.skip(); !r.atEnd(); r.skip() {
		h, valid := l.chunkAt(r.at, r.synced)
		if !valid {
			continue
		}
		if !h.hasSynced() || all.cover(h.synced) { // a store's first log has no synced offsets
			hole = Likely
		}
		isUnforgeable := IsSecret(l.Number) || r.at%BlockSize == 0
		if h.hasSynced() && isUnforgeable && trusted.cover(h.synced) {
			return Proven, at
		}
	}
	if l.hasTrailerAt(r.at) {
		hole = Likely
	}
	return hole, at
}

// syncs follows the synced offsets of the chunks after an invalid one.
type syncs struct {
	hole     int
	last     uint64
	distinct int
}

// cover adds the next offset, and reports whether the offsets show that a sync has covered the hole.
//
// Pebble's offsets leave out whatever fills a block, so they may never reach the hole. But they change only
// when a sync ends. The first change after the hole may be of a sync that began before the hole was written.
// The sync of the second began after that one had ended, and so has covered the hole.
func (s *syncs) cover(synced uint64) bool {
	if s.distinct == 0 || synced != s.last {
		s.distinct++
	}
	s.last = synced
	return synced > uint64(s.hole) || s.distinct > 2
}
