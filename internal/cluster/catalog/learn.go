package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client/apitypes"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

const newsMax = 64 // news of later versions that may wait

// news is word of a newer document.
type news struct {
	from    ring.NodeID
	version schema.Version
}

// Learn takes note that a node has a version of the catalog; Run pulls it if it is
// newer. It never blocks, and may be called for every frame.
func (c *Catalog) Learn(from ring.NodeID, version uint64) {
	if cur := c.local.current(); cur != nil {
		c.learn(news{from, schema.Version{Generation: cur.doc.Generation, Number: version}})
	}
}

func (c *Catalog) learn(h news) {
	if !h.version.After(c.local.current().at()) || h.from == c.self {
		return
	}
	select {
	case c.news <- h:
	default:
		c.metrics.dropped.Inc() // more word will come
	}
}

// LearnOf is Learn for what a node gossips: a version, and the hash of its document. So it
// also finds out when two nodes have different documents of one version, which must never
// be, and is counted.
func (c *Catalog) LearnOf(from ring.NodeID, version schema.Version, hash document.Hash) {
	cur := c.local.current()
	if cur == nil {
		return
	}
	if version == cur.at() && hash != cur.hash {
		c.metrics.conflicts.Inc()
		c.log.Warn("a peer has a different catalog with the same version: consensus was violated",
			"node", from, "catalog_version", version, "ours", cur.hash.String(), "theirs", hash.String())
		return
	}
	c.learn(news{from, version})
}

// runLearner follows up news. At the start and now and then it asks some member
// unasked.
func (c *Catalog) runLearner(ctx context.Context) {
	c.pullFromAnyone(ctx)
	ticker := time.NewTicker(c.cfg.PullEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case h := <-c.news:
			if err := c.followNews(ctx, h); err != nil && ctx.Err() == nil && !c.local.gone.Load() {
				c.log.Warn("could not fetch a newer catalog", "from", h.from, "catalog_version", h.version, "error", err)
			}
		case <-ticker.C:
			c.pullFromAnyone(ctx)
		case <-c.Admission.newerClaimed:
			c.pullFromAnyone(ctx)
		case <-c.doubted:
			c.askWhetherGone(ctx)
		}
	}
}

// followNews is reach for the learner, which does not take the requests' turn. The sender of news may
// have died since, and requests would then wait for that call to time out.
func (c *Catalog) followNews(ctx context.Context, h news) error {
	ctx, cancel := withDefaultTimeout(ctx, c.cfg.ProposeTimeout)
	defer cancel()
	return c.pullUntil(ctx, h)
}

// adopt takes a decided document that came from an address, unless this node has it or a
// later one. An empty address means that it was decided here.
func (c *Catalog) adopt(ctx context.Context, raw []byte, from string) error {
	if cur := c.local.current(); cur != nil && document.HashOf(raw) == cur.hash {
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
	return c.local.install(ctx, next)
}

// pullFromAnyone asks one member, chosen at random, for a newer document.
func (c *Catalog) pullFromAnyone(ctx context.Context) {
	others := c.others(ring.NodeID{})
	if len(others) == 0 {
		return
	}
	err := c.pull(ctx, others[0])
	c.doubt(err)
	switch {
	case err == nil || ctx.Err() != nil:
	case permanent(err):
		c.log.Warn("another member refuses this node", "member", others[0].ID, "error", err)
	default:
		c.log.Debug("could not compare the catalog with a member's", "member", others[0].ID, "error", err)
	}
}

// CatchUp returns once this node has adopted at least a version, which a node
// said it has: that node is asked first, then the others.
func (c *Catalog) CatchUp(ctx context.Context, from ring.NodeID, version uint64) error {
	cur := c.local.current()
	if cur == nil {
		return ErrNoCatalog
	}
	return c.reach(ctx, news{from, schema.Version{Generation: cur.doc.Generation, Number: version}})
}

// reach pulls until this node has what news promises. News of a generation that
// has passed is reached.
func (c *Catalog) reach(ctx context.Context, h news) error {
	if c.knows(h) {
		return nil
	}
	// An adoption stores the document, and no deadline ends a wait for the disk. The learner can wait.
	if c.env.StalledAdoption != nil {
		if err := c.env.StalledAdoption(); err != nil {
			return fmt.Errorf("catalog: cannot store version %s: %w", h.version, err)
		}
	}
	ctx, cancel := withDefaultTimeout(ctx, c.cfg.ProposeTimeout)
	defer cancel()
	if err := c.local.awaitAdoption(ctx, h.version); err != nil || c.knows(h) {
		return err
	}
	if err := c.pulling.acquire(ctx); err != nil {
		return fmt.Errorf("catalog: waiting to catch up: %w", err)
	}
	defer c.pulling.release()
	return c.pullUntil(ctx, h)
}

func (c *Catalog) knows(h news) bool { return !h.version.After(c.local.current().at()) }

// pullUntil asks the sender of news, and then the other members, until the news is reached.
func (c *Catalog) pullUntil(ctx context.Context, h news) error {
	if c.HeldBack() { // each frame brings the news again, and must not fetch the document again
		if err := c.local.checkSpace(); err != nil {
			return err
		}
	}
	var errs []error
	for _, m := range c.others(h.from) {
		if c.knows(h) {
			return nil
		}
		if err := c.pull(ctx, m); err != nil {
			c.doubt(err)
			errs = append(errs, err)
		}
	}
	if c.knows(h) {
		return nil
	}
	if len(errs) == 0 {
		return fmt.Errorf("catalog: no member supplied version %s", h.version)
	}
	return fmt.Errorf("catalog: no member supplied version %s: %w", h.version, errors.Join(errs...))
}

// others are the other members in random order, except that first comes first.
func (c *Catalog) others(first ring.NodeID) []ring.Member {
	cur := c.local.current()
	if cur == nil {
		return nil
	}
	list := slices.DeleteFunc(slices.Clone(cur.doc.Layout.Members), func(m ring.Member) bool { return m.ID == c.self })
	c.jitter.shuffle(list)
	if i := slices.IndexFunc(list, func(m ring.Member) bool { return m.ID == first }); i > 0 {
		list[0], list[i] = list[i], list[0]
	}
	return list
}

// pull asks a member for a newer document, and adopts it.
func (c *Catalog) pull(ctx context.Context, m ring.Member) (err error) {
	outcome := "unchanged"
	defer func() {
		if err != nil {
			outcome = "failed"
		}
		c.metrics.pulls.WithLabelValues(outcome).Inc()
	}()
	cur := c.local.current()
	body, err := json.Marshal(cur.at())
	if err != nil {
		return fmt.Errorf("catalog: encode a pull request: %w", err)
	}
	call, cancel := context.WithTimeout(ctx, c.cfg.CallTimeout)
	defer cancel()
	text, err := control(call, c.env.Caller, m, callPull, body)
	if wire.RefusalKind(err) == kindGivenUp { // an operator has said so, to one survivor at first
		c.local.reportGone(c.local.recordRemoval(cur.doc, apitypes.KindRecover))
	}
	if err != nil {
		return fmt.Errorf("catalog: pull from node %s: %w", m.ID, err)
	}
	var answer pullAnswer
	if err := parse(callPull, text, &answer); err != nil {
		return err
	}
	if err := c.Identities.checkAnswer(m.ID, answer.Self); err != nil {
		return err
	}
	if len(answer.Document) == 0 {
		return nil
	}
	outcome = "newer"
	return c.adopt(ctx, answer.Document, c.env.Caller.Where(m))
}

func (c *Catalog) handlePull(from wire.Hello, body []byte) ([]byte, error) {
	var theirs schema.Version
	if err := parse(callPull, body, &theirs); err != nil {
		return nil, err
	}
	if err := c.Admission.Admit(from); err != nil {
		return nil, err
	}
	answer := pullAnswer{Self: c.identity}
	known := c.local.stored()
	if m, _ := known.doc.Member(from.Node); m.Key != from.Key { // it is no member by the next one
		return nil, c.Admission.refuseNonMember(known, from)
	}
	if known.at().After(theirs) {
		answer.Document = known.raw
	}
	c.learn(news{from.Node, theirs})
	return json.Marshal(answer)
}

// handleLearn adopts a document that another member says was decided.
func (c *Catalog) handleLearn(ctx context.Context, from wire.Hello, raw []byte) error {
	if err := c.Admission.Admit(from); err != nil {
		return err
	}
	// A sender that gives up waiting must not interrupt the adoption.
	return c.adopt(context.WithoutCancel(ctx), raw, from.Addresses.Internode)
}

// runAnnouncer tells all members of documents decided here, so that they need not
// wait for gossip. Who misses it learns from requests, gossip or a pull.
func (c *Catalog) runAnnouncer(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.announce:
			c.Tell(ctx)
		}
	}
}

// Tell tells all members of the adopted document, and returns those that may not have it.
func (c *Catalog) Tell(ctx context.Context) (unreached []ring.Member) {
	return c.tell(ctx, c.others(ring.NodeID{}), c.local.previous())
}

// tell is Tell for some members, and for those that only a document before has, which may be nil.
func (c *Catalog) tell(ctx context.Context, others []ring.Member, before *decided) (unreached []ring.Member) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.CallTimeout)
	defer cancel()
	e := c.local.current()
	var gone []ring.Member
	if before != nil {
		gone = slices.DeleteFunc(slices.Clone(before.doc.Layout.Members), func(m ring.Member) bool {
			_, stays := e.doc.Member(m.ID)
			return stays
		})
	}
	tell := func(ctx context.Context, m ring.Member) ([]byte, error) {
		if slices.Contains(gone, m) { // a former member has no right to the document
			return control(ctx, c.env.Caller, m, callGone, nil)
		}
		return control(ctx, c.env.Caller, m, callLearn, e.raw)
	}
	for got := range askAll(ctx, slices.Concat(others, gone), tell) {
		if got.err == nil {
			continue
		}
		c.log.Debug("could not notify a node of the new catalog", "node", got.from.ID, "catalog_version", e.doc.Version, "error", got.err)
		if !slices.Contains(gone, got.from) {
			unreached = append(unreached, got.from)
		}
	}
	return unreached
}
