package catalog

import (
	"context"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// runVotes ends votes that their proposers have given up. Else a TRUNCATE that has failed could
// be decided by the next ballot, days later, and take all that was written meanwhile.
func (c *Catalog) runVotes(ctx context.Context) {
	var before schema.Version
	for conc.Sleep(ctx, noMajorityMax) == nil {
		has, open := c.acceptor.openVote(ctx)
		if !open {
			continue
		}
		if has != before { // its proposer may be at work
			before = has
			continue
		}
		err := c.newest(ctx) // without a majority nothing is written
		if err == nil {
			err = c.closeVote(ctx, &memberStatus{Has: has})
		}
		if err != nil {
			c.log.Debug("a catalog vote is still undecided", "after", has, "error", err)
		}
	}
}
