package node

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node/fitness"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

// clockConfirmer serves "dunlin clock confirm": it shows what the machines' time would delete, and then has the
// members accept that time (ADR 95). A plan may list more than is then deleted, but no less than this node's
// catalog has. It needs no majority, since a node that is alone may wait for it.
type clockConfirmer struct {
	clocks  *fitness.Monitor
	catalog *catalog.Catalog
	sizes   *survey.Surveyor
}

// ConfirmClock returns the plan, and carries it out unless the request is a dry run.
func (c *clockConfirmer) ConfirmClock(ctx context.Context, q client.ClockConfirmation) (client.ClockPlan, error) {
	v := c.catalog.View()
	if v == nil {
		return client.ClockPlan{}, coordinator.ErrNoCatalog
	}
	now, err := c.clocks.MachinesTime(ctx)
	if err != nil {
		return client.ClockPlan{}, err
	}
	plan := client.ClockPlan{Time: now, Confirmed: c.clocks.Confirmed(), Cutoffs: []client.RisingCutoff{}, OfflineTables: []string{}}
	plan.Members = v.Ring.Members()
	for _, t := range v.Tables() {
		if err := c.addTable(ctx, &plan, t); err != nil {
			return plan, err
		}
	}
	if !q.DryRun {
		plan.Accepted, err = c.clocks.Accept(ctx, q.Time)
	}
	return plan, err
}

func (c *clockConfirmer) addTable(ctx context.Context, plan *client.ClockPlan, t *schema.TableView) error {
	if t.Offline != nil {
		if ends := t.Offline.Until; !ends.IsZero() && !ends.After(plan.Time) {
			plan.OfflineTables = append(plan.OfflineTables, t.ClientName())
		}
		return nil
	}
	for _, cutoff := range risingCutoffs(t, plan.Confirmed, plan.Time) {
		last, err := t.Shape.WindowAt(cutoff.Before.Add(-time.Microsecond))
		if err != nil {
			return fmt.Errorf("the machines' time is %s: %w", plan.Time.Format(time.RFC3339), err)
		}
		sizes, missing, err := c.sizes.WindowSizes(ctx, t.ID, last+1)
		if err != nil {
			return err
		}
		for _, bytes := range sizes {
			cutoff.Windows++
			cutoff.Bytes += bytes
		}
		plan.MembersMissing = max(plan.MembersMissing, missing)
		plan.Cutoffs = append(plan.Cutoffs, cutoff)
	}
	return nil
}

// risingCutoffs lists the cutoffs of an online table that are higher by the time now.
func risingCutoffs(t *schema.TableView, confirmed, now time.Time) (all []client.RisingCutoff) {
	floor := t.RetiredAt(now)
	if floor > t.Floor {
		all = append(all, client.RisingCutoff{Table: t.FullName(), Cause: "retention", Before: t.Shape.WindowStart(floor).UTC()})
	}
	if limit := t.SizeLimit; limit.InForce() {
		was, _ := t.Shape.WindowAt(confirmed.Add(-limit.MinRetention.Duration()))
		next, _ := t.Shape.WindowAt(now.Add(-limit.MinRetention.Duration()))
		if next > floor && (next > was || confirmed.IsZero()) {
			all = append(all, client.RisingCutoff{Table: t.FullName(), Cause: "size_limit", Before: t.Shape.WindowStart(next).UTC()})
		}
	}
	for _, r := range t.StreamRules {
		if cutoff := r.CutoffAt(now); cutoff > r.Cutoff {
			all = append(all, client.RisingCutoff{Table: t.FullName(), Cause: "rule", Streams: r.Prefix + "*", Before: time.Unix(cutoff, 0).UTC()})
		}
	}
	return all
}
