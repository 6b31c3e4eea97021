package catalog

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// DefineAfter makes a change that is right only directly after a document, and once a time has passed.
// It does nothing if another change comes first. Unless the time has passed by the clocks of most
// voters, the error is a *document.ClockError.
func (c *Catalog) DefineAfter(ctx context.Context, seen *document.Document, passed time.Time, change schema.Change) error {
	return c.Proposer.proposeAt(ctx, hlc.FromTime(passed), func(d document.Document) (document.Document, error) {
		if d.Version != seen.Version {
			return d, document.ErrUnchanged
		}
		return d.Define(change)
	})
}
