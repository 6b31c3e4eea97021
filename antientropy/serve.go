package antientropy

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/order"
	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// The reasons for which a peer's question is refused: kinds of wire.ControlError.
const (
	reasonStale   = "stale_catalog" // the two do not know the same last change of the range
	reasonMoved   = "moved"         // one of the two does not hold the range
	reasonPartly  = "quarantine"    // something of what was asked for is missing here
	reasonLostLog = "lost_log"      // this node cannot tell which rows of the range were deleted
	reasonBusy    = "busy"          // the range is being changed on behalf of the peer
	reasonCorrupt = "corrupt"       // what was asked for cannot be read here
	reasonMessage = "bad_message"   // the question cannot be read
	reasonFailed  = "failed"        // anything else
)

func refusal(reason, format string, args ...any) error {
	return &wire.ControlError{Kind: reason, Text: fmt.Sprintf(format, args...)}
}

// Handle answers a peer. Its errors are *wire.ControlError.
func (a *AntiEntropy) Handle(ctx context.Context, from ring.NodeID, kind string, body []byte) ([]byte, error) {
	a.metrics.received.Add(float64(len(body)))
	answer, err := a.handle(dueIn(ctx, a.cfg.CallTimeout/4), from, kind, body)
	if err != nil {
		err = refused(err)
		a.metrics.refused.WithLabelValues(reasonOf(err)).Inc()
		return nil, err
	}
	a.metrics.sent.Add(float64(len(answer)))
	return answer, nil
}

// RespondsWithRows reports whether Handle responds to a kind of call with plain rows, which are worth
// compressing. Packs are compressed already.
func RespondsWithRows(kind string) bool { return kind == message.Rows || kind == message.Piece }

// refused turns an error into one that crosses to the peer.
func refused(err error) error {
	if control, ok := errors.AsType[*wire.ControlError](err); ok {
		return control
	}
	return refusal(reasonOf(err), "%v", err)
}

// reasonOf is the reason of a refusal.
func reasonOf(err error) string {
	if control, ok := errors.AsType[*wire.ControlError](err); ok {
		switch control.Kind {
		case reasonStale, reasonMoved, reasonPartly, reasonLostLog, reasonBusy, reasonCorrupt, reasonMessage:
			return control.Kind
		}
	}
	switch {
	case errors.Is(err, message.ErrMessage):
		return reasonMessage
	case errors.Is(err, storage.ErrGap):
		return reasonPartly
	case errors.Is(err, storage.ErrCorrupt):
		return reasonCorrupt
	}
	return reasonFailed
}

func (a *AntiEntropy) handle(ctx context.Context, from ring.NodeID, kind string, body []byte) ([]byte, error) {
	switch kind {
	case message.Roots:
		return a.serveRoots(ctx, from, body)
	case message.Tallies:
		return a.serveSums(ctx, from, body)
	case message.Leaves:
		return a.serveLeaves(ctx, from, body, false)
	case message.Pull:
		return a.servePull(ctx, from, body)
	case message.Purge:
		return a.servePurge(from, body)
	case message.Runs:
		return a.serveRuns(body)
	case message.Closed:
		return binary.BigEndian.AppendUint64(nil, uint64(a.env.Watermark.Closed())), nil
	}
	select {
	case a.serving <- struct{}{}:
		defer func() { <-a.serving }()
	case <-ctx.Done():
		return nil, refusal(reasonBusy, "%d requests are already in progress", a.cfg.Serving)
	}
	switch kind {
	case message.Compare:
		return a.serveCompare(ctx, from, body)
	case message.Sums:
		return a.serveLeaves(ctx, from, body, true)
	case message.Piece:
		return a.servePiece(ctx, from, body)
	case message.Packs:
		return a.servePacks(ctx, from, body)
	case message.Rows:
		return a.serveRows(ctx, from, body)
	}
	return nil, refusal(reasonMessage, "there is no %q", kind)
}

// current is the view that this node serves by, if it knows the same last change of a range's
// replicas as the question: other changes of the catalog disturb nobody.
func (a *AntiEntropy) current(about *message.Subject) (*schema.View, error) {
	v := a.env.Replica.View()
	if v == nil || v.Version.Generation != about.Changed.Generation || v.Ring.ChangedAt(about.ID) != about.Changed.Number {
		return nil, refusal(reasonStale, "range %d was last changed in a catalog version other than %s on this node", about.ID, about.Changed)
	}
	return v, nil
}

// admit checks that a range is shared, and can be compared here.
func (a *AntiEntropy) admit(from ring.NodeID, about *message.Subject, parts ...message.Part) (*schema.View, overlap.Range, error) {
	v, t, err := a.shares(from, about, parts...)
	if err == nil && a.Incoming.awaits(v, shared{about.Placement, about.ID}) {
		err = refusal(reasonBusy, "range %d is new on this node and has not been transferred yet", about.ID)
	}
	return v, t, err
}

// shares checks that both nodes hold the range that a question is about, and the leaves. That is enough
// to be sent rows: a new range has not come until its source has pulled what only this node has.
func (a *AntiEntropy) shares(from ring.NodeID, about *message.Subject, parts ...message.Part) (*schema.View, overlap.Range, error) {
	t := overlap.Range{ID: about.ID}
	v, err := a.current(about)
	if err != nil {
		return nil, t, err
	}
	placement, known := v.Ring.PlacementNamed(about.Placement)
	if t.Placement = placement; !known || !overlap.Both(v, t, a.env.Self, from) {
		return nil, t, refusal(reasonMoved, "range %d is not shared", about.ID)
	}
	if a.withholds(v, t, from) {
		return nil, t, refusal(reasonPartly, "range %d was damaged on this node, and its other replicas have not verified it yet", about.ID)
	}
	for i := range parts {
		if l := parts[i].Leaf; !overlap.Covers(v, t, l) {
			return nil, t, refusal(reasonPartly, "leaf %+v is not compared here", l)
		}
	}
	return v, t, nil
}

func (a *AntiEntropy) serveRoots(ctx context.Context, from ring.NodeID, body []byte) ([]byte, error) {
	m, err := message.DecodeRootsRequest(body)
	if err != nil {
		return nil, err
	}
	v := a.env.Replica.View()
	answer := make([]message.Likeness, len(m.Roots))
	for i := range m.Roots {
		if answer[i], err = a.likeness(ctx, v, from, &m, &m.Roots[i]); err != nil {
			return nil, err
		}
	}
	return message.EncodeLikenesses(answer), nil
}

// likeness compares a peer's root with the one here.
func (a *AntiEntropy) likeness(ctx context.Context, v *schema.View, from ring.NodeID, m *message.RootsRequest, theirs *message.Root) (message.Likeness, error) {
	if v == nil || v.Version.Generation != m.Generation || v.Ring.ChangedAt(theirs.ID) != theirs.Changed {
		return message.Stale, nil
	}
	r := shared{m.Placement, theirs.ID}
	placement, known := v.Ring.PlacementNamed(r.placement)
	t := overlap.Range{Placement: placement, ID: r.id}
	if !known || !overlap.Both(v, t, a.env.Self, from) {
		return message.Elsewhere, nil
	}
	if a.env.Gaps.Has(r.id) || a.withholds(v, t, from) { // a session has what can be read
		return message.Unsettled, nil
	}
	own, err := a.summaries.root(ctx, v, r)
	if err != nil {
		return message.Elsewhere, err
	}
	alike := own.likeness(theirs.Sum, a.purge.Horizon(r.id), theirs.Horizon)
	if alike != message.Alike && a.Incoming.awaits(v, r) {
		return message.Elsewhere, nil
	}
	return alike, nil
}

// likeness compares a root with a peer's, each of which was hashed at its node's
// horizon or holds for it. Roots that do not change up to the larger of the two
// can be compared; else the one with the smaller horizon has to catch up.
func (own *root) likeness(theirs uint64, horizon, theirHorizon int64) message.Likeness {
	switch {
	case !own.settled || own.oldest <= max(horizon, theirHorizon):
		return message.Unsettled
	case own.sum == theirs:
		return message.Alike
	case horizon > theirHorizon:
		return message.Unsettled
	}
	return message.Different
}

// serveLeaves lists leaves. With sums, dirty leaves are shown with their present sums where possible.
func (a *AntiEntropy) serveLeaves(ctx context.Context, from ring.NodeID, body []byte, sums bool) ([]byte, error) {
	m, err := message.DecodeLeavesRequest(body)
	if err != nil {
		return nil, err
	}
	v, t, err := a.admit(from, &m.Subject)
	if err != nil {
		return nil, err
	}
	if err := a.checkHorizonRequest(&m); err != nil {
		return nil, err
	}
	answer := message.LeavesAnswer{Horizon: a.purge.Horizon(m.ID)}
	if answer.Horizon > m.Horizon {
		return answer.Encode(), nil
	}
	leaves, err := a.env.Leaves.InRange(ctx, m.ID)
	if err != nil {
		return nil, err
	}
	seenAt(leaves, m.Horizon)
	most := a.cfg.AnswerBytes / (record.LeafSize + 1 + len(record.Digest{}) + 10)
	until := time.Now().Add(a.cfg.CallTimeout / 10)
	for i := range leaves {
		if m.After != nil && leaves[i].Compare(*m.After) <= 0 || !overlap.Covers(v, t, leaves[i].Leaf) {
			continue
		}
		if len(answer.Leaves) == most || sums && len(answer.Leaves) > 0 && time.Now().After(until) {
			answer.More = true
			break
		}
		if sums {
			if err := a.reader.sumDirty(ctx, &m.Subject, &leaves[i]); err != nil {
				return nil, err
			}
		}
		answer.Leaves = append(answer.Leaves, leaves[i])
	}
	return answer.Encode(), nil
}

// listMax bounds the keys in one answer.
const listMax = 8192

// serveCompare tells where keys are not the same here.
func (a *AntiEntropy) serveCompare(ctx context.Context, from ring.NodeID, body []byte) ([]byte, error) {
	m, err := message.DecodeCompareRequest(body)
	if err != nil {
		return nil, err
	}
	if _, _, err := a.admit(from, &m.Subject, m.Part); err != nil {
		return nil, err
	}
	match := message.NewMatcher(&m)
	through, err := a.reader.readAndRecount(ctx, m.Urgent, m.Part, form(&m.Subject), func(key, _ []byte, sum record.Digest, counts bool) bool {
		return !counts || match.Add(message.DigestOf(key, sum)) < listMax
	})
	if err != nil {
		return nil, err
	}
	answer := message.CompareAnswer{Through: through, Stretches: match.Stretches()}
	return answer.Encode(), nil
}

func (a *AntiEntropy) serveRows(ctx context.Context, from ring.NodeID, body []byte) ([]byte, error) {
	m, err := message.DecodeRowsRequest(body)
	if err != nil {
		return nil, err
	}
	if _, _, err := a.shares(from, &m.Subject, m.Parts...); err != nil {
		return nil, err
	}
	buf, ok := a.pages.Get().(*[]byte)
	if !ok {
		buf = new(make([]byte, 0, a.cfg.AnswerBytes))
	}
	defer a.pages.Put(buf)
	answer := message.RowsAnswer{Rows: *buf}
	until := time.Now().Add(a.cfg.CallTimeout / 10) // a part may be long to read, and add little to the answer
	for i := range m.Parts {
		before := len(answer.Rows)
		through, whole, err := a.reader.copyRows(ctx, &m.Subject, &m.Parts[i], &answer)
		if err != nil && i == 0 {
			return nil, err
		}
		if err != nil { // the next question hears of it, and asks for all of the part
			answer.Rows = answer.Rows[:before]
			break
		}
		if !whole {
			answer.Through = through
			break
		}
		if answer.Done = i + 1; time.Now().After(until) {
			break
		}
	}
	if err := a.throttle.spend(ctx, m.Urgent, (moveCost-1)*len(answer.Rows)); err != nil {
		return nil, err
	}
	// The range may have moved away, and its rows with it, meanwhile.
	if _, _, err := a.shares(from, &m.Subject, m.Parts...); err != nil {
		return nil, err
	}
	return answer.Encode(), nil
}

// servePull pulls from the peer what it says differs, on the peer's behalf. The
// answer is sent when all of it is synced or parked, so that nothing is applied later than
// the peer's session.
func (a *AntiEntropy) servePull(ctx context.Context, from ring.NodeID, body []byte) ([]byte, error) {
	m, err := message.DecodePullRequest(body)
	if err != nil {
		return nil, err
	}
	if _, _, err := a.admit(from, &m.Subject, m.Parts...); err != nil {
		return nil, err
	}
	defer a.pulls.Add(-1)
	if a.pulls.Add(1) > a.cfg.pullsMax() {
		return nil, refusal(reasonBusy, "%d pulls are already in progress", a.cfg.pullsMax())
	}
	claim := pair{m.ID, from}
	if len(m.Parts) == 0 || !a.begin(claim) {
		return nil, refusal(reasonBusy, "range %d has a session already", m.ID)
	}
	defer a.end(claim)
	in, err := a.resume(claim, m.Ticket)
	if err != nil {
		return nil, err
	}
	page, err := a.pull(ctx, from, &m, in)
	if err != nil {
		in.close()
		return nil, err
	}
	answer := message.PullAnswer{Reached: reached(m.Parts, page.rest), Rows: page.rows, Bytes: page.bytes, Ticket: a.park(claim, in)}
	return answer.Encode(), nil
}

// pull fetches one page for a peer, and stores the partitions that are complete with it.
func (a *AntiEntropy) pull(ctx context.Context, from ring.NodeID, m *message.PullRequest, in *pullBuffer) (p page, err error) {
	waiting, cancel := context.WithTimeout(ctx, a.cfg.CallTimeout/2) // the peer has other ranges to go on with
	defer cancel()
	if err := in.room(waiting); err != nil {
		return p, err
	}
	if p, err = a.page(ctx, from, &m.Subject, m.Parts, in); err != nil {
		return p, in.fail(ctx, from, err)
	}
	if m.Whole {
		p.Groups = in.add(p.Groups, order.Sort(slices.Concat(p.rest, m.Later)))
	}
	defer in.stored()
	return p, a.store(ctx, from, p.Groups)()
}

// reached tells how far parts were worked off of which some are left.
func reached(parts, rest []message.Part) message.Reached {
	r := message.Reached{Done: len(parts) - len(rest)}
	if len(rest) > 0 && string(rest[0].After) != string(parts[r.Done].After) {
		r.Through = rest[0].After
	}
	return r
}

// servePurge exchanges how far the two nodes may purge.
func (a *AntiEntropy) servePurge(from ring.NodeID, body []byte) ([]byte, error) {
	m, err := message.DecodePurgeState(body)
	if err != nil {
		return nil, err
	}
	answer := a.purge.Answer(from, m)
	return answer.Encode(), nil
}
