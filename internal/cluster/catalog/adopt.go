package catalog

import (
	"cmp"
	"context"
	"fmt"

	"github.com/dunlindb/dunlin/client/apitypes"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// adopt takes a decided document that came from an address, unless this node has it or a
// later one: makes it durable, has the node serve by it, and shows it.
func (c *Catalog) adopt(ctx context.Context, raw []byte, from string) error {
	if cur := c.current.Load(); cur != nil && document.HashOf(raw) == cur.hash {
		return nil
	}
	next, err := c.read(ctx, raw, from)
	if err != nil {
		return err
	}
	if from != "" {
		if err := c.believe(ctx, next); err != nil {
			return err
		}
	}
	if err := c.adopting.acquire(ctx); err != nil {
		return err
	}
	defer c.adopting.release()
	cur := c.current.Load()
	if cur != nil {
		if next.doc.Cluster != cur.doc.Cluster {
			return &document.ForeignError{What: "the received catalog", Theirs: next.doc.Cluster.String(), Ours: cur.doc.Cluster.String()}
		}
		if !next.at().After(cur.at()) {
			return c.agree(cur, next)
		}
		// OnAdopt has failed for a later version, and may have applied a part of it. There is no way back.
		if stored := c.durable.Load(); stored.at().After(next.at()) {
			next = stored
		}
	}
	if cur == nil && cmp.Or(c.durable.Load(), c.was).at().After(next.at()) {
		return fmt.Errorf("catalog: version %s is older than the version in which this node joined", next.doc.Version)
	}
	if _, ok := next.doc.Member(c.self); !ok || cur != nil && next.doc.GaveUp(c.self, cur.doc.Generation) {
		return c.leave(next)
	}
	if err := c.checkSpaceToAdopt(); err != nil {
		return err
	}
	if err := c.store(next, map[string][]byte{}); err != nil {
		return err
	}
	c.durable.Store(next)
	c.previous.Store(cur)
	if err := c.env.OnAdopt(next.view); err != nil {
		return fmt.Errorf("catalog: apply version %s: %w", next.doc.Version, err)
	}
	c.current.Store(next)
	close(*c.later.Swap(newLater()))
	if cur == nil {
		close(c.entered)
	}
	c.metrics.adoptions.Inc()
	c.metrics.serve(next)
	c.log.Info("catalog adopted", "catalog_version", next.doc.Number, "generation", next.doc.Generation,
		"hash", next.hash.String(), "members", len(next.doc.Layout.Members))
	return nil
}

// AwaitOther returns true once this node serves by another view than v, and false when ctx ends before.
func (c *Catalog) AwaitOther(ctx context.Context, v *schema.View) bool {
	return c.await(ctx, func(*document.Document) bool { return c.View() != v })
}

// await returns true once this node serves by a document that is as wanted, and false when
// ctx ends before.
func (c *Catalog) await(ctx context.Context, wanted func(*document.Document) bool) bool {
	for {
		later := *c.later.Load() // before the look, so that nothing is missed
		if d := c.Document(); d != nil && wanted(d) {
			return true
		}
		select {
		case <-later:
		case <-ctx.Done():
			return false
		}
	}
}

func newLater() *chan struct{} {
	later := make(chan struct{})
	return &later
}

// leave ends the node's membership, by a document that does not have it, or has it as
// given up by a recovery.
func (c *Catalog) leave(next *decided) error {
	refused := &document.RefusedError{Node: c.self.String(), Reason: "unknown",
		Detail: fmt.Sprintf("it is not a member in catalog version %s", next.doc.Version)}
	if c.current.Load() == nil {
		return refused
	}
	gone, key, why := &document.GoneError{Version: next.doc.Number}, abortedKey, "aborted"
	if r, ok := next.doc.WasRemoved(c.self); ok {
		gone.Kind, key, why = r.Kind, goneKey, r.Kind
	} else if _, ok := next.doc.Member(c.self); ok {
		gone.Kind, key, why = apitypes.KindRecover, goneKey, apitypes.KindRecover
	}
	// On disk, so that it does not serve by an old document after a restart; with why, since
	// the new one alone may not say.
	if err := c.store(next, map[string][]byte{key: []byte(why)}); err != nil {
		return err
	}
	c.end(gone)
	return refused
}

// end tells the node that it is no member any more.
func (c *Catalog) end(why *document.GoneError) {
	if c.env.OnGone != nil && c.gone.CompareAndSwap(false, true) {
		c.log.Warn("this node is no longer a member of the cluster", "error", why)
		c.env.OnGone(why)
	}
}

// agree checks that a document which is not newer does not contradict ours.
func (c *Catalog) agree(cur, other *decided) error {
	if other.at() != cur.at() || other.hash == cur.hash {
		return nil
	}
	c.metrics.conflicts.Inc()
	c.log.Error("two different catalogs have the same version: consensus was violated",
		"catalog_version", cur.doc.Number, "ours", cur.hash.String(), "theirs", other.hash.String())
	return document.Invalidf("two different catalogs have version %s: %s on this node, %s on the peer", cur.doc.Version, cur.hash, other.hash)
}
