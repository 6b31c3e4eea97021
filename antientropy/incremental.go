package antientropy

import (
	"context"
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/verify"
	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/tally"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/storage"
)

// runWithSums is run for a cluster that compares by sums: verify.Plan says how much the session reads.
// compared is false if the session ended before it compared a row, and so has verified nothing.
func (s *session) runWithSums(ctx context.Context, v *schema.View, t task) (compared bool, err error) {
	a := s.a
	link := a.links.lock(v, t.of, s.peer)
	plan := link.Begin(t.urgent, t.full)
	a.links.unlock()

	compared, err = s.follow(ctx, v, t.of, &plan)
	if err == nil {
		return compared, nil
	}

	link = a.links.lock(v, t.of, s.peer)
	link.Failed(&plan)
	a.links.unlock()
	if compared && reasonOf(err) == reasonFailed {
		// Without new hashes, the next session would read again what this session has repaired.
		a.hasher.endCooldowns[t.of.id].Store(true)
	}
	return compared, err
}

// follow carries out a plan. Its results are those of runWithSums.
func (s *session) follow(ctx context.Context, v *schema.View, r shared, plan *verify.Plan) (compared bool, err error) {
	a := s.a
	if plan.CheckFirst {
		suspects, err := s.suspects(ctx, plan)
		if err != nil || len(suspects) == 0 {
			return false, err
		}
	}

	// The sums are read first, so that the session covers every write that they have counted.
	q := a.queryOf(v, []shared{r})
	samples, err := a.sample(ctx, s.peer, q)
	if err != nil {
		return false, err
	}
	sample := samples[r.id]
	if plan.Incremental(sample) {
		err = s.runIncremental(ctx, sample, plan)
	} else {
		err = s.run(ctx)
	}
	if err != nil {
		return true, err
	}

	link := a.links.lock(v, r, s.peer)
	advance := link.Equalized(sample)
	a.links.unlock()
	if !advance {
		return true, nil
	}
	baseline := tally.Advance{Range: rangeAt(v, r.id), Epoch: sample.Own.Epoch, Mark: sample.Peer.Mark}
	return true, a.env.Sums.AdvanceBaselines(ctx, s.peer, q, []tally.Advance{baseline})
}

// runIncremental makes equal what has arrived on either side since the other's baseline, and then the
// suspects. In the other order, a missed mutation could arrive in parts, of which a reader might see one.
func (s *session) runIncremental(ctx context.Context, sample *tally.Sample, plan *verify.Plan) error {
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
	if err != nil || len(suspectsOf(all, plan)) == 0 {
		return graver(err, s.partly)
	}
	suspects, err := s.suspects(ctx, plan)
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
func (s *session) suspects(ctx context.Context, plan *verify.Plan) ([]message.Part, error) {
	heads, rows, err := s.differences(ctx)
	return suspectsOf(slices.Concat(heads, rows), plan), err
}

func suspectsOf(leaves []difference, plan *verify.Plan) (parts []message.Part) {
	for _, d := range leaves {
		if part, ok := plan.Suspect(d.Leaf, d.hashed); ok {
			parts = append(parts, part)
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
	return conc.Sleep(ctx, s.a.cfg.Settle/40)
}
