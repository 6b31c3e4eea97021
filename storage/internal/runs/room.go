package runs

import "github.com/dunlindb/dunlin/internal/process/conc"

// The size of a seal is chosen at the start, for the room that the disk has then. This file keeps the
// logs from filling a disk whose room has shrunk since.

// roomPerUnsealed is how many times the unsealed rows must fit into the room. The room has to hold the
// seal's output, which may be as large as its input, and the writes that arrive until the logs are freed.
// A log can take three times the bytes of its rows.
const roomPerUnsealed = 4

// roomPerKeptLog is how many times the kept logs must fit into the room for any to stay as spares.
const roomPerKeptLog = 2

// sealIfRoomIsShort has the closed generations sealed early if they are large for the room on the disk.
// The open ones go on filling, or each commit would become a run.
func (s *scheduler) sealIfRoomIsShort(room int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var waiting []*source
	for _, src := range s.list() {
		if src.kind != run && !s.gens.isOpen(src) && src.job == nil && !src.early {
			waiting = append(waiting, src)
		}
	}
	if roomPerUnsealed*sizeOf(waiting) <= room {
		return
	}
	for _, g := range waiting {
		g.early = true
	}
	conc.Signal(s.wake.worker)
}

// hasRoomForSpares reports whether the disk can afford logs that only wait to be recycled.
func (v *evictor) hasRoomForSpares(room int64) bool {
	return roomPerKeptLog*int64(v.env.Logs.Bytes()) <= room
}
