package topology

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/rebalance"
	"github.com/dunlindb/dunlin/ring"
)

// Progress is what the change on its way has done, on all nodes; nil if there is none.
func (t *Manager) Progress(ctx context.Context) (*client.ChangeProgress, error) {
	if t.env.Driver == nil {
		return nil, nil
	}
	r, err := t.env.Driver.Report(ctx)
	if err != nil || r.Change == nil {
		return nil, err
	}
	p := &client.ChangeProgress{
		ID: r.Change.ID, Kind: r.Change.Kind, Phase: string(r.Change.Phase), Since: r.Since, Waiting: r.Waiting,
	}
	if r.Driver != uuid.Nil {
		p.Driver = r.Driver.String()
	}
	gains := map[ring.NodeID]int{}
	for _, move := range t.env.Catalog.View().Ring.Moves() {
		for _, id := range move.Gained {
			gains[id]++
		}
	}
	for _, m := range r.Members {
		switch {
		case m.Err != nil: // what it has to do is known all the same
			m.Ranges = gains[m.ID]
		case r.Change.Phase == ring.Flipped: // all are complete, whatever was compared since
			m.Done = m.Ranges
		}
		p.Ranges, p.Done = p.Ranges+m.Ranges, p.Done+m.Done
		p.BytesDone, p.RowsDone = p.BytesDone+m.Bytes, p.RowsDone+m.Rows
		if state := string(m.Member.State); m.Ranges > 0 || m.Member.State != ring.Normal {
			p.Nodes = append(p.Nodes, client.NodeProgress{ID: m.ID.String(), State: state, Ranges: m.Ranges, Done: m.Done, BytesDone: m.Bytes})
		}
	}
	t.estimate(p, r.Members)
	return p, nil
}

// estimate adds how much there is to copy, about, and how long it takes.
func (t *Manager) estimate(p *client.ChangeProgress, members []rebalance.MemberState) {
	if p.Phase == string(ring.Flipped) {
		p.BytesTotal = p.BytesDone
		return
	}
	v, gains := t.env.Catalog.View(), 0
	for _, m := range v.Ring.Moves() {
		gains += len(m.Gained)
	}
	p.BytesTotal = max(uint64(float64(gains)*meanReplica(v, members)), p.BytesDone)
	elapsed := time.Since(p.Since).Seconds()
	if p.Phase != string(ring.Streaming) || elapsed <= 0 {
		return
	}
	p.BytesPerSecond = float64(p.BytesDone) / elapsed
	p.RemainingSeconds = remainingSeconds(p, elapsed)
}

// remainingSeconds estimates how long a change goes on streaming; 0 if that is unknown. The progress
// so far says nothing about a change that is held up, for example by a node that is down.
func remainingSeconds(p *client.ChangeProgress, elapsed float64) float64 {
	if len(p.Waiting) > 0 {
		return 0
	}
	// Ranges are pulled first and then compared, which takes about as long.
	share := 0.0
	if p.Ranges > 0 {
		share = float64(p.Done) / float64(p.Ranges)
	}
	if pulled := float64(p.BytesDone) / float64(max(p.BytesTotal, 1)); pulled < 0.9 {
		share = (share + pulled) / 2
	}
	if share <= 0.01 {
		return 0
	}
	return elapsed * (1 - share) / share
}
