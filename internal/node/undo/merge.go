package undo

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/quorum"
)

const (
	// stepTime is after how long a step of a merge begins no further page.
	stepTime = 2 * time.Second
	// leaseTime is how far a merge extends its lease, and leaseLeft how much must be left for a step.
	leaseTime = 15 * time.Minute
	leaseLeft = 5 * time.Minute
	// deliveryPatience is how long a merge waits for hints from before the TRUNCATE.
	deliveryPatience = 5 * time.Second
)

var errLineageChanged = errors.New("the table was truncated, replaced or forgotten during the merge")

// cursor is where a merge goes on. It names both tables: pages that went into a table which has
// been truncated since do not count for the next one.
type cursor struct {
	Source, Target uint32
	After          coordinator.Position
}

func (c cursor) String() string {
	text, _ := json.Marshal(c) // numbers and bytes
	return base64.RawURLEncoding.EncodeToString(text)
}

func parseCursor(options client.MergeOptions) (c cursor, err error) {
	if options.After == "" {
		return cursor{Source: options.ID}, nil
	}
	text, err := base64.RawURLEncoding.DecodeString(options.After)
	if err != nil || json.Unmarshal(text, &c) != nil || c.Source == 0 || c.Target == 0 || options.ID != 0 && options.ID != c.Source {
		return c, admin.ErrMergeCursor
	}
	return c, nil
}

// MergeStep copies the next rows of an offline "keyspace.table" into the table that has its name.
// Rows keep their timestamps, so any step can be repeated.
func (p *Policy) MergeStep(ctx context.Context, name string, options client.MergeOptions) (done client.Merged, err error) {
	at, err := parseCursor(options)
	if err != nil {
		return done, err
	}
	l, err := p.chooseMerge(ctx, name, at)
	if err != nil {
		return done, p.explainHold(at.Source, err)
	}
	if done, err = p.step(ctx, l, at); err != nil {
		return done, p.explainHold(l.Source().ID, err)
	}
	return done, nil
}

// explainHold adds to the error of a step how to end the merge, if it has begun.
func (p *Policy) explainHold(source uint32, err error) error {
	v := p.env.Catalog.View()
	if v == nil || v.Table(source) == nil || !v.Table(source).Merging() {
		return err
	}
	return &admin.UnfinishedMergeError{Err: err, Steps: stepsToEndMerge(v, v.Table(source))}
}

// step is MergeStep for the tables that it has chosen.
func (p *Policy) step(ctx context.Context, l schema.Lineage, at cursor) (done client.Merged, err error) {
	if at.Target == 0 {
		if err := p.awaitDelivery(ctx, l); err != nil {
			return done, err
		}
		if err := p.checkRoom(ctx, l); err != nil {
			return done, err
		}
	}
	if err := p.lease(ctx, l); err != nil {
		return done, err
	}
	if err := p.suspendRules(ctx, l); err != nil {
		return done, err
	}
	at.Source, at.Target = l.Source().ID, l.Target().ID
	more := true
	for began := time.Now(); more && time.Since(began) < stepTime; {
		if more, err = p.copyPage(ctx, &at, &done); err != nil {
			return done, p.explainCopy(l, err)
		}
	}
	// A table that is being deleted may seem to have ended early.
	if err := p.env.Catalog.AwaitNewest(ctx); err != nil {
		return done, fmt.Errorf("%w: confirm that its tables still exist: %w", admin.ErrMergeUnavailable, err)
	}
	v := p.env.Catalog.View()
	if l, err = lineageAt(v, at); err != nil {
		return done, err
	}
	if more {
		done.Next = at.String()
	} else if v, l, err = p.release(ctx, l, at); err != nil {
		return done, err
	}
	describeMerge(&done, v, l)
	return done, nil
}

// release ends the hold of a merge that has copied its last page, and returns the tables as they are then.
func (p *Policy) release(ctx context.Context, l schema.Lineage, at cursor) (*schema.View, schema.Lineage, error) {
	before := p.env.Catalog.View()
	if _, err := p.env.Catalog.Define(ctx, l.Release()); err != nil {
		return nil, nil, fmt.Errorf("all rows are merged, but the catalog could not record that: %w", err)
	}
	v := p.env.Catalog.View()
	released, err := lineageAt(v, at)
	if err != nil { // a full disk has taken the source at once, which no longer matters
		return before, l, nil
	}
	return v, released, nil
}

// chooseMerge finds the tables of a merge, or refuses it with the steps to take in its place.
func (p *Policy) chooseMerge(ctx context.Context, name string, at cursor) (schema.Lineage, error) {
	v, err := p.view()
	if err != nil {
		return nil, err
	}
	tables, err := p.chooseUndrop(ctx, v, name, at.Source, quorum.All)
	if err != nil {
		return nil, err
	}
	source := tables[0]
	if at.Target != 0 {
		return lineageAt(v, at)
	}
	if v.TableNamed(source.ClientKeyspace(), source.Name) == nil {
		advice := fmt.Sprintf(`: run "dunlin table undrop %s --id %d"`, source.ClientName(), source.ID)
		return nil, advised(advice, "no table has the name %s, so there is nothing to merge with", source.ClientName())
	}
	l, err := v.Lineage(source.ID)
	if err != nil {
		return nil, advised(".\n"+stepsByHand(v, source), "%s (id %d) cannot be merged: %w. Nothing was changed", source.ClientName(), source.ID, err)
	}
	return l, nil
}

// lineageAt returns the lineage of a merge that has begun.
func lineageAt(v *schema.View, at cursor) (schema.Lineage, error) {
	l, err := v.Lineage(at.Source)
	if err != nil || l.Target().ID != at.Target {
		return nil, errLineageChanged
	}
	return l, nil
}

// awaitDelivery waits until no member holds a write for the offline tables. A hint may be the only
// copy of a row or a tombstone, and no read finds it.
func (p *Policy) awaitDelivery(ctx context.Context, l schema.Lineage) error {
	// Since is rounded down, and a coordinator hears of a TRUNCATE a moment later.
	last := l[len(l)-2].Offline.Since.Add(time.Second + p.env.MaxSkew)
	for began := time.Now(); ; {
		disks, err := p.env.Disks(ctx, nil)
		if err != nil {
			return err
		}
		var silent, holding []string
		for id, disk := range disks {
			switch {
			case disk == nil:
				silent = append(silent, id.String())
			case disk.Undelivered != 0 && disk.Undelivered.Time().Before(last):
				holding = append(holding, id.String())
			}
		}
		switch {
		case len(silent) > 0:
			return fmt.Errorf("%w, since any may have the only copy of a row or a delete, and node %s does not respond: start or replace it, and run the merge again",
				admin.ErrMergeUnavailable, sortedList(silent))
		case len(holding) == 0:
			return nil
		case time.Since(began) > deliveryPatience || conc.Sleep(ctx, deliveryPatience/20) != nil:
			return fmt.Errorf(`%w to have delivered the writes from before the table went offline, and node %s has not: run "dunlin hints drain" there, and the merge again`,
				admin.ErrMergeUnavailable, sortedList(holding))
		}
	}
}

func sortedList(names []string) string {
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// lease keeps the tables of a merge and their tombstones for longer than a step can take. It also
// holds the offline tables, which outlasts the lease.
func (p *Policy) lease(ctx context.Context, l schema.Lineage) error {
	now := p.env.Median().Add(p.env.Lead()) // the lease limits accept times
	if l.Source().Merging() && l.LeasedUntil().Sub(now) >= leaseLeft {
		return nil
	}
	_, err := p.env.Catalog.Define(ctx, l.Lease(now.Add(leaseTime)).Then(l.Hold()))
	if errors.As(err, new(*schema.NotFoundError)) {
		return errLineageChanged
	}
	return err
}

// suspendRules keeps retention rules from deleting merged events, which no preview has counted.
func (p *Policy) suspendRules(ctx context.Context, l schema.Lineage) error {
	if !slices.ContainsFunc(l.Target().StreamRules, schema.StreamRule.Deletes) {
		return nil
	}
	_, err := p.env.Catalog.Define(ctx, func(s schema.Schema) (schema.Schema, error) { return s.WithStreamRulesSuspended(), nil })
	return err
}

// explainCopy tells the failures that a repetition gets past from those that it does not.
func (p *Policy) explainCopy(l schema.Lineage, err error) error {
	switch {
	case errors.As(err, new(*coordinator.CursorError)):
		return admin.ErrMergeCursor
	case errors.Is(err, errLineageChanged), errors.As(err, new(*quorum.UnknownTableError)):
		return errLineageChanged
	case errors.Is(err, quorum.ErrRowTooLarge), errors.As(err, new(*coordinator.TooLargeError)):
		return fmt.Errorf("the merge has stopped at a row that is too large to copy (%w).\n%s", err, stepsByHand(p.env.Catalog.View(), l.Source()))
	}
	return fmt.Errorf("%w to read and write: %w", admin.ErrMergeUnavailable, err)
}

// describeMerge fills in all of a result but its counts and its cursor.
func describeMerge(done *client.Merged, v *schema.View, l schema.Lineage) {
	source, target := l.Source(), l.Target()
	done.ID = source.ID
	done.Table = target.FullName()
	done.Since = source.Offline.Since
	done.Until = source.Offline.Until
	done.RulesSuspended = slices.ContainsFunc(target.StreamRules, func(r schema.StreamRule) bool { return r.Suspended })
	done.SizeLimitSuspended = target.SizeLimit.Suspended
	if window := l.Cutoff(); window > 0 {
		done.Cutoff = target.Shape.WindowStart(window).UTC()
	}
	for _, c := range source.Columns {
		if target.Column(c.ID) == nil {
			done.DroppedColumns = append(done.DroppedColumns, c.Name)
		}
	}
	for _, t := range undoable(v) {
		if t.ID != source.ID && t.Identity() == source.Identity() && v.Mergeable(t.ID) {
			done.Others = append(done.Others, t.ID)
		}
	}
}
