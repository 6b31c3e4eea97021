package catalog

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// Expire drops offline tables for good whose undo window has ended by a time. That has to have
// passed by the clocks of most voters: else the error is a *document.ClockError. Only voters
// propose it; the others return at once.
func (c *Catalog) Expire(ctx context.Context, ids []uint32, now time.Time) error {
	d := c.Document()
	if d == nil {
		return nil
	}
	if me, ok := d.Member(c.self); !ok || !me.Voter {
		return nil
	}
	return c.Proposer.proposeAt(ctx, hlc.FromTime(now), func(d document.Document) (document.Document, error) {
		// One may have been undropped since, and dropped again with a new window. Or a merge may have begun.
		held := d.Schema.Held()
		due := slices.DeleteFunc(slices.Clone(ids), func(id uint32) bool {
			t := d.Schema.Table(id)
			return t == nil || !t.Undoable() || t.Offline.Until.After(now) || slices.Contains(held, id)
		})
		return d.Define(schema.Forget(due...))
	})
}
