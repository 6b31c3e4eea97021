package expiry

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// deleteBefore deletes the events of some streams before the cutoffs of their rules. That is safe for
// any streams: only this function decides what goes.
//
// Replicas cannot be left to refuse the delete of an old catalog. One replica with that catalog would
// store the tombstone and pass it on, and hints and retries are sent under the newest version. So the
// steps have this order: take the timestamp, confirm the catalog, and then look up the rules.
func (e *Expirer) deleteBefore(ctx context.Context, streams [][]byte) error {
	timestamp, err := e.timestamp()
	if err != nil {
		return err
	}
	if err := e.env.Catalog.Refresh(ctx); err != nil {
		return fmt.Errorf("confirm the rules: %w", err)
	}
	w, err := e.env.Coordinator.NewWrite(ctx, coordinator.WriteOptions{Level: quorum.Quorum, Timestamp: timestamp})
	if err != nil {
		return err
	}
	defer w.Release()
	w.Strict()
	t, err := rows.Table(w.View(), schema.EventsTable)
	if err != nil {
		return err
	}
	var maker rows.Maker
	for _, stream := range streams {
		cutoff := t.StreamRules.For(string(stream)).Cutoff
		if cutoff == 0 {
			continue
		}
		if err := maker.DeleteStream(w, stream, time.Unix(cutoff, 0), true); err != nil {
			return err
		}
	}
	result, err := e.env.Coordinator.Commit(ctx, w)
	if err != nil {
		return err
	}
	for i := range result.Rows() {
		if result.Row(i).Err == nil {
			e.deletes.Inc()
		}
	}
	return result.Err()
}

var errUnconfirmed = errors.New("no peer confirms this node's clock")

// timestamp returns a time that every clock which may stamp writes has passed, even if this node's
// clock is ahead. A tombstone with that timestamp hides no later write.
func (e *Expirer) timestamp() (hlc.Timestamp, error) {
	now, passed := e.env.Stamps()
	if e.view.Ring.Members() == 1 { // no other clock stamps writes
		passed = now
	}
	if now.Sub(passed) > e.confirmedLagMax() { // so old a tombstone would leave expired events behind
		return 0, errUnconfirmed
	}
	return hlc.FromTime(passed.Add(-e.backdating())), nil
}

// backdating is how far two clocks can be apart that are both fit to stamp writes.
func (e *Expirer) backdating() time.Duration { return 2 * e.env.MaxSkew }

// confirmedLagMax is how far the shared timestamp is behind a healthy node's clock, at most.
func (e *Expirer) confirmedLagMax() time.Duration { return e.env.MaxSkew + 3*time.Second }
