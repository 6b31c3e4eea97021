package catalog

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// localCopy is this node's copy of the document, on disk and in memory. It makes no remote calls.
type localCopy struct {
	self    ring.NodeID
	meta    Meta
	space   func() error
	onAdopt func(*schema.View) error
	onGone  func(error)
	log     *slog.Logger
	metrics *metrics

	// unconfirmed is the document by which this node was joining when it stopped. It does not
	// count until a member confirms it, and does not change after load.
	unconfirmed *decided
	entered     chan struct{} // closed once this node is a member

	adopting slot     // guards the move from one version to the next, and onDisk
	onDisk   *decided // also one that is unconfirmed, or by which this node has left

	adopted, durable, superseded atomic.Pointer[decided]       // see current, stored and previous
	decoded                      atomic.Pointer[decided]       // the document that was read last, decided or not
	changed                      atomic.Pointer[chan struct{}] // see nextVersion
	gone                         atomic.Bool                   // onGone was called
	heldBack                     atomic.Bool                   // see Catalog.HeldBack
}

func newLocalCopy(self ring.NodeID, env Env, m *metrics) *localCopy {
	l := &localCopy{
		self: self, meta: env.Meta, space: env.Space, onAdopt: env.OnAdopt, onGone: env.OnGone, log: env.Logger, metrics: m,
		entered: make(chan struct{}), adopting: newSlot(),
	}
	l.changed.Store(new(make(chan struct{})))
	return l
}

// load reads the document on disk, and fails if this node has left its cluster.
func (l *localCopy) load() error {
	e, err := readStored(l.meta)
	if err != nil {
		return fmt.Errorf("catalog: read the stored catalog: %w", err)
	}
	if e == nil {
		return nil
	}
	l.onDisk = e
	_, ok := e.doc.Member(l.self)
	if r, removed := e.doc.WasRemoved(l.self); !ok && removed {
		return &document.GoneError{Kind: r.Kind, Version: r.Version}
	}
	if kind, gone, err := l.meta.Get(goneKey); err == nil && gone {
		return &document.GoneError{Kind: string(kind), Version: e.doc.Number}
	}
	if _, aborted, err := l.meta.Get(abortedKey); !ok && err == nil && aborted {
		l.log.Info("this node's join was aborted; it can join again", "cluster", e.doc.Name, "catalog_version", e.doc.Number)
		return nil
	}
	if !ok {
		return fmt.Errorf("catalog: the stored catalog of cluster %s does not list this node, %s, as a member", e.doc.Cluster, l.self)
	}
	if e.doc.OnlyJoins(l.self) {
		l.unconfirmed = e
		return nil
	}
	l.durable.Store(e)
	l.adopted.Store(e)
	close(l.entered)
	l.metrics.serve(e)
	return nil
}

// current is the document that the node serves by; nil before it is a member.
func (l *localCopy) current() *decided { return l.adopted.Load() }

// stored is current, or a later document that is durable and for which onAdopt has not succeeded yet.
func (l *localCopy) stored() *decided { return l.durable.Load() }

// previous is the document that stored has superseded. Its members hear of the new one too.
func (l *localCopy) previous() *decided { return l.superseded.Load() }

// nextVersion returns a channel that is closed when current changes.
func (l *localCopy) nextVersion() <-chan struct{} { return *l.changed.Load() }

// lastDocument is the adopted document, or else the unconfirmed one; nil if this node belongs to no cluster.
func (l *localCopy) lastDocument() *document.Document {
	if e := l.current(); e != nil {
		return e.doc
	}
	if l.unconfirmed != nil {
		return l.unconfirmed.doc
	}
	return nil
}

// decode reads a document whose parts are in its bundle or on this node. Else the error is a
// *document.LackingError.
func (l *localCopy) decode(raw []byte) (*decided, error) {
	if e := l.decoded.Load(); e != nil && e.hash == document.HashOf(raw) {
		return e, nil // it was proposed or voted on here
	}
	e, err := decode(raw, l.current(), l.stored(), l.unconfirmed)
	if err == nil {
		l.decoded.Store(e)
	}
	return e, err
}

// install makes a decided document durable, has the node serve by it, and publishes it, unless this
// node has it or a later one.
func (l *localCopy) install(ctx context.Context, next *decided) error {
	if err := l.adopting.acquire(ctx); err != nil {
		return err
	}
	defer l.adopting.release()
	cur := l.current()
	if cur != nil {
		if next.doc.Cluster != cur.doc.Cluster {
			return &document.ForeignError{What: "the received catalog", Theirs: next.doc.Cluster.String(), Ours: cur.doc.Cluster.String()}
		}
		if !next.at().After(cur.at()) {
			return l.checkSame(cur, next)
		}
		// OnAdopt has failed for a later version, and may have applied a part of it. There is no way back.
		if stored := l.stored(); stored.at().After(next.at()) {
			next = stored
		}
	}
	if cur == nil && cmp.Or(l.stored(), l.unconfirmed).at().After(next.at()) {
		return fmt.Errorf("catalog: version %s is older than the version in which this node joined", next.doc.Version)
	}
	if _, ok := next.doc.Member(l.self); !ok || (cur != nil && next.doc.GaveUp(l.self, cur.doc.Generation)) {
		return l.installRemoval(next)
	}
	err := l.checkSpace()
	l.heldBack.Store(err != nil)
	if err != nil {
		return err
	}
	if err := l.store(next, map[string][]byte{}); err != nil {
		return err
	}
	l.durable.Store(next)
	l.superseded.Store(cur)
	if err := l.onAdopt(next.view); err != nil {
		return fmt.Errorf("catalog: apply version %s: %w", next.doc.Version, err)
	}
	l.adopted.Store(next)
	close(*l.changed.Swap(new(make(chan struct{}))))
	if cur == nil {
		close(l.entered)
	}
	l.metrics.adoptions.Inc()
	l.metrics.serve(next)
	l.log.Info("catalog adopted", "catalog_version", next.doc.Number, "generation", next.doc.Generation,
		"hash", next.hash.String(), "members", len(next.doc.Layout.Members))
	return nil
}

// checkSame checks that a document which is not newer does not contradict ours.
func (l *localCopy) checkSame(cur, other *decided) error {
	if other.at() != cur.at() || other.hash == cur.hash {
		return nil
	}
	l.metrics.conflicts.Inc()
	l.log.Error("two different catalogs have the same version: consensus was violated",
		"catalog_version", cur.doc.Number, "ours", cur.hash.String(), "theirs", other.hash.String())
	return document.Invalidf("two different catalogs have version %s: %s on this node, %s on the peer", cur.doc.Version, cur.hash, other.hash)
}

// installRemoval ends the node's membership, by a document that does not have it, or has it as
// given up by a recovery.
func (l *localCopy) installRemoval(next *decided) error {
	refused := &document.RefusedError{Node: l.self.String(), Reason: "unknown",
		Detail: fmt.Sprintf("it is not a member in catalog version %s", next.doc.Version)}
	if l.current() == nil {
		return refused
	}
	gone, key, why := &document.GoneError{Version: next.doc.Number}, abortedKey, "aborted"
	if r, ok := next.doc.WasRemoved(l.self); ok {
		gone.Kind, key, why = r.Kind, goneKey, r.Kind
	} else if _, ok := next.doc.Member(l.self); ok {
		gone.Kind, key, why = client.KindRecover, goneKey, client.KindRecover
	}
	// On disk, so that it does not serve by an old document after a restart; with why, since
	// the new one alone may not say.
	if err := l.store(next, map[string][]byte{key: []byte(why)}); err != nil {
		return err
	}
	l.reportGone(gone)
	return refused
}

// recordRemoval notes that this node, which last had a document, may not come back, and how it went.
func (l *localCopy) recordRemoval(d *document.Document, kind string) *document.GoneError {
	gone := &document.GoneError{Kind: kind, Version: d.Number}
	// A recovery gives up a leaving node only before the cutover, when it still holds its ranges.
	if me, _ := d.Member(l.self); me.State == ring.Leaving && kind != client.KindRecover {
		gone.Kind = client.KindDecommission // it missed only that it is over
	}
	// On disk, so that it does not serve by its old document after a restart.
	if err := l.meta.Set(goneKey, []byte(gone.Kind)); err != nil {
		l.log.Warn("could not record that this node is no longer a member", "error", err)
	}
	return gone
}

// reportGone tells the node that it is no member any more.
func (l *localCopy) reportGone(why *document.GoneError) {
	if l.onGone != nil && l.gone.CompareAndSwap(false, true) {
		l.log.Warn("this node is no longer a member of the cluster", "error", why)
		l.onGone(why)
	}
}

// store makes a document durable, with other values: the parts that are not on disk yet
// come with it, and those that it does not name go. l.adopting is held.
func (l *localCopy) store(next *decided, values map[string][]byte) error {
	values[documentKey] = next.encoded.Root
	var before *document.Encoded
	if l.onDisk != nil {
		before = l.onDisk.encoded
		for _, p := range before.Without(next.encoded) {
			values[partKey(p.Hash)] = nil
		}
	}
	for _, p := range next.encoded.Without(before) {
		values[partKey(p.Hash)] = p.Raw
	}
	if err := l.meta.SetAll(values); err != nil {
		return fmt.Errorf("catalog: store version %s: %w", next.doc.Version, err)
	}
	l.onDisk = next
	return nil
}

func partKey(hash document.Hash) string { return partPrefix + hex.EncodeToString(hash[:]) }

// readStored reads the document on disk; nil if there is none.
func readStored(meta Meta) (*decided, error) {
	root, ok, err := meta.Get(documentKey)
	if err != nil || !ok {
		return nil, err
	}
	raw := document.AddParts(nil, [][]byte{root})
	for {
		e, err := decode(raw, nil)
		var lacking *document.LackingError
		if !errors.As(err, &lacking) {
			return e, err
		}
		for _, hash := range lacking.Parts {
			part, ok, err := meta.Get(partKey(hash))
			if err != nil {
				return nil, err
			}
			if !ok {
				return nil, fmt.Errorf("its part %s is missing", hash)
			}
			raw = document.AddParts(raw, [][]byte{part})
		}
	}
}

// await returns true once this node serves by a document that is as wanted, and false when
// ctx ends before.
func (l *localCopy) await(ctx context.Context, wanted func(*document.Document) bool) bool {
	for {
		changed := l.nextVersion() // before the look, so that nothing is missed
		if e := l.current(); e != nil && wanted(e.doc) {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// awaitStableLayout waits until no change of the layout is on its way; false: ctx has ended.
func (l *localCopy) awaitStableLayout(ctx context.Context) bool {
	return l.await(ctx, func(d *document.Document) bool { return d.Layout.Change == nil }) && ctx.Err() == nil
}

// awaitAdoption waits while this node applies a version. Its replica refuses requests of older versions
// from the start of that work. If this node has proposed the version, no other member can supply it yet.
func (l *localCopy) awaitAdoption(ctx context.Context, version schema.Version) error {
	if version.After(l.stored().at()) {
		return nil
	}
	if err := l.adopting.acquire(ctx); err != nil {
		return fmt.Errorf("catalog: waiting for version %s to be applied: %w", version, err)
	}
	l.adopting.release()
	return nil
}
