package transport

import (
	"sync"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// Synced is how far a start of a node has said that its rows are on its disk (ADR 98).
type Synced struct {
	Start    uuid.UUID `json:"start"`
	Position uint64    `json:"position"`
}

// syncedStarts keeps what a peer's last two starts have said, since the latest one asks about its predecessor.
type syncedStarts struct {
	mu               sync.Mutex // guards the fields below
	latest, previous Synced
}

func (s *syncedStarts) note(start uuid.UUID, it *wire.Item) {
	position := uint64(it.ID)<<32 | uint64(it.Arg)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch start {
	case s.latest.Start:
		s.latest.Position = max(s.latest.Position, position)
	case s.previous.Start: // a late frame
		s.previous.Position = max(s.previous.Position, position)
	default:
		s.previous = s.latest
		s.latest = Synced{Start: start, Position: position}
	}
}

// SyncedBefore returns what a peer has said last before one of its starts. It is zero if this process has not heard that.
func (t *Transport) SyncedBefore(id ring.NodeID, start uuid.UUID) Synced {
	p := t.peer(id)
	if p == nil {
		return Synced{}
	}
	s := &p.synced
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest.Start == start {
		return s.previous
	}
	return s.latest
}

// addSynced tells the peer of a position that it has not been told on this connection. The position is read
// after the frame was filled, so it covers each write that the frame acknowledges.
func (s *asker) addSynced(f *wire.Frame) {
	if s.t.env.Synced == nil || !carriesData(s.from.Purpose) {
		return
	}
	if position := s.t.env.Synced(); position > s.toldSynced && s.queue.AddSynced(f, position) {
		s.toldSynced = position
	}
}
