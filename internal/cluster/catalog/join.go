package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/invite"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// Joiner makes this node a member: of the cluster of its seeds, or of a new one.
type Joiner struct {
	cfg     Config
	member  ring.Member // this node, as it wants to be a member
	format  int         // the newest that it reads
	local   *localCopy
	learner *Learner
	caller  Caller
	token   func() (token string, lasts bool, err error)
	entropy io.Reader
	jitter  *jitter
	log     *slog.Logger

	bootstrapping atomic.Bool // this node looks whether there is a cluster already
	obstacle      lastError   // the last refusal because the cluster must be upgraded first
}

// Join asks the nodes at seeds, one after another and again after a pause, to
// propose this node as a member, until one has or ctx ends. A refusal that will
// not change, such as that of another cluster, is returned at once. If the node is
// a member already, seeds are only checked to be of the same cluster. A node that was
// joining when it stopped asks the members too: it goes on if it is joining still, and
// joins anew if it was dropped, unless there are no seeds.
func (j *Joiner) Join(ctx context.Context, seeds []string) error {
	if j.local.lastDocument() != nil {
		if err := j.checkSeeds(ctx, seeds); err != nil || j.local.current() != nil {
			return err
		}
	}
	req := j.request()
	asked := slices.Clone(seeds)
	if j.local.unconfirmed != nil {
		req.Was, req.Only = new(j.local.unconfirmed.at()), len(seeds) == 0
		for _, m := range j.local.unconfirmed.doc.Layout.Members {
			if m.ID != j.member.ID && !slices.Contains(asked, m.Internode) {
				asked = append(asked, m.Internode)
			}
		}
	}
	if len(asked) == 0 {
		return errors.New("catalog: joining needs the address of at least one member")
	}
	if _, err := j.secret(); err != nil {
		return err
	}
	return j.joinAtAny(ctx, asked, req)
}

func (j *Joiner) request() *joinRequest {
	req := &joinRequest{
		Member: j.member, Together: j.cfg.JoinBatchSize, Format: j.format,
		AnyZone: j.cfg.Zone == "", AnyDatacenter: j.cfg.Datacenter == "",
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

func (j *Joiner) joinAtAny(ctx context.Context, addresses []string, req *joinRequest) error {
	began := time.Now()
	wait := backoff{}
	for j.local.current() == nil { // it may bootstrap a cluster meanwhile
		var errs []error
		wrongPorts := 0
		conflict := false
		var older error
		var refused *joinError // one member may be wrong: the others are asked too
		for _, seed := range addresses {
			err := j.joinInTurn(ctx, seed, req)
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
		j.obstacle.set(older)
		if wrongPorts == len(addresses) {
			return fmt.Errorf("join: %w", errors.Join(errs...))
		}
		level := slog.LevelWarn
		if time.Since(began) < seedGrace && wrongPorts == 0 && !conflict {
			level = slog.LevelInfo
		}
		j.log.Log(ctx, level, "could not join yet; retrying", "error", errors.Join(errs...))
		if !j.jitter.pause(ctx, &wait) {
			return fmt.Errorf("catalog: join: %w; last error: %w", ctx.Err(), errors.Join(errs...))
		}
	}
	return nil
}

// joinInTurn is joinAt, repeated for as long as the member tells this node to wait. Staying
// with one member keeps the waiting nodes in one queue, from which they join in batches.
func (j *Joiner) joinInTurn(ctx context.Context, seed string, req *joinRequest) error {
	for {
		asked := time.Now()
		err := j.joinAt(ctx, seed, req)
		if wire.RefusalKind(err) != kindWait {
			return err
		}
		j.log.Info("waiting for its turn to join", "at", seed, "why", refusalText(err))
		// A member holds a queued request for a while; only a full queue answers at once.
		wait := backoff{}
		if time.Since(asked) < backoffMax {
			wait.retries = manyRetries
		}
		if !j.jitter.pause(ctx, &wait) {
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
func (e *joinError) Error() string {
	return fmt.Sprintf("join: %s says: %s", e.at, refusalText(e.error))
}

// Unwrap returns the refusal.
func (e *joinError) Unwrap() error { return e.error }

// refusalText is what another node has answered, for people.
func refusalText(err error) string {
	if typed := (*wire.ControlError)(nil); errors.As(err, &typed) {
		return strings.TrimPrefix(strings.TrimPrefix(typed.Text, "catalog: "), "join: ")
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
func (j *Joiner) joinAt(ctx context.Context, seed string, req *joinRequest) error {
	tried := false
	err := j.requestJoin(ctx, seed, func(theirs wire.Hello) joinRequest {
		if tried = theirs.Features&wire.RefusesOlderJoins == 0; tried {
			return req.trial()
		}
		return *req
	})
	switch kind := wire.RefusalKind(err); {
	case tried && kind == kindRefused:
		return j.requestJoin(ctx, seed, func(wire.Hello) joinRequest { return *req })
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
func (j *Joiner) requestJoin(ctx context.Context, seed string, request func(theirs wire.Hello) joinRequest) error {
	secret, err := j.secret()
	if err != nil {
		return err
	}
	// The member proposes on our behalf, which takes as long as a proposal may.
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout+callTimeout)
	defer cancel()
	var theirs wire.Hello
	text, err := j.caller.Knock(ctx, seed, CallJoin, func(h wire.Hello) ([]byte, error) {
		if theirs = h; theirs.Node == j.member.ID {
			return nil, errSelf
		}
		proven := request(theirs)
		proven.Exposed = j.cfg.Exposed
		if secret != nil {
			proven.Proof = secret.Prove(invite.Joiner, theirs.Binding)
		}
		return json.Marshal(proven)
	})
	if err != nil {
		switch kind := wire.RefusalKind(err); {
		case !j.knewKey(theirs.Key):
		case kind == kindGone:
			return j.local.recordRemoval(j.local.unconfirmed.doc, "removed")
		case kind == kindGivenUp:
			return j.local.recordRemoval(j.local.unconfirmed.doc, client.KindRecover)
		}
		return err
	}
	var answer joinAnswer
	if err := parse(CallJoin, text, &answer); err != nil {
		return err
	}
	if !secret.Proven(answer.Proof, invite.Member, theirs.Binding) && !j.knewKey(theirs.Key) {
		return wire.Refuse(kindRefused, "it does not know the join token, so it is not a member of the cluster that issued the token: check the join setting")
	}
	return j.learner.adopt(ctx, answer.Document, seed)
}

// knewKey reports whether a key is that of a member of the unconfirmed document.
func (j *Joiner) knewKey(key ring.Key) bool {
	if j.local.unconfirmed == nil {
		return false
	}
	_, member := j.local.unconfirmed.doc.MemberOf(key)
	return member
}

// secret is that of the token which this node was given. Only a node that was joining when
// it stopped needs none.
func (j *Joiner) secret() (invite.Secret, error) {
	token, _, err := j.token()
	switch {
	case err != nil:
		return nil, err
	case token != "":
		return invite.ReadToken(token)
	case j.local.unconfirmed != nil:
		return nil, nil
	}
	return nil, &document.TokenError{Detail: askForToken}
}

// checkSeeds refuses to start a node of one cluster with seeds of another. Seeds
// that do not answer, or belong to no cluster yet, say nothing.
func (j *Joiner) checkSeeds(ctx context.Context, seeds []string) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	ours := j.local.lastDocument()
	errs := make([]error, len(seeds))
	var wg sync.WaitGroup
	for i, seed := range seeds {
		wg.Go(func() {
			h, err := j.caller.Probe(ctx, seed)
			if err == nil && h.Cluster != uuid.Nil && h.Cluster != ours.Cluster {
				errs[i] = &document.ForeignError{What: "the node at " + seed, Theirs: fmt.Sprintf("%q (%s)", h.ClusterName, h.Cluster),
					Ours: fmt.Sprintf("%q (%s), according to its data directory", ours.Name, ours.Cluster)}
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}
