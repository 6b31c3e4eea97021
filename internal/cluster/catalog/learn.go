package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

const announcementsMax = 64 // that may wait

// Learner spreads decided documents: it fetches and adopts those of other members, serves their
// requests for this node's, and announces those that were decided here.
type Learner struct {
	identity   Identity
	local      *localCopy
	acceptor   *acceptor
	admission  *Admission
	identities *Identities
	caller     Caller
	stalled    func() error // Env.StalledAdoption
	jitter     *jitter
	log        *slog.Logger
	metrics    *metrics

	pulling        slot              // one catch-up for requests at a time
	queue          chan announcement // of versions that this node lacks
	decidedHere    chan struct{}     // signalled when there is a document to announce
	removalClaimed chan struct{}     // signalled when a member says that this node is none
}

// announcement says that a node has a version.
type announcement struct {
	from    ring.NodeID
	version schema.Version
}

// Learn takes note that a node has a version of the catalog; run pulls it if it is
// newer. It never blocks, and may be called for every frame.
func (l *Learner) Learn(from ring.NodeID, version uint64) {
	if cur := l.local.current(); cur != nil {
		l.enqueue(announcement{from, schema.Version{Generation: cur.doc.Generation, Number: version}})
	}
}

func (l *Learner) enqueue(h announcement) {
	if !h.version.After(l.local.current().at()) || h.from == l.identity.Node {
		return
	}
	select {
	case l.queue <- h:
	default:
		l.metrics.dropped.Inc() // more will come
	}
}

// LearnOf is Learn for what a node gossips: a version, and the hash of its document. So it
// also finds out when two nodes have different documents of one version, which must never
// be, and is counted.
func (l *Learner) LearnOf(from ring.NodeID, version schema.Version, hash document.Hash) {
	cur := l.local.current()
	if cur == nil {
		return
	}
	if version == cur.at() && hash != cur.hash {
		l.metrics.conflicts.Inc()
		l.log.Warn("a peer has a different catalog with the same version: consensus was violated",
			"node", from, "catalog_version", version, "ours", cur.hash.String(), "theirs", hash.String())
		return
	}
	l.enqueue(announcement{from, version})
}

// run fetches announced versions. At the start and now and then it asks some member
// unasked.
func (l *Learner) run(ctx context.Context) {
	l.pullFromAnyone(ctx)
	ticker := time.NewTicker(pullEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case h := <-l.queue:
			if err := l.fetchAnnounced(ctx, h); err != nil && ctx.Err() == nil && !l.local.gone.Load() {
				l.log.Warn("could not fetch a newer catalog", "from", h.from, "catalog_version", h.version, "error", err)
			}
		case <-ticker.C:
			l.pullFromAnyone(ctx)
		case <-l.admission.newerClaimed:
			l.pullFromAnyone(ctx)
		case <-l.removalClaimed:
			l.confirmRemoval(ctx)
		}
	}
}

// fetchAnnounced is catchUpTo in the background, without the lock of requests. The sender may
// have died since, and requests would then wait for that call to time out.
func (l *Learner) fetchAnnounced(ctx context.Context, h announcement) error {
	ctx, cancel := withDefaultTimeout(ctx, proposeTimeout)
	defer cancel()
	return l.pullUntil(ctx, h)
}

// adopt takes a decided document that came from an address, unless this node has it or a
// later one. An empty address means that it was decided here.
func (l *Learner) adopt(ctx context.Context, raw []byte, from string) error {
	if cur := l.local.current(); cur != nil && document.HashOf(raw) == cur.hash {
		return nil
	}
	next, err := l.read(ctx, raw, from)
	if err != nil {
		return err
	}
	if from != "" {
		if err := l.verifyDecided(ctx, next); err != nil {
			return err
		}
	}
	return l.local.install(ctx, next)
}

// pullFromAnyone asks one member, chosen at random, for a newer document.
func (l *Learner) pullFromAnyone(ctx context.Context) {
	others := l.others(ring.NodeID{})
	if len(others) == 0 {
		return
	}
	err := l.pull(ctx, others[0])
	l.noteRefusal(err)
	switch {
	case err == nil || ctx.Err() != nil:
	case permanent(err):
		l.log.Warn("another member refuses this node", "member", others[0].ID, "error", err)
	default:
		l.log.Debug("could not compare the catalog with a member's", "member", others[0].ID, "error", err)
	}
}

// CatchUp returns once this node has adopted at least a version, which a node
// said it has: that node is asked first, then the others.
func (l *Learner) CatchUp(ctx context.Context, from ring.NodeID, version uint64) error {
	cur := l.local.current()
	if cur == nil {
		return ErrNoCatalog
	}
	return l.catchUpTo(ctx, announcement{from, schema.Version{Generation: cur.doc.Generation, Number: version}})
}

// catchUpTo pulls until this node has an announced version, or a later generation.
func (l *Learner) catchUpTo(ctx context.Context, h announcement) error {
	if l.has(h) {
		return nil
	}
	// An adoption stores the document, and no deadline ends a wait for the disk. The background loop can wait.
	if l.stalled != nil {
		if err := l.stalled(); err != nil {
			return fmt.Errorf("catalog: cannot store version %s: %w", h.version, err)
		}
	}
	ctx, cancel := withDefaultTimeout(ctx, proposeTimeout)
	defer cancel()
	if err := l.local.awaitAdoption(ctx, h.version); err != nil || l.has(h) {
		return err
	}
	if err := l.pulling.acquire(ctx); err != nil {
		return fmt.Errorf("catalog: waiting to catch up: %w", err)
	}
	defer l.pulling.release()
	return l.pullUntil(ctx, h)
}

func (l *Learner) has(h announcement) bool { return !h.version.After(l.local.current().at()) }

// pullUntil asks the sender of an announcement, and then the other members, until this node has the version.
func (l *Learner) pullUntil(ctx context.Context, h announcement) error {
	if l.local.heldBack.Load() { // each frame announces it again, and must not fetch the document again
		if err := l.local.checkSpace(); err != nil {
			return err
		}
	}
	var errs []error
	for _, m := range l.others(h.from) {
		if l.has(h) {
			return nil
		}
		if err := l.pull(ctx, m); err != nil {
			l.noteRefusal(err)
			errs = append(errs, err)
		}
	}
	if l.has(h) {
		return nil
	}
	if len(errs) == 0 {
		return fmt.Errorf("catalog: no member supplied version %s", h.version)
	}
	return fmt.Errorf("catalog: no member supplied version %s: %w", h.version, errors.Join(errs...))
}

// others are the other members in random order, except that first comes first.
func (l *Learner) others(first ring.NodeID) []ring.Member {
	cur := l.local.current()
	if cur == nil {
		return nil
	}
	list := slices.DeleteFunc(slices.Clone(cur.doc.Layout.Members), func(m ring.Member) bool { return m.ID == l.identity.Node })
	l.jitter.shuffle(list)
	if i := slices.IndexFunc(list, func(m ring.Member) bool { return m.ID == first }); i > 0 {
		list[0], list[i] = list[i], list[0]
	}
	return list
}

// pull asks a member for a newer document, and adopts it.
func (l *Learner) pull(ctx context.Context, m ring.Member) (err error) {
	outcome := "unchanged"
	defer func() {
		if err != nil {
			outcome = "failed"
		}
		l.metrics.pulls.WithLabelValues(outcome).Inc()
	}()
	cur := l.local.current()
	body, err := json.Marshal(cur.at())
	if err != nil {
		return fmt.Errorf("catalog: encode a pull request: %w", err)
	}
	call, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	text, err := control(call, l.caller, m, callPull, body)
	if wire.RefusalKind(err) == kindGivenUp { // an operator has said so, to one survivor at first
		l.local.reportGone(l.local.recordRemoval(cur.doc, client.KindRecover))
	}
	if err != nil {
		return fmt.Errorf("catalog: pull from node %s: %w", m.ID, err)
	}
	var answer pullAnswer
	if err := parse(callPull, text, &answer); err != nil {
		return err
	}
	if err := l.identities.checkAnswer(m.ID, answer.Self); err != nil {
		return err
	}
	if len(answer.Document) == 0 {
		return nil
	}
	outcome = "newer"
	return l.adopt(ctx, answer.Document, l.caller.Where(m))
}

func (l *Learner) handlePull(from wire.Hello, body []byte) ([]byte, error) {
	var theirs schema.Version
	if err := parse(callPull, body, &theirs); err != nil {
		return nil, err
	}
	if err := l.admission.Admit(from); err != nil {
		return nil, err
	}
	answer := pullAnswer{Self: l.identity}
	known := l.local.stored()
	if m, _ := known.doc.Member(from.Node); m.Key != from.Key { // it is no member by the next one
		return nil, l.admission.refuseNonMember(known, from)
	}
	if known.at().After(theirs) {
		answer.Document = known.raw
	}
	l.enqueue(announcement{from.Node, theirs})
	return json.Marshal(answer)
}

// handleLearn adopts a document that another member says was decided.
func (l *Learner) handleLearn(ctx context.Context, from wire.Hello, raw []byte) error {
	if err := l.admission.Admit(from); err != nil {
		return err
	}
	// A sender that gives up waiting must not interrupt the adoption.
	return l.adopt(context.WithoutCancel(ctx), raw, from.Addresses.Internode)
}

// runAnnouncer tells all members of documents decided here, so that they need not
// wait for gossip. Who misses it learns from requests, gossip or a pull.
func (l *Learner) runAnnouncer(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.decidedHere:
			l.Announce(ctx)
		}
	}
}

// Announce tells all members of the adopted document, and returns those that may not have it.
func (l *Learner) Announce(ctx context.Context) (unreached []ring.Member) {
	return l.announceTo(ctx, l.others(ring.NodeID{}), l.local.previous())
}

// announceTo is Announce for some members, and for those that only a document before has, which may be nil.
func (l *Learner) announceTo(ctx context.Context, others []ring.Member, before *decided) (unreached []ring.Member) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	e := l.local.current()
	var gone []ring.Member
	if before != nil {
		gone = slices.DeleteFunc(slices.Clone(before.doc.Layout.Members), func(m ring.Member) bool {
			_, stays := e.doc.Member(m.ID)
			return stays
		})
	}
	tell := func(ctx context.Context, m ring.Member) ([]byte, error) {
		if slices.Contains(gone, m) { // a former member has no right to the document
			return control(ctx, l.caller, m, callGone, nil)
		}
		return control(ctx, l.caller, m, callLearn, e.raw)
	}
	for got := range askAll(ctx, slices.Concat(others, gone), tell) {
		if got.err == nil {
			continue
		}
		l.log.Debug("could not notify a node of the new catalog", "node", got.from.ID, "catalog_version", e.doc.Version, "error", got.err)
		if !slices.Contains(gone, got.from) {
			unreached = append(unreached, got.from)
		}
	}
	return unreached
}
