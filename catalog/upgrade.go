package catalog

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/wire"
)

const (
	upgradeEvery  = time.Second // members are asked for their versions, until all run this one
	upgradeRemind = time.Minute // the log says who is waited for
)

// Upgraded reports whether all members run a version that has CQL. Until then nothing may be
// written or asked that the version before does not understand. Once true, it stays so.
func (c *Catalog) Upgraded() bool {
	d := c.Document()
	return d != nil && d.Upgraded()
}

// runUpgrade has the document say so when all members run this version. They are asked each
// time, and nothing is remembered: until then any of them may go back to the version before.
func (c *Catalog) runUpgrade(ctx context.Context) {
	select {
	case <-c.entered:
	case <-ctx.Done():
	}
	var (
		behind ring.NodeID
		told   time.Time
		err    error
	)
	for !c.Upgraded() && sleep(ctx, upgradeEvery) {
		if behind, err = c.upgrade(ctx, behind); err == nil {
			c.log.Info("all members run this version: CQL is served, and older versions cannot come back")
		} else if ctx.Err() == nil && time.Since(told) >= upgradeRemind {
			told = time.Now()
			c.log.Info("CQL is not served until all members run this version", "why", err)
		}
	}
}

// upgrade asks one member after the other, and returns the first that is not ready. That one is
// asked first the next time, so waiting costs one call.
func (c *Catalog) upgrade(ctx context.Context, first ring.NodeID) (behind ring.NodeID, err error) {
	var readers []ring.NodeID
	me, _ := c.Document().Member(c.self)
	for _, m := range append(c.others(first), me) {
		switch s, err := c.standingOf(ctx, m); {
		case wire.RefusalKind(err) == kindInvalid, err == nil && s.Format < document.Format:
			return m.ID, fmt.Errorf("node %s at %s runs an older version", m.ID, m.Internode)
		case err != nil:
			return m.ID, err
		case s.CQL != m.CQL: // drivers would not find it
			return m.ID, fmt.Errorf("the catalog does not have the CQL address of node %s yet", m.ID)
		}
		readers = append(readers, m.ID)
	}
	return first, c.Propose(ctx, func(d document.Document) (document.Document, error) { return d.Upgrade(readers) })
}
