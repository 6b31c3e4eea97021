package replica

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica/order"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// A paused coordinator cannot notice that its clock is behind. So its replicas judge its writes (ADR 99): they
// name newer timestamps that they hold, and refuse a TTL that starts in the past.

// loadBounds gives each committer the bounds of its stored timestamps.
func loadBounds(env *Env, committers []committer) error {
	// An older release has stored no bound. It took no timestamp much beyond its clock's ceiling.
	var estimate hlc.Timestamp
	if clock := env.Clock; clock != nil {
		estimate = min(clock.Ceiling(), hlc.FromTime(clock.Wall())) + hlc.Timestamp(clock.MaxSkew().Microseconds())
	}
	base, err := order.Load(env.Engine, int64(estimate))
	if err != nil {
		return fmt.Errorf("replica: %w", err)
	}
	for i := range committers {
		committers[i].bounds = order.NewBounds(i, len(committers), base)
	}
	return nil
}

// storeBound keeps the stored bound above the rows of a batch. It begins once no rollback is possible: an older
// release would store rows without raising the bound.
func (c *committer) storeBound(b *storage.Batch, v *schema.View) {
	if v.Features >= schema.FeatureWriteOrder {
		c.bounds.Store(b)
	}
}

// checkTTLStart refuses a write whose TTL would end early, because its coordinator's clock is behind.
func checkTTLStart(g *wire.Group, clock *hlc.Clock) wire.Verdict {
	if g.TTLClock == 0 || clock == nil {
		return wire.Verdict{}
	}
	behind := clock.Wall().Sub(g.TTLClock.Time())
	if behind <= max(clock.MaxSkew(), time.Second) { // the way between two datacenters counts too
		return wire.Verdict{}
	}
	return wire.Verdict{Code: wire.Failed, Detail: fmt.Sprintf(
		"the coordinator's clock is %s behind this replica's, so the TTL would end early: use another node, and run dunlin clock",
		units.FormatDuration(behind.Round(time.Second)))}
}

// acknowledge ends a group that is stored. If it has suspects, it reads them first, on a goroutine of its own:
// the committer must not wait for the disk.
func (a *apply) acknowledge() {
	var suspects []order.Suspect
	for i := range a.parts {
		suspects = append(suspects, a.parts[i].suspects...)
	}
	r := a.r
	switch {
	case len(suspects) == 0:
		a.end(wire.Verdict{})
	case !r.mayWait():
		a.end(wire.Verdict{Code: wire.Failed, Detail: "the node is stopping"})
	default:
		go func() {
			defer r.waiting.Done()
			a.end(wire.Verdict{Newer: readSuspects(r, suspects, a.group.Version, a.deadline)})
		}()
	}
}

// readSuspects names the suspects that are superseded. It reads for half of the remaining time, so that the
// acknowledgement still arrives.
func readSuspects(r *Replica, suspects []order.Suspect, version uint64, deadline time.Time) wire.Newer {
	ctx, cancel := context.WithTimeout(r.ctx, time.Until(deadline)/2)
	defer cancel()
	r.metrics.checkedRows.Add(float64(len(suspects)))
	return order.Check(suspects, func(q *wire.ReadRequest) (answer wire.ReadAnswer) {
		q.Version = version
		err := r.env.Panics.Run(panics.Replica, func() {
			panics.Recoverable(func() { answer.Verdict = r.read(ctx, ring.NodeID{}, q, &answer) })
		})
		if err != nil {
			answer.Verdict = wire.VerdictFor(wire.Failed, err)
		}
		return answer
	})
}
