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
	for conc.Sleep(ctx, loneMax) == nil {
		has, open := c.openVote(ctx)
		if !open {
			continue
		}
		if has != before { // its proposer may be at work
			before = has
			continue
		}
		err := c.newest(ctx) // without a majority nothing is written
		if err == nil {
			err = c.closeVote(ctx, &standing{Has: has})
		}
		if err != nil {
			c.log.Debug("a catalog vote is still undecided", "after", has, "error", err)
		}
	}
}

// openVote reports whether this node has taken part in a ballot for the version after its own.
// A promise counts: the only node that has accepted something may be away for long.
func (c *Catalog) openVote(ctx context.Context) (has schema.Version, open bool) {
	if c.voting.acquire(ctx) != nil {
		return has, false
	}
	defer c.voting.release()
	has = c.local.current().at()
	return has, c.acceptor.Version.After(has)
}
