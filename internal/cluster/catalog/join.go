package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client/apitypes"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/invite"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// Join asks the nodes at seeds, one after another and again after a pause, to
// propose this node as a member, until one has or ctx ends. A refusal that will
// not change, such as that of another cluster, is returned at once. If the node is
// a member already, seeds are only checked to be of the same cluster. A node that was
// joining when it stopped asks the members too: it goes on if it is joining still, and
// joins anew if it was dropped, unless there are no seeds.
func (c *Catalog) Join(ctx context.Context, seeds []string) error {
	if c.local.lastDocument() != nil {
		if err := c.checkSeeds(ctx, seeds); err != nil || c.local.current() != nil {
			return err
		}
	}
	req := c.joinRequest()
	asked := slices.Clone(seeds)
	if c.local.unconfirmed != nil {
		req.Was, req.Only = new(c.local.unconfirmed.at()), len(seeds) == 0
		for _, m := range c.local.unconfirmed.doc.Layout.Members {
			if m.ID != c.self && !slices.Contains(asked, m.Internode) {
				asked = append(asked, m.Internode)
			}
		}
	}
	if len(asked) == 0 {
		return errors.New("catalog: joining needs the address of at least one member")
	}
	if _, err := c.secret(); err != nil {
		return err
	}
	return c.joinAtAny(ctx, asked, req)
}

func (c *Catalog) joinRequest() *joinRequest {
	req := &joinRequest{
		Member: c.member(), Together: c.cfg.Together, Format: document.FormatOf(c.supportedLevel()),
		AnyZone: c.cfg.Zone == "", AnyDatacenter: c.cfg.Datacenter == "",
	}
	req.place(document.FormerZone, document.FormerDatacenter)
	return req
}

// place fills in what a node leaves to the cluster.
func (r *joinRequest) place(zone, datacenter string) {
	if r.AnyZone {
		r.Member.Zone = zone
	}
	if r.AnyDatacenter {
		r.Member.Datacenter = datacenter
	}
}

// seedGrace is how long a node waits for its seeds without a warning: nodes often start together.
const seedGrace = 30 * time.Second

func (c *Catalog) joinAtAny(ctx context.Context, addresses []string, req *joinRequest) error {
	began := time.Now()
	wait := backoff{}
	for c.local.current() == nil { // it may found a cluster meanwhile
		var errs []error
		wrongPorts := 0
		conflict := false
		var older error
		var refused *joinError // one member may be wrong: the others are asked too
		for _, seed := range addresses {
			err := c.joinInTurn(ctx, seed, req)
			if err == nil {
				return nil
			}
			if gone := (*document.GoneError)(nil); errors.As(err, &gone) {
				return gone
			}
			if permanent(err) {
				refused = &joinError{seed, err}
			}
			if wire.RefusalKind(err) == kindOlderCluster {
				older = &joinError{seed, err}
			}
			conflict = conflict || older != nil || wire.RefusalKind(err) == kindConflict
			if wire.RefusalKind(err) == wire.KindWrongPort {
				wrongPorts++
				err = errWrongPort
			}
			errs = append(errs, fmt.Errorf("%s: %w", seed, err))
		}
		if refused != nil {
			return refused
		}
		c.obstacle.set(older)
		if wrongPorts == len(addresses) {
			return fmt.Errorf("join: %w", errors.Join(errs...))
		}
		level := slog.LevelWarn
		if time.Since(began) < seedGrace && wrongPorts == 0 && !conflict {
			level = slog.LevelInfo
		}
		c.log.Log(ctx, level, "could not join yet; retrying", "error", errors.Join(errs...))
		if !c.jitter.pause(ctx, &wait) {
			return fmt.Errorf("catalog: join: %w; last error: %w", ctx.Err(), errors.Join(errs...))
		}
	}
	return nil
}

// joinInTurn is joinAt, repeated for as long as the member tells this node to wait. Staying
// with one member keeps the waiting nodes in one queue, from which they join in batches.
func (c *Catalog) joinInTurn(ctx context.Context, seed string, req *joinRequest) error {
	for {
		asked := time.Now()
		err := c.joinAt(ctx, seed, req)
		if wire.RefusalKind(err) != kindWait {
			return err
		}
		c.log.Info("waiting for its turn to join", "at", seed, "why", said(err))
		// A member holds a queued request for a while; only a full queue answers at once.
		wait := backoff{}
		if time.Since(asked) < c.cfg.BackoffMax {
			wait.retries = manyRetries
		}
		if !c.jitter.pause(ctx, &wait) {
			return err
		}
	}
}

// joinError: a node does not let this one in, and will not change its mind.
type joinError struct {
	at string
	error
}

// Error says what the other node has said.
func (e *joinError) Error() string { return fmt.Sprintf("join: %s says: %s", e.at, said(e.error)) }

// Unwrap returns the refusal.
func (e *joinError) Unwrap() error { return e.error }

// said is what another node has answered, for people.
func said(err error) string {
	if typed := (*wire.ControlError)(nil); errors.As(err, &typed) {
		return strings.TrimPrefix(strings.TrimPrefix(typed.Detail(), "catalog: "), "join: ")
	}
	return err.Error()
}

var errWrongPort = errors.New("that is not a node's internode port; it may be its HTTP, gossip, admin or CQL port: " +
	"give --join the host alone for port 7481, or with the member's listen.internode_port")

// errSelf: a node has met itself.
var errSelf = errors.New("catalog: that address is this node's own")

// joinAt asks a node to propose this one as a member, unless its cluster is below schema.OldestFeatureLevel.
// There this node would serve nothing, so its join would never end.
//
// A member of an earlier release does not refuse such a join, and tells its level only to members.
// So it gets a trial request first, whose outcome tells.
func (c *Catalog) joinAt(ctx context.Context, seed string, req *joinRequest) error {
	tried := false
	err := c.requestJoin(ctx, seed, func(theirs wire.Hello) joinRequest {
		if tried = theirs.Features&wire.RefusesOlderJoins == 0; tried {
			return req.trial()
		}
		return *req
	})
	switch kind := wire.RefusalKind(err); {
	case tried && kind == kindRefused:
		return c.requestJoin(ctx, seed, func(wire.Hello) joinRequest { return *req })
	case tried && kind == kindFailed:
		return errOlderCluster
	}
	return err
}

// trial returns a request that adds no member. A cluster at schema.OldestFeatureLevel or above refuses it
// for its format. An older cluster accepts the format, and then fails to reach the address.
// A node that is a member already gets the catalog from an older cluster, as with any request.
func (r joinRequest) trial() joinRequest {
	r.Format = document.FormatOf(schema.OldestFeatureLevel - 1)
	r.Member.Internode = "127.0.0.1:65536"
	return r
}

var errOlderCluster = wire.Refuse(kindOlderCluster, "the cluster is below feature level %d, so a node of this release does not join it: "+
	"upgrade the cluster first, or add the node with the cluster's release (see docs/upgrade.md)", schema.OldestFeatureLevel)

// requestJoin sends the request that is made for the node at seed. Both prove that they know the token.
func (c *Catalog) requestJoin(ctx context.Context, seed string, request func(theirs wire.Hello) joinRequest) error {
	secret, err := c.secret()
	if err != nil {
		return err
	}
	// The member proposes on our behalf, which takes as long as a proposal may.
	ctx, cancel := context.WithTimeout(ctx, c.cfg.ProposeTimeout+c.cfg.CallTimeout)
	defer cancel()
	var theirs wire.Hello
	text, err := c.env.Caller.Knock(ctx, seed, CallJoin, func(h wire.Hello) ([]byte, error) {
		if theirs = h; theirs.Node == c.self {
			return nil, errSelf
		}
		proven := request(theirs)
		proven.Exposed = c.cfg.Exposed
		if secret != nil {
			proven.Proof = secret.Prove(invite.Joiner, theirs.Binding)
		}
		return json.Marshal(proven)
	})
	if err != nil {
		switch kind := wire.RefusalKind(err); {
		case !c.wasWith(theirs.Key):
		case kind == kindGone:
			return c.local.recordRemoval(c.local.unconfirmed.doc, "removed")
		case kind == kindGivenUp:
			return c.local.recordRemoval(c.local.unconfirmed.doc, apitypes.KindRecover)
		}
		return err
	}
	var answer joinAnswer
	if err := parse(CallJoin, text, &answer); err != nil {
		return err
	}
	if !secret.Proven(answer.Proof, invite.Member, theirs.Binding) && !c.wasWith(theirs.Key) {
		return wire.Refuse(kindRefused, "it does not know the join token, so it is not a member of the cluster that issued the token: check the join setting")
	}
	return c.Learner.adopt(ctx, answer.Document, seed)
}

// wasWith reports whether a key is that of a member by what this node was joining when it
// stopped.
func (c *Catalog) wasWith(key ring.Key) bool {
	if c.local.unconfirmed == nil {
		return false
	}
	_, member := c.local.unconfirmed.doc.MemberOf(key)
	return member
}

// secret is that of the token which this node was given. Only a node that was joining when
// it stopped needs none.
func (c *Catalog) secret() (invite.Secret, error) {
	token, _, err := c.env.Token()
	switch {
	case err != nil:
		return nil, err
	case token != "":
		return invite.ReadToken(token)
	case c.local.unconfirmed != nil:
		return nil, nil
	}
	return nil, &document.TokenError{Detail: askForToken}
}

// checkSeeds refuses to start a node of one cluster with seeds of another. Seeds
// that do not answer, or belong to no cluster yet, say nothing.
func (c *Catalog) checkSeeds(ctx context.Context, seeds []string) error {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.CallTimeout)
	defer cancel()
	ours := c.local.lastDocument()
	errs := make([]error, len(seeds))
	var wg sync.WaitGroup
	for i, seed := range seeds {
		wg.Go(func() {
			h, err := c.env.Caller.Probe(ctx, seed)
			if err == nil && h.Cluster != uuid.Nil && h.Cluster != ours.Cluster {
				errs[i] = &document.ForeignError{What: "the node at " + seed, Theirs: fmt.Sprintf("%q (%s)", h.ClusterName, h.Cluster),
					Ours: fmt.Sprintf("%q (%s), according to its data directory", ours.Name, ours.Cluster)}
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}
