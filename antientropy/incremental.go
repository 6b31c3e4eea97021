package antientropy

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/antientropy/message"
	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/internal/replication/tally"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/storage"
	"github.com/dunlindb/dunlin/token"
)

// runTallied is run for a cluster that compares by sums. It reads only what has arrived since the
// baselines, if both sides have one, and afterwards lets the sums take over again. compared is false
// if the session found no reason to read anything, and so has verified nothing itself.
func (s *session) runTallied(ctx context.Context, v *schema.View, t task) (compared bool, err error) {
	a := s.a
	var inStep bool
	var purged purgedSpans
	a.links.with(v, t.of, s.peer, func(l *link) {
		inStep, purged = l.verified && !t.urgent, l.purged
		l.purged = nil
	})
	defer func() {
		if err == nil {
			return
		}
		a.links.with(v, t.of, s.peer, func(l *link) { l.purged.join(purged) })
		if compared && reasonOf(err) == reasonFailed {
			a.hashing.endRests[t.of.id].Store(true) // with new hashes, the next session skips what this one has repaired
		}
	}()
	if inStep { // the periodic check of stored state, for a range that does not settle
		suspects, err := s.suspects(ctx, purged)
		if err != nil || len(suspects) == 0 {
			return false, err
		}
	}
	q := a.queryOf(v, []shared{t.of})
	samples, err := a.sample(ctx, s.peer, q)
	if err != nil {
		return false, err
	}
	sample := &samples[0]
	if sample.HasBaselines() && !t.full {
		err = s.runIncremental(ctx, sample, purged)
	} else {
		err = s.run(ctx)
	}
	if err != nil || !sample.Valid() {
		return true, err
	}
	a.links.with(v, t.of, s.peer, func(l *link) { l.sums.Rebase(sample) })
	advance := tally.Advance{Range: q.Ranges[0], Epoch: sample.Own.Epoch, Mark: sample.Peer.Mark}
	return true, a.env.Tallies.AdvanceBaselines(ctx, s.peer, q, []tally.Advance{advance})
}

// runIncremental makes equal what has arrived on either side since the other's baseline, and then
// what differs though nothing has arrived. In that order, a mutation that was missed comes whole.
func (s *session) runIncremental(ctx context.Context, sample *tally.Sample, purged purgedSpans) error {
	heads, rows, err := s.differences(ctx)
	if err != nil {
		return err
	}
	all := slices.Concat(heads, rows)
	s.subject.Since, s.since = sample.Own.Baseline, sample.Peer.Baseline
	err = s.exchange(ctx, openAll(all))
	if errors.Is(err, errNotStored) { // as in run
		err = graver(err, s.exchange(ctx, openAll(heads)))
	}
	s.subject.Since, s.since = 0, 0
	if err != nil || len(suspectsOf(all, purged)) == 0 {
		return graver(err, s.partly)
	}
	suspects, err := s.suspects(ctx, purged)
	if err == nil {
		err = s.exchange(ctx, agenda{open: suspects})
	}
	return graver(err, s.partly)
}

// openAll has leaves compared, also those that one side lacks: a copy of only their new rows must
// not be taken for their content.
func openAll(leaves []difference) (todo agenda) {
	for _, d := range leaves {
		todo.open = append(todo.open, message.Part{Leaf: d.Leaf})
	}
	return todo
}

// suspects lists where the two sides may differ even if they have applied the same.
func (s *session) suspects(ctx context.Context, purged purgedSpans) ([]message.Part, error) {
	heads, rows, err := s.differences(ctx)
	return suspectsOf(slices.Concat(heads, rows), purged), err
}

func suspectsOf(leaves []difference, purged purgedSpans) (parts []message.Part) {
	for _, d := range leaves {
		span, wasPurged := purged[d.Leaf]
		switch {
		case d.hashed:
			parts = append(parts, message.Part{Leaf: d.Leaf})
		case wasPurged:
			parts = append(parts, span.in(d.Leaf))
		}
	}
	return parts
}

// ownForm is how a session sees this node's keys.
func (s *session) ownForm() tree.Form {
	f := form(&s.subject)
	f.Since = storage.Arrival(s.since)
	return f
}

// awaitWrites gives writes that were on their way during a comparison the time to arrive. Pulling
// them would apply them twice on one side, so that under steady writes each incremental session
// would make the sums differ, and cause the next.
func (s *session) awaitWrites(ctx context.Context) error {
	if s.since == 0 || s.subject.Urgent {
		return nil
	}
	return wait(ctx, s.a.cfg.Settle/40)
}

// withoutKnown drops the pulled rows that are here already. The two sides of an incremental session
// list different supersets of what is new, so many keys only seem to differ.
func (a *AntiEntropy) withoutKnown(rows []byte) ([]byte, error) {
	news, read, err := tree.WithoutKnown(a.env.Engine, rows)
	a.metrics.rowsRead.Add(float64(read))
	return news, err
}

// purgedSpans are the tokens of each leaf among which tombstone GC has dropped something here.
//
// Replicas drop a tombstone at different times. A write with an older timestamp that arrives in
// between survives on one and is dropped on the other, though both have applied and counted it.
// So the one that drops compares those keys once more.
type purgedSpans map[record.Leaf]tokenSpan

// tokenSpan is the tokens from one ordinal through another.
type tokenSpan struct{ first, last uint64 }

func (p *purgedSpans) join(other purgedSpans) {
	if *p == nil {
		*p = maps.Clone(other)
		return
	}
	for leaf, span := range other {
		if was, ok := (*p)[leaf]; ok {
			span = tokenSpan{min(span.first, was.first), max(span.last, was.last)}
		}
		(*p)[leaf] = span
	}
}

// in is the part of a leaf that has the tokens.
func (t tokenSpan) in(l record.Leaf) message.Part {
	p := message.Part{Leaf: l, After: l.KeyBefore(token.FromOrdinal(t.first))}
	if _, end := l.Tokens(); t.last < end.Ordinal() {
		p.Through = l.KeyBefore(token.FromOrdinal(t.last + 1))
	}
	return p
}

// notePurged has the tokens from one key through another compared with all other replicas, in
// leaves of one table and range.
func (a *AntiEntropy) notePurged(leaves []record.Leaf, first, last []byte) {
	v := a.env.Replica.View()
	table := v.Table(leaves[0].Table)
	if table == nil || !a.usesTallies(v) {
		return
	}
	from, _ := record.KeyToken(first)
	to, _ := record.KeyToken(last)
	spans := purgedSpans{}
	for _, l := range leaves {
		spans[l] = tokenSpan{from.Ordinal(), to.Ordinal()}
	}
	r := shared{v.Ring.PlacementName(table.Placement), leaves[0].Range}
	for _, m := range v.Ring.Writers(table.Placement, r.id) {
		if peer := v.Ring.Member(m).ID; peer != a.env.Self {
			a.links.with(v, r, peer, func(l *link) { l.purged.join(spans) })
		}
	}
}
