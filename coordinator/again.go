package coordinator

import (
	"context"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// AppendAgain writes hinted or late appends once more, with a new ingest time: tails have passed
// the first one. Timestamps and accept times stay, so no deleted row is resurrected.
//
// Without a live quorum it falls back to level ONE. Otherwise the hints that queue behind these
// would not reach a replica that has come back alone.
func (c *Coordinator) AppendAgain(ctx context.Context, groups []wire.Group) error {
	ctx = conc.WithTask(ctx, "hints")
	for _, level := range []quorum.Level{quorum.Quorum, quorum.One} {
		if unavailable, err := c.appendAgain(ctx, groups, level); !unavailable || err != nil {
			return err
		}
	}
	return errors.New("coordinator: append again: no replica is alive")
}

// appendAgain reports whether some rows were not sent, since too few of their replicas are alive.
func (c *Coordinator) appendAgain(ctx context.Context, groups []wire.Group, level quorum.Level) (unavailable bool, err error) {
	w, err := c.NewWrite(ctx, WriteOptions{Level: level})
	if err != nil {
		return false, err
	}
	defer w.Release()
	w.terms.strict = true
	for i := range groups {
		if err := w.addAppends(&groups[i]); err != nil {
			return false, fmt.Errorf("coordinator: append again: %w", err)
		}
	}
	w.terms.oldBorn = w.born
	if err := w.placeAnew(ctx); err != nil {
		return false, err
	}
	result, err := c.Commit(ctx, w)
	if err != nil {
		return false, err
	}
	for _, g := range result.groups {
		if e, ok := errors.AsType[*quorum.UnavailableError](g.Err); ok && !e.Sent {
			unavailable = true
		} else if g.Err != nil {
			return false, g.Err
		}
	}
	return unavailable, nil
}

// addAppends adds those rows of a group that tails return.
func (w *Write) addAppends(g *wire.Group) error {
	w.born = min(w.born, g.Born)
	return forEachRow(g.Entries, func(k record.Key, key, fragment []byte) error {
		t := w.terms.view.Table(k.Table)
		isAppend := t != nil && t.AppendOnly && k.Space != record.SpacePaxos && !record.Frees(k.Space, fragment)
		// The row was accepted under some node's size limit. No tail needs a row that is past retention.
		if isAppend && w.checkCutoff(t, key) == nil {
			w.addRow(t, k.Token, key, fragment)
		}
		return nil
	})
}
