package copyguard

import (
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/ring"
)

// This file finds a directory that is only a moment older than its node, as after a power cut under a disk
// that acknowledges syncs from a volatile cache. Such a directory is reported, and not refused (ADR 98).

// LostWrites records the starts at which this node lacked synced writes that it had acknowledged.
type LostWrites struct {
	Count int64     `json:"count"`
	Last  time.Time `json:"last"`
	// Start is the process whose writes were lost last. Several peers report one loss.
	Start uuid.UUID `json:"start"`
}

// heardBy is what a peer has heard from an earlier start of this node.
type heardBy struct {
	peer   ring.NodeID
	synced transport.Synced
}

// LostWrites returns the record, whose count is 0 if there was no loss.
func (g *Guard) LostWrites() LostWrites {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.state.LostWrites
}

// checkSynced compares what a peer has heard from an earlier start with what this start has found on the disk.
// Admit and then Run call it.
func (g *Guard) checkSynced(peer ring.NodeID, heard transport.Synced) {
	if heard.Position <= g.env.Recovered || g.reportedLoss {
		return
	}
	g.env.Logger.Error("this node has come back without synced writes that it had acknowledged. Its disk may report syncs that it has not made, "+
		"or its directory was copied from an earlier moment. Anti-entropy restores the writes that another replica has",
		"peer", peer, "acknowledged_position", heard.Position, "recovered_position", g.env.Recovered)
	err := g.save(func(s *state) {
		if s.LostWrites.Start != heard.Start {
			s.LostWrites = LostWrites{Count: s.LostWrites.Count + 1, Last: g.env.Now(), Start: heard.Start}
		}
	})
	if err != nil { // the response to the next step brings the evidence again
		g.env.Logger.Warn("could not record the loss of synced writes", "error", err)
		return
	}
	g.reportedLoss = true
}
