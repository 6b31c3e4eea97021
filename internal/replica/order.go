package replica

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica/order"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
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
	bounds, err := order.Load(env.Engine, env.Clock, int64(estimate))
	if err != nil {
		return fmt.Errorf("replica: %w", err)
	}
	for i := range committers {
		committers[i].bounds = bounds[i]
	}
	return nil
}

// storeBound keeps the stored bounds above the rows of a batch.
func (c *committer) storeBound(b *storage.Batch, v *schema.View) {
	c.bounds.Store(b, v.Features < schema.FeatureRelease09)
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
	case !a.group.Ordered:
		a.acknowledgeCopy(suspects)
	case !r.mayWait():
		a.end(wire.Verdict{Code: wire.Failed, Detail: "the node is stopping"})
	default:
		go func() {
			defer r.waiting.Done()
			a.end(a.checkSuspects(suspects))
		}()
	}
}

// checkSuspects returns the acknowledgement, which names the suspects that are superseded.
//
// If it cannot tell, the write does not count on this replica. The code is then Failed, because Overloaded and
// Expired would say that nothing was stored.
func (a *apply) checkSuspects(suspects []order.Suspect) wire.Verdict {
	r, ctx := a.r, a.r.ctx
	if !a.deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, a.deadline)
		defer cancel()
	}
	r.metrics.checkedRows.Add(float64(len(suspects)))
	var newer wire.Newer
	err := r.env.Panics.Do(panics.Replica, func() error {
		var gaps storage.Gaps
		return r.reads.withGaps(&gaps, func() (err error) {
			newer, err = order.Check(ctx, suspects, suspectStore{r, a.group.Version}, gaps)
			return err
		})
	})
	if v := a.checkStillHeld(suspects); v.Code != wire.OK {
		return v
	}
	if err != nil {
		return wire.Verdict{Code: wire.Failed, Detail: "the replica has stored the write, but cannot read whether it holds a newer one: " + forClient(err)}
	}
	return wire.Verdict{Newer: newer}
}

// checkStillHeld refuses a group if a range has moved away or a table was dropped, and the rows with it, before
// the suspects were read.
func (a *apply) checkStillHeld(suspects []order.Suspect) wire.Verdict {
	view := a.r.View()
	if view == a.view {
		return wire.Verdict{}
	}
	for _, s := range suspects {
		if v := a.checkKey(view, s.Key); v.Code != wire.OK {
			return v
		}
	}
	return wire.Verdict{}
}

// suspectStore is a replica as an order.Store, for a group with a version of the catalog.
type suspectStore struct {
	r       *Replica
	version uint64
}

func (s suspectStore) Cursor(lower, upper []byte) (*storage.Cursor, error) {
	return s.r.engine.Cursor(lower, upper)
}

func (s suspectStore) Slice(ctx context.Context, q *wire.ReadRequest) (answer wire.ReadAnswer) {
	q.Version = s.version
	answer.Verdict = s.r.read(ctx, ring.NodeID{}, q, &answer)
	return answer
}

func (s suspectStore) NoteDamage(key []byte, err error) {
	table, _ := record.KeyTable(key)
	at, _ := record.KeyToken(key)
	s.r.reads.failure("write", table, at.Range(), err)
}

func (s suspectStore) NewestAppend(ctx context.Context, table uint32, partition []byte, after int64) (newest int64, known bool, err error) {
	t := s.r.View().Table(table)
	isDamaged := s.r.Quarantine.Has(token.Of(partition).Range()) // only a slice notices a gap
	if t == nil || !t.AppendOnly || isDamaged {
		return 0, false, nil
	}
	write, err := storage.NewestRequest{Shape: &t.Shape, Partition: partition, After: after}.Run(ctx, s.r.engine)
	return write.Timestamp, true, err
}
