package antientropy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// What follows fills gaps, each of which lies in a leaf that this node and the peer hold.

// show has a peer read all of a gap. An error: it could not.
//
// A peer that has started with a damaged log may have lost a whole leaf, and would read that leaf
// without an error. Such a peer refuses only the request for its horizon: see checkHorizonRequest.
func (a *AntiEntropy) show(ctx context.Context, v *schema.View, peer ring.NodeID, g storage.Gap) error {
	about, p := a.gapIn(v, g)
	if _, err := a.horizonOf(ctx, peer, about); err != nil {
		return err
	}
	for {
		m := message.CompareRequest{Subject: about, Part: p}
		body, err := a.call(ctx, peer, message.Compare, m.Encode())
		if err != nil {
			return err
		}
		answer, err := message.DecodeCompareAnswer(body)
		if err != nil || answer.Through == nil {
			return err
		}
		if bytes.Compare(answer.Through, p.After) <= 0 {
			return fmt.Errorf("%w: it makes no progress", message.ErrMessage)
		}
		p.After = answer.Through
	}
}

// fill pulls what a peer has of a gap that was dropped here.
func (a *AntiEntropy) fill(ctx context.Context, v *schema.View, peer ring.NodeID, g storage.Gap) error {
	about, p := a.gapIn(v, g)
	about.Filling = true
	for {
		next, _, err := a.fetch(ctx, peer, g, about, p, nil)
		if err != nil || next == nil {
			return err
		}
		p.After = next
	}
}

// check compares the next doubted rows after a key with a peer. What it has not, though it must
// have had it by its horizon, was deleted, unless one of the others has it: a client may have
// stamped it long ago. shown is false if the peer cannot read these rows, which are then
// as they were.
//
// Another replica that is damaged there may have had any of the rows, so they all stay. After a damaged log
// they do not: one fault can damage the logs of several nodes, and each of them then doubts every row.
func (a *AntiEntropy) check(
	ctx context.Context, v *schema.View, peer ring.NodeID, others []ring.NodeID, g storage.Gap, after []byte,
) (next []byte, shown bool, err error) {
	about, p := a.gapIn(v, g)
	if after != nil {
		p.After = after
	}
	theirs, err := a.horizonOf(ctx, peer, about)
	if err != nil {
		return nil, reasonOf(err) != reasonLostLog, err
	}
	about.Horizon = max(about.Horizon, theirs)
	next, listed, err := a.fetch(ctx, peer, g, about, p, func(p message.Part, keys [][]byte) error {
		for _, other := range others {
			missing, err := a.lacks(ctx, other, about, p, keys)
			switch reason := reasonOf(err); {
			case err == nil:
				keys = missing
			case reason != reasonPartly && reason != reasonCorrupt:
				return err // if the check ended without the peer's word, deleted rows would stay for good
			case !g.LostLog:
				keys = nil
			}
		}
		doubted := record.PurgeForm{Horizon: about.Horizon, Deleted: about.Horizon, Kept: v.KeptTombstones(g.Leaf.Table, about.Horizon)}
		_, err := a.env.Purger.PurgeRows(ctx, g.Leaf.Range, keys, doubted)
		return err
	})
	var refused *wire.ControlError // by the peer: what cannot be read here says nothing of it
	if listed || !errors.As(err, &refused) {
		return next, true, err
	}
	return next, refused.Kind != reasonPartly && refused.Kind != reasonCorrupt, err
}

// horizonOf asks a peer for its GC horizon in a range. The request is one for leaves, which lists none:
// a list would grow with the windows of the store, for each gap.
func (a *AntiEntropy) horizonOf(ctx context.Context, peer ring.NodeID, about message.Subject) (int64, error) {
	about.Horizon = 0 // a peer whose horizon is larger responds with that alone
	m := message.LeavesRequest{Subject: about, After: &record.Leaf{Range: about.ID, Table: horizonOnly}}
	body, err := a.call(ctx, peer, message.Leaves, m.Encode())
	if err != nil {
		return 0, err
	}
	answer, err := message.DecodeLeavesAnswer(body)
	return answer.Horizon, err
}

// lacks returns those of some keys of a part that a peer has not as they are here.
func (a *AntiEntropy) lacks(ctx context.Context, peer ring.NodeID, about message.Subject, p message.Part, keys [][]byte) ([][]byte, error) {
	var missing [][]byte
	for len(keys) > 0 {
		c, err := a.differ(ctx, peer, about, p)
		if err != nil {
			return nil, err
		}
		missing = append(missing, c.names...)
		if p.After = c.through; c.through == nil || bytes.Equal(c.through, p.Through) {
			break
		}
	}
	return slices.DeleteFunc(keys, func(key []byte) bool {
		return !slices.ContainsFunc(missing, func(k []byte) bool { return bytes.Equal(k, key) })
	}), nil
}

// differ compares the next keys of a part with a peer, gaps or not. If that fails, through is
// how far this node came.
func (a *AntiEntropy) differ(ctx context.Context, peer ring.NodeID, about message.Subject, p message.Part) (compared, error) {
	f := form(&about)
	f.Past = tree.AllGaps
	ours, err := a.reader.list(ctx, true, p, f)
	if err != nil {
		return compared{}, err
	}
	c, err := a.compare(ctx, peer, about, p, &ours)
	if err != nil {
		c.through = ours.through
	}
	return c, err
}

// fetch pulls what a peer has otherwise of the next keys of a part, if it lists them, and
// returns after which key it goes on; nil: there are no more. forget, if set, hears before of
// the keys that are otherwise here.
func (a *AntiEntropy) fetch(
	ctx context.Context, peer ring.NodeID, g storage.Gap, about message.Subject, p message.Part, forget func(message.Part, [][]byte) error,
) (next []byte, listed bool, err error) {
	c, err := a.differ(ctx, peer, about, p)
	if next = c.through; next != nil && bytes.Equal(next, p.Through) {
		next = nil
	}
	if err != nil {
		return next, false, err
	}
	if c.through != nil {
		p.Through = c.through
	}
	if forget != nil && len(c.names) > 0 {
		if err := forget(p, c.names); err != nil {
			return nil, true, err
		}
	}
	if p.Hashes = message.Hashes(c.wanted); len(c.wanted) > 0 {
		s := session{a: a, peer: peer, subject: about}
		if _, err := s.take(ctx, []message.Part{p}); err != nil {
			return nil, true, err
		}
		a.rebuild.noteRecovered(g)
	}
	return next, true, nil
}

// gapIn is the part of a leaf that a gap is.
func (a *AntiEntropy) gapIn(v *schema.View, g storage.Gap) (message.Subject, message.Part) {
	about := a.subject(v, shared{v.Ring.PlacementName(v.Table(g.Leaf.Table).Placement), g.Leaf.Range})
	about.Urgent = true
	p := message.Part{Leaf: g.Leaf, After: g.Lower[:len(g.Lower)-1], Through: g.Upper} // before the first key, whatever that is
	if l, ok := record.LeafOf(p.After); !ok || l != g.Leaf {
		p.After = nil
	}
	if l, ok := record.LeafOf(p.Through); !ok || l != g.Leaf {
		p.Through = nil
	}
	return about, p
}
