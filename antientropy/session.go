package antientropy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// session makes a range equal here and at a peer, both ways.
type session struct {
	a       *AntiEntropy
	peer    ring.NodeID
	subject message.Subject
	change  uint64 // schema.View.ChangeNumber
	since   uint64 // the peer's baseline while only arrivals are compared; subject.Since is this node's

	full  bool // Scope.Full
	whole bool // this node stores what it pulls of a partition at once, because clients may read the range here

	copies          copies
	partly          error // why something was left out
	pulled, offered amount
}

// converge opens a session, and returns nil when the range is equal on both sides.
func (a *AntiEntropy) converge(ctx context.Context, v *schema.View, t task) (err error) {
	claim := pair{t.of.id, t.peer.id}
	if !a.begin(claim) {
		return refusal(reasonBusy, "range %d is being pulled by the peer", t.of.id)
	}
	defer a.end(claim)
	began := time.Now()
	s := session{a: a, peer: t.peer.id, subject: a.subject(v, t.of), change: v.ChangeNumber()}
	s.subject.Urgent = t.urgent
	s.full = t.full
	s.whole = !a.Incoming.awaits(v, t.of)
	compared := true
	if s.whole {
		compared, err = s.runWithSums(ctx, v, t)
	} else {
		err = s.run(ctx)
	}
	if err == nil && !compared {
		return nil
	}
	if err == nil {
		err = a.inherit(ctx, v, t.peer.id)
	}
	a.metrics.sessions.WithLabelValues(outcome(err)).Inc()
	if pulledAll(err) {
		a.Incoming.noteArrived(s.change, t.of, s.pulled)
	}
	if placement, ok := v.Ring.PlacementNamed(t.of.placement); err == nil && ok {
		a.ledger.Credit(v, overlap.Range{Placement: placement, ID: t.of.id}, t.peer.id, began)
	} else if pulledAll(err) {
		a.ledger.Unread(t.of.id, began)
	}
	if s.pulled.rows+s.offered.rows > 0 {
		a.env.Logger.Debug("anti-entropy: rows were exchanged", "peer", t.peer.id, "range", t.of.id,
			"rows_pulled", s.pulled.rows, "bytes_pulled", s.pulled.bytes, "rows_pulled_by_peer", s.offered.rows, "error", err)
	}
	return err
}

// pulledAll reports whether a session that ended like that has pulled all that the peer can show.
func pulledAll(err error) bool {
	reason := reasonOf(err)
	return err == nil || reason == reasonPartly || reason == reasonCorrupt
}

// graver returns the one of two errors that says how a session ends. Joined, they could have the
// reason of the harmless one.
func graver(first, second error) error {
	if first == nil || second != nil && gravity(second) > gravity(first) {
		return second
	}
	return first
}

// gravity ranks errors: what is passed over, then what ends a session by nobody's fault, then failures.
func gravity(err error) int {
	switch reasonOf(err) {
	case reasonPartly:
		return 0
	case reasonCorrupt:
		return 1
	case reasonBusy, reasonMoved, reasonStale:
		return 2
	}
	return 3
}

// subject is what a question about a range begins with.
func (a *AntiEntropy) subject(v *schema.View, r shared) message.Subject {
	return message.Subject{
		Placement: r.placement, ID: r.id, Changed: schema.Version{Generation: v.Version.Generation, Number: v.Ring.ChangedAt(r.id)}, Horizon: a.purge.Horizon(r.id),
	}
}

// difference is a leaf that is not known to be equal.
type difference struct {
	record.Leaf
	here, there bool // it has rows
	hashed      bool // both sides know its content, which differs
	written     bool // clients have just written it here
}

// run makes heads and rows equal together. Where nobody reads yet, heads come first: they decide
// what of a row counts, so that the hashes of rows can come with them.
func (s *session) run(ctx context.Context) error {
	heads, rows, err := s.differences(ctx)
	if err != nil {
		return err
	}
	if s.whole {
		err = s.equalize(ctx, append(heads, rows...))
		if errors.Is(err, errNotStored) { // a full disk still takes deletions, which may free it
			err = graver(err, s.equalize(ctx, heads))
		}
		return graver(err, s.partly)
	}
	if err := s.equalize(ctx, heads); err != nil {
		return err
	}
	nothing := true
	for _, d := range rows {
		nothing = nothing && !d.here
	}
	if len(heads) > 0 && !nothing { // what hides them has changed
		if _, rows, err = s.differences(ctx); err != nil {
			return err
		}
	}
	if err := s.takeUnsealed(ctx, rows); err != nil {
		return err
	}
	err = s.equalize(ctx, rows)
	return graver(err, s.partly)
}

// equalize makes leaves equal. Those of which nothing is here are copied, many at once, unless
// their partitions may differ in leaves that are not.
func (s *session) equalize(ctx context.Context, leaves []difference) error {
	leaves, err := s.withoutEqualSums(ctx, leaves)
	if err != nil {
		return err
	}
	spread := map[uint32]bool{} // by table
	for _, d := range leaves {
		if d.Space == record.SpaceHeads || d.Space == record.SpaceWindows && d.here && d.there {
			spread[d.Table] = s.whole
		}
	}
	var missing []message.Part
	var todo agenda
	for _, d := range leaves {
		switch p := (message.Part{Leaf: d.Leaf}); {
		case !d.here && !spread[d.Table]:
			missing = append(missing, p)
		case !d.here:
			todo.wanted = append(todo.wanted, p)
		case !d.there:
			todo.offered = append(todo.offered, p)
		default:
			todo.open = append(todo.open, p)
		}
	}
	if err := s.copy(ctx, missing); err != nil {
		return err
	}
	return s.exchange(ctx, todo)
}

// readable passes over what one side cannot read: the rest is none the worse for it.
func (s *session) readable(err error) error {
	if reason := reasonOf(err); err != nil && (reason == reasonPartly || reason == reasonCorrupt) {
		s.partly = graver(s.partly, err)
		return nil
	}
	return err
}

// each copies parts with a function that returns what is left of them when it fails. If
// something cannot be read, they are copied one by one.
func (s *session) each(ctx context.Context, parts []message.Part, do func(context.Context, []message.Part) ([]message.Part, error)) error {
	rest, err := do(ctx, parts)
	if len(rest) < 2 || s.readable(err) != nil {
		return s.readable(err)
	}
	for i := range rest {
		_, err := do(ctx, rest[i:i+1])
		if err := s.readable(err); err != nil {
			return err
		}
	}
	return nil
}

// copies are the leaves that are being copied whole, which have nothing here but what comes.
type copies struct {
	ticket uint64
	leaves map[record.Leaf]*record.LeafContent
}

// copy takes leaves of which nothing is here. The hash of each comes with its rows, and is kept
// unless anybody else writes to it meanwhile.
func (s *session) copy(ctx context.Context, missing []message.Part) (err error) {
	if len(missing) == 0 {
		return nil
	}
	defer s.a.hasher.copying(s.subject.ID)()
	leaves := make([]record.Leaf, len(missing))
	s.copies.leaves = make(map[record.Leaf]*record.LeafContent, len(missing))
	for i := range missing {
		leaves[i] = missing[i].Leaf
		s.copies.leaves[leaves[i]] = &record.LeafContent{Oldest: record.Never, Expires: record.Never}
	}
	if s.copies.ticket, err = s.a.env.Leaves.BeginCopy(ctx, leaves); err != nil {
		return err
	}
	before := s.partly
	s.partly = nil
	err = s.each(ctx, missing, s.take)
	if err == nil && s.partly == nil {
		err = s.a.keepCopies(ctx, s.copies)
	}
	s.partly, s.copies = graver(before, s.partly), copies{}
	return err
}

// add adds a page to what leaves hold.
func (c *copies) add(p *page, parts []message.Part) {
	for i := range p.Held {
		if leaf := c.leaves[parts[i].Leaf]; leaf != nil {
			leaf.Join(&p.Held[i])
		}
	}
	for i := range p.Groups {
		p.Groups[i].Copy = c.ticket
	}
}

// differences lists the leaves that are not known to be equal: heads, and rows.
func (s *session) differences(ctx context.Context) (heads, rows []difference, err error) {
	theirs, err := s.theirs(ctx, message.Leaves)
	if err != nil {
		return nil, nil, fmt.Errorf("leaves of range %d: %w", s.subject.ID, err)
	}
	v, err := s.a.current(&s.subject)
	if err != nil {
		return nil, nil, err
	}
	ours, err := s.a.env.Leaves.InRange(ctx, s.subject.ID)
	if err != nil {
		return nil, nil, err
	}
	seenAt(ours, s.subject.Horizon)
	if s.full {
		distrustSums(ours)
		distrustSums(theirs)
	}
	placement, _ := v.Ring.PlacementNamed(s.subject.Placement)
	for _, d := range unequal(ours, theirs) {
		switch {
		case d.there && v.Table(d.Table) == nil && !v.Dropped.Has(d.Table):
			return nil, nil, refusal(reasonStale, "table %d is not known here yet", d.Table)
		case !overlap.Covers(v, overlap.Range{Placement: placement, ID: s.subject.ID}, d.Leaf):
		case d.Space == record.SpaceHeads:
			heads = append(heads, d)
		default:
			rows = append(rows, d)
		}
	}
	return heads, rows, nil
}

// seenAt takes back that leaves are clean which look different at a horizon.
func seenAt(leaves []record.LeafState, horizon int64) {
	for i := range leaves {
		leaves[i].Clean = leaves[i].Clean && leaves[i].Oldest > horizon
	}
}

// theirs lists the peer's leaves. If its horizon is larger, that one holds for
// the session.
func (s *session) theirs(ctx context.Context, kind string) (all []record.LeafState, err error) {
	m := message.LeavesRequest{Subject: s.subject}
	for {
		body, err := s.a.call(ctx, s.peer, kind, m.Encode())
		if err != nil {
			return nil, err
		}
		answer, err := message.DecodeLeavesAnswer(body)
		if err != nil {
			return nil, err
		}
		if answer.Horizon > m.Horizon {
			s.subject.Horizon, m.Horizon, m.After, all = answer.Horizon, answer.Horizon, nil, nil
			continue
		}
		if n := len(answer.Leaves); n == 0 && answer.More || n > 0 && m.After != nil && answer.Leaves[0].Compare(*m.After) <= 0 {
			return nil, fmt.Errorf("%w: it makes no progress", message.ErrMessage)
		}
		if all = append(all, answer.Leaves...); !answer.More {
			return all, nil
		}
		m.After = &all[len(all)-1].Leaf
	}
}

// unequal merges two lists of leaves and returns, in order, those that are not
// known to be equal. A leaf of which nothing counts equals one that is not there.
func unequal(ours, theirs []record.LeafState) (leaves []difference) {
	missing := record.LeafState{Clean: true}
	for len(ours)+len(theirs) > 0 {
		a, b := &missing, &missing
		order := 0
		switch {
		case len(theirs) == 0:
			order = -1
		case len(ours) == 0:
			order = 1
		default:
			order = ours[0].Compare(theirs[0].Leaf)
		}
		var d difference
		if order <= 0 {
			a, ours = &ours[0], ours[1:]
			d.Leaf, d.here, d.written = a.Leaf, !a.Clean || a.Keys > 0, a.Recent
		}
		if order >= 0 {
			b, theirs = &theirs[0], theirs[1:]
			d.Leaf, d.there = b.Leaf, !b.Clean || b.Keys > 0
		}
		d.hashed = a.Clean && b.Clean
		if !d.hashed || !a.LeafContent.Equal(&b.LeafContent) {
			leaves = append(leaves, d)
		}
	}
	return leaves
}

// outcome names how a session ended, for counting.
func outcome(err error) string {
	switch {
	case err == nil:
		return "verified"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return "timeout"
	}
	return reasonOf(err)
}

// keepCopies records leaves that were copied whole.
func (a *AntiEntropy) keepCopies(ctx context.Context, c copies) error {
	cuts := make([]record.LeafCut, 0, len(c.leaves))
	for l, content := range c.leaves {
		cuts = append(cuts, record.LeafCut{Leaf: l, LeafContent: *content, Ticket: c.ticket})
	}
	_, err := a.env.Leaves.RecordHashes(ctx, cuts)
	return err
}
