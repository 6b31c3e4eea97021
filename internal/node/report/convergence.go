package report

import (
	"context"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// ConvergenceEvery is how often CheckConvergence is to be called.
const ConvergenceEvery = 20 * time.Second

// convergence is what this node found when it last asked the members.
type convergence struct {
	mu    sync.Mutex // guards the fields below
	proof staleness.Proof
	until *time.Time // nil: unknown
}

// CheckConvergence keeps ConvergedUntil current; it is a job.
func (r *Reporter) CheckConvergence(ctx context.Context) (idle bool, err error) {
	r.askConvergence(ctx, r.env.View())
	return true, nil
}

// ConvergedUntil is the last known Convergence.Until, as a Unix time; 0 if there is none.
func (r *Reporter) ConvergedUntil() float64 {
	c := &r.convergence
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.until == nil {
		return 0
	}
	return float64(c.until.Unix())
}

// askConvergence asks all members at once about all tables.
func (r *Reporter) askConvergence(ctx context.Context, v *schema.View) (found staleness.Convergence) {
	reports := r.askStaleness(ctx, v, stalenessRequest{AllTablesOf: &v.Version})
	now, uptime := r.env.Now(), time.Since(r.env.Started)
	c := &r.convergence
	c.mu.Lock()
	defer c.mu.Unlock()
	c.proof, found = c.proof.Next(reports, now, uptime)
	c.until = found.Until
	return found
}

// localConvergence is this node's report on all tables, without samples. With another version of the
// catalog, the two nodes might not mean the same tables and members.
func (r *Reporter) localConvergence(asked schema.Version) (*staleness.MemberReport, error) {
	v := r.env.View()
	if v.Version != asked {
		return nil, wire.Refuse("refused", "it has another version of the catalog")
	}
	out := &staleness.MemberReport{DamagedRanges: len(r.env.Disk.Quarantined()), AntiEntropyOff: r.env.AntiEntropy == nil}
	r.addHintAges(out)
	if !out.AntiEntropyOff {
		out.OldestUnverified, out.NeverVerified = r.env.AntiEntropy.Unverified(v)
	}
	return out, nil
}
