package coordinator

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// evaluated is an update with its effect in an attempt.
type evaluated struct {
	update *update
	effect
}

// draft is a proposal while updates are added to it.
type draft struct {
	cas.Proposal
	mutation cas.Partition
	bytes    int  // at least those of the mutation's entries
	extended bool // an update has added entries
	full     bool // the updates from here on wait for the next attempt
}

// evaluate returns the proposal that builds on the highest one, and the updates that it decides.
func (a *attempt) evaluate(ctx context.Context, highest *cas.Proposal) (cas.Proposal, []evaluated, error) {
	d := draft{Proposal: highest.Next(a.ballot, a.voters.scope)}
	if err := a.apply(&d, highest.Entries); err != nil {
		return cas.Proposal{}, nil, err
	}
	effects := make([]evaluated, 0, len(a.updates))
	included := highest.IncludedOf(a.c.env.Self)
	for i, u := range a.updates {
		if len(u.proposals) > 0 && !highest.Tells(u.proposals[0].ballot, a.ballot) {
			u.end(effect{}, &quorum.TimeoutError{Need: u.need, Receipt: a.p.round.receipt()})
			continue
		}
		if earlier, ok := u.proposedAt(included); ok {
			effects = append(effects, evaluated{u, earlier})
			continue
		}
		if d.full || i >= a.readers {
			continue
		}
		out, ok, err := a.evaluateOne(ctx, &d, u)
		if err != nil {
			return cas.Proposal{}, nil, err
		}
		if ok {
			effects = append(effects, evaluated{u, out})
		}
	}
	if !d.extended {
		return d.Proposal, effects, nil
	}
	d.Include(a.c.env.Self)
	for _, e := range effects {
		if e.writes() { // any other can be evaluated again
			e.update.proposals = append(e.update.proposals, proposed{a.ballot, e.effect})
		}
	}
	var err error
	d.Entries, err = d.mutation.Entries(&a.voters.table.Shape, a.voters.token, a.voters.partition)
	return d.Proposal, effects, err
}

// proposedAt returns the effect with which the update was part of a ballot's proposal.
func (u *update) proposedAt(ballot hlc.Timestamp) (effect, bool) {
	i := slices.IndexFunc(u.proposals, func(p proposed) bool { return p.ballot == ballot })
	if i < 0 {
		return effect{}, false
	}
	return u.proposals[i].effect, true
}

// apply adds entries to the draft, and shows them to the updates that follow.
func (a *attempt) apply(d *draft, entries []byte) error {
	if len(entries) == 0 {
		return nil
	}
	written, err := cas.FromEntries(a.voters.table.ID, a.voters.partition, entries)
	if err != nil {
		return err
	}
	d.bytes += len(entries)
	d.mutation.Merge(written)
	a.slice.rows.Merge(written)
	return nil
}

// evaluateOne runs an update on the draft. ok is false if it has ended, or does not fit.
func (a *attempt) evaluateOne(ctx context.Context, d *draft, u *update) (out effect, ok bool, err error) {
	current, err := a.current(ctx, u)
	_, tooLarge := errors.AsType[*TooLargeError](err)
	switch {
	case tooLarge && a.readers > 1: // that may be because of the others' rows
		a.p.overread = true
		return effect{}, false, nil
	case tooLarge:
		return effect{err: err}, true, nil
	case err != nil:
		return effect{}, false, err
	case u.decide == nil:
		return effect{answer: current.ReadResult}, true, nil
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	if u.ended {
		return effect{}, false, nil
	}
	out = a.decide(u, current, d.Last)
	if !out.writes() {
		return out, true, nil
	}
	if d.bytes > 0 && d.bytes+len(out.entries) > a.c.cfg.MutationBytes {
		d.full = true
		return effect{}, false, nil
	}
	if err := a.apply(d, out.entries); err != nil {
		return effect{err: err}, true, nil
	}
	u.proposed, d.extended = true, true
	if !u.recommit {
		out.entries = nil // an update keeps the effects of all its attempts
	}
	// One row that a client has stamped far ahead must not carry the whole partition there.
	if a.c.env.Clock.CheckClient(out.timestamp) == nil {
		d.Last = out.timestamp
	}
	return out, true, nil
}

// current returns what an update sees now. It reads on while the rows that the update needs lie
// beyond what the replicas have sent.
func (a *attempt) current(ctx context.Context, u *update) (visibleRows, error) {
	for {
		v, err := a.slice.visible(&u.read)
		if err != nil || !v.short || u.decide == nil && v.End != nil {
			return v, err
		}
		if a.slice.oneSlice {
			if err := a.slice.shedDead(); err != nil {
				return v, err
			}
		}
		if most := snapshotPages * a.c.cfg.PageBytes; a.slice.bytes > most {
			return v, &TooLargeError{What: "slice that the conditional write reads", Bytes: a.slice.bytes, Max: most}
		}
		votes, err := a.ask(ctx, a.slice.request(cas.Inspect, 0))
		if err != nil {
			return v, err
		}
		if err := a.slice.add(votes); err != nil {
			return v, err
		}
	}
}

var errLastTimestamp = errors.New("coordinator: a row was written with the largest timestamp, so no write can replace it")

// decide calls an update's function. Its timestamp is no ballot: many updates share one of those,
// and each has to win against what it has read, whoever stamped that.
func (a *attempt) decide(u *update, current visibleRows, last hlc.Timestamp) effect {
	newest := max(hlc.Timestamp(current.newest), last, u.options.Session)
	if newest == math.MaxInt64 {
		return effect{err: errLastTimestamp}
	}
	w := a.c.takeWrite()
	defer w.Release()
	w.terms = terms{view: a.voters.view, level: u.options.Level, whole: true, strict: true}
	w.timestamp = max(a.ballot, newest+1)
	w.place, w.born = w.timestamp, a.ballot
	w.ttlStart = a.c.env.Clock.WithoutLead(a.ballot)
	w.maxBytes = min(u.options.MaxBytes, a.c.cfg.MutationBytes)

	current.Newest = current.newest
	// A panic fails this update alone, not the others that share the attempt.
	var answer any
	err := a.c.env.Panics.Do(panics.Coordinator, func() (err error) {
		answer, err = u.decide(current.ReadResult, w)
		return err
	})
	if err != nil || len(w.added) == 0 {
		return effect{answer: answer, err: err}
	}
	return effect{answer: answer, timestamp: w.timestamp, rows: w.Rows(), bytes: w.Bytes(), entries: bytes.Clone(w.added)}
}
