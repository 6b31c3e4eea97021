package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

const (
	refreshMax = time.Second            // bounds Refresh
	voteMax    = 250 * time.Millisecond // is left to the proposer of a vote that is on its way
)

// Refresh adopts all that was decided before the call, if most voters answer soon. Call it
// before saying that a name is unknown. After an error there may be a newer catalog.
func (c *Catalog) Refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, refreshMax)
	defer cancel()
	return c.newest(ctx)
}

// AwaitNewest is Refresh with the patience of a proposal. Like a proposal, it does not wait for
// this node's own disk, because another node can respond at once.
func (c *Catalog) AwaitNewest(ctx context.Context) error {
	var wait backoff
	for begun := time.Now(); ; {
		err := c.newest(ctx)
		if err == nil || errors.Is(err, ErrNoCatalog) || c.Proposer.checkDisk() != nil {
			return err
		}
		if time.Since(begun) >= noMajorityMax || !c.jitter.pause(ctx, &wait) {
			return err
		}
	}
}

// newest adopts all that was decided before the call. Of any majority of voters, one has voted
// for that or has adopted it. Unless a vote was left open, nothing is written.
func (c *Catalog) newest(ctx context.Context) error {
	if c.local.current() == nil {
		return ErrNoCatalog
	}
	return c.refreshing.do(ctx, func() error {
		for {
			voters := c.Document().Layout.Voters()
			furthest, few := c.furthest(ctx, voters)
			if err := c.Learner.catchUpTo(ctx, announcement{furthest.Self.Node, furthest.Has}); err != nil {
				return err
			}
			if few == nil && furthest.Voted {
				if err := c.closeVote(ctx, furthest); err != nil {
					return err
				}
			}
			if slices.Equal(voters, c.Document().Layout.Voters()) { // else others may have decided more
				return few
			}
		}
	})
}

// closeVote adopts the version that a node has voted on. If its proposer does not tell of it, only
// another ballot finds out whether it was decided.
func (c *Catalog) closeVote(ctx context.Context, s *memberStatus) error {
	over := func(d *document.Document) bool { return d.Version.After(s.Has) }
	soon, cancel := context.WithTimeout(ctx, voteMax)
	defer cancel()
	if c.local.await(soon, over) {
		return nil
	}
	return c.Proposer.proposeUndated(ctx, func(d document.Document) (document.Document, error) {
		if over(&d) {
			return d, document.ErrUnchanged
		}
		return d, nil
	})
}

// furthest asks voters until most have answered, and returns the status of who is furthest: also
// with the error, which says that they were too few.
func (c *Catalog) furthest(ctx context.Context, voters []ring.Member) (*memberStatus, error) {
	best, r := &memberStatus{}, round{voters: len(voters)}
	for got := range askAll(ctx, voters, c.statusOf) {
		if got.err != nil {
			r.cause = got.err
			continue
		}
		if s := got.answer; s.Has.After(best.Has) || s.Has == best.Has && s.Voted {
			best = s
		}
		if r.alive++; r.alive > r.voters/2 {
			return best, nil
		}
	}
	return best, r.failure(nil)
}

// statusOf asks a member, which may be this node. Also one that does not count as alive: to a
// node that has just started none does.
func (c *Catalog) statusOf(ctx context.Context, m ring.Member) (*memberStatus, error) {
	if m.ID == c.self {
		return c.status(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	text, err := control(ctx, c.env.Caller, m, callStanding, nil)
	if err != nil {
		return nil, fmt.Errorf("catalog: %s at node %s: %w", callStanding, m.ID, err)
	}
	s := &memberStatus{}
	if err := parse(callStanding, text, s); err != nil {
		return nil, err
	}
	return s, c.Identities.checkAnswer(m.ID, s.Self)
}

func (c *Catalog) handleStatus(ctx context.Context, from wire.Hello) ([]byte, error) {
	if err := c.Admission.Admit(from); err != nil {
		return nil, err
	}
	s, err := c.status(ctx)
	if err != nil {
		return nil, err
	}
	return json.Marshal(s)
}

func (c *Catalog) status(ctx context.Context) (*memberStatus, error) {
	has, voted, err := c.acceptor.progress(ctx)
	if err != nil {
		return nil, err
	}
	return &memberStatus{Self: c.identity, Has: has, Voted: voted, Format: document.FormatOf(c.supportedLevel()), CQL: c.cfg.Addresses.CQL}, nil
}

// coalescer runs work that many callers want done, each at some time after its call.
type coalescer struct {
	turn  slot
	begun atomic.Uint64 // how many runs have begun
	ended uint64        // the last run that was not cancelled; guarded by turn
	err   error         // of that one
}

// do runs work, or has the result of a run that another caller begins meanwhile.
func (s *coalescer) do(ctx context.Context, work func() error) error {
	early := s.begun.Load()
	if err := s.turn.acquire(ctx); err != nil {
		return err
	}
	defer s.turn.release()
	if s.ended > early {
		return s.err
	}
	run := s.begun.Add(1)
	err := work()
	if ctx.Err() == nil {
		s.ended, s.err = run, err
	}
	return err
}
