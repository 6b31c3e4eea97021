package coordinator

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// setClockOff gives a coordinator a clock that is off, and that hears of no other.
func (p *paxosCluster) setClockOff(node int, off time.Duration) {
	clock := hlc.New(func() time.Time { return time.Now().Add(off) }, 0, 5*time.Second)
	clock.Raise(hlc.FromTime(time.Now().Add(time.Hour)))
	p.nodes[node].coordinator.env.Clock = clock
}

// leasing is an update that takes a lease.
func (p *paxosCluster) leasing(seconds uint32) *UpdateRequest {
	return &UpdateRequest{Read: p.rows(0), Decide: func(current *ReadResult, w *Write) (any, error) {
		cell := record.Cell{Column: kit.Column, Timestamp: int64(w.Timestamp()), TTL: seconds, Expiry: current.Now + int64(seconds), Value: []byte("held")}
		addRow(p.tb, w, "p", 0, &record.Row{Cells: []record.Cell{cell}})
		return nil, nil
	}}
}

func TestNoLeaseStartsInAPausedNodesPast(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		p.setClockOff(1, -6*time.Second)
		p.fails(1, p.leasing(12), false, false)
		p.shows(0, "")

		p.setClockOff(1, -4*time.Second)
		p.succeeds(1, p.leasing(12), nil)
		p.shows(0, "held")
	})
}

// By the paused node's time, the lease is far from its end.
func TestAPausedNodeShowsNoExpiredLeaseAsHeld(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		p.succeeds(0, p.leasing(60), nil)
		time.Sleep(2 * time.Minute)
		p.shows(0, "")
		p.setClockOff(1, -110*time.Second)
		q := p.rows(0)
		q.Options.Serial = true
		if result, err := p.nodes[1].coordinator.Read(t.Context(), &q); err == nil && len(result.Rows) > 0 {
			t.Error("a serial read shows the lease, after another has seen it expire")
		}
	})
}
