package antientropy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/order"
	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// form is how both sides of a question see keys.
func form(m *message.Subject) tree.Form {
	f := tree.Form{PurgeForm: record.PurgeForm{Horizon: m.Horizon}, Since: storage.Arrival(m.Since)}
	if m.Filling {
		f.Past = tree.DroppedGaps
	}
	return f
}

func span(p *message.Part) tree.Span {
	return tree.Span{Leaf: p.Leaf, After: p.After, Through: p.Through}
}

// differing are keys that differ, in order: as a peer has them, and as this node has.
type differing struct{ wanted, offered []message.KeyDigest }

// compared is how keys of a part up to and with through (nil: to its end) differ.
type compared struct {
	through []byte
	differing
	names [][]byte // of offered
}

// compare compares a list of this node's keys with a peer's, as far as both come with their walks.
func (a *AntiEntropy) compare(ctx context.Context, peer ring.NodeID, about message.Subject, p message.Part, ours *keys) (c compared, err error) {
	if ours.through != nil {
		p.Through = ours.through
	}
	through, all, err := a.ask(ctx, peer, message.CompareRequest{Subject: about, Part: p}, ours, 0)
	if err != nil {
		return c, fmt.Errorf("keys of leaf %+v: %w", p.Leaf, err)
	}
	if c.through = ours.through; through != nil {
		c.through = through
	}
	for _, d := range all {
		c.wanted, c.offered = append(c.wanted, d.wanted...), append(c.offered, d.offered...)
	}
	c.names = ours.named(c.offered)
	return c, nil
}

// ask has a peer compare the keys of a part, which begin at a place of a list here. Where the two
// differ in one key, the peer's total tells which. Of the rest the peer is asked once more, and
// lists its keys.
func (a *AntiEntropy) ask(
	ctx context.Context, peer ring.NodeID, m message.CompareRequest, ours *keys, from int,
) (through []byte, found []differing, err error) {
	asked := runs{keys: ours.keys[from:max(from, ours.until(m.Through))]}
	m.Cut = message.CutFor(len(asked.keys), m.List)
	m.Sums, asked.ends = m.Cut.Runs(asked.keys)
	body, err := a.call(ctx, peer, message.Compare, m.Encode())
	if err != nil {
		return nil, nil, err
	}
	theirs, err := message.DecodeCompareAnswer(body)
	if err != nil {
		return nil, nil, err
	}
	if through = theirs.Through; through != nil {
		reached := message.Reached{Through: through}
		if _, err := reached.Rest([]message.Part{m.Part}); err != nil {
			return nil, nil, err
		}
		asked.keys, m.Through = ours.keys[from:max(from, ours.until(through))], through
	}
	found, first, last := asked.differing(theirs.Stretches)
	switch {
	case last < 0:
		return through, found, nil
	case m.List:
		return nil, nil, fmt.Errorf("%w: keys are not listed", message.ErrMessage)
	}
	m.List = true
	start, next := asked.end(theirs.Stretches[first].From), theirs.Stretches[last].To
	if start > 0 {
		m.After = ours.name(from + start - 1)
	}
	if next < len(asked.ends) { // both have this run, so that nothing is between the two
		m.Through = ours.name(from + asked.end(next+1) - 1)
	}
	reached, listed, err := a.ask(ctx, peer, m, ours, from+start)
	rest := found[last+1:]
	if reached != nil {
		through, rest = reached, nil
	}
	return through, slices.Concat(found[:first], listed, rest), err
}

// page is rows of a peer that have been checked, and the parts that are left.
type page struct {
	amount
	message.Checked
	rest []message.Part
}

// page asks a peer for the next rows of parts.
func (a *AntiEntropy) page(ctx context.Context, from ring.NodeID, about *message.Subject, parts []message.Part, in *pullBuffer) (p page, err error) {
	v, err := a.current(about)
	if err != nil {
		return p, err
	}
	born, err := acceptTime(ctx, a.env.Clock) // before the rows are read: what they may miss was born later
	if err != nil {
		return p, err
	}
	m := message.RowsRequest{Subject: *about, Parts: order.Question(parts)}
	body, err := a.call(ctx, from, message.Rows, m.Encode())
	if err != nil {
		return p, fmt.Errorf("rows of leaf %+v: %w", parts[0].Leaf, err)
	}
	answer, err := message.DecodeRowsAnswer(body)
	if err != nil {
		return p, err
	}
	if p.rest, err = answer.Rest(m.Parts); err != nil {
		return p, err
	}
	p.rest = slices.Concat(p.rest, parts[len(m.Parts):])
	if answer.Rows, err = a.complete(ctx, from, about, answer.Rows, in); err != nil {
		return p, err
	}
	if about.Since != 0 {
		if answer.Rows, err = a.withoutKnown(ctx, v, from, about, answer.Rows); err != nil {
			return p, err
		}
	}
	// A peer whose full disk refuses a tombstone sends the shadowed rows in every session. A range that
	// is new here is spared the lookups.
	if !a.Incoming.awaits(v, shared{about.Placement, about.ID}) {
		answer.Rows = tree.WithoutShadowed(a.env.Engine, answer.Rows, about.Horizon)
	}
	if p.Checked, err = answer.Check(m.Parts, a.env.Clock.Confirmed().Seconds()); err != nil {
		return p, err
	}
	for i := range p.Groups {
		p.Groups[i].Version, p.Groups[i].Born = v.Version.Number, born
		p.add(amount{uint64(p.Groups[i].Count), uint64(len(p.Groups[i].Entries))})
	}
	if err := a.account(v, m.Parts, answer.Rows); err != nil {
		return p, err
	}
	return p, a.throttle.spend(ctx, about.Urgent, moveCost*(int(p.bytes)+rowCost*int(p.rows)))
}

// store applies groups as any write. What it returns waits until all of them are synced,
// whatever happens.
func (a *AntiEntropy) store(ctx context.Context, from ring.NodeID, groups []wire.Group) (stored func() error) {
	done := a.apply(ctx, from, groups)
	return func() error {
		for retries := 0; ; retries++ {
			busy, err := done()
			if len(busy) == 0 || err != nil {
				return err
			}
			pause := conc.Backoff(a.cfg.BackoffMin/16, conc.Forever, retries)
			if pause > a.cfg.BackoffMin || conc.Sleep(ctx, pause) != nil {
				return fmt.Errorf("antientropy: no capacity to apply %d pulled batches", len(busy))
			}
			done = a.apply(ctx, from, busy)
		}
	}
}

var errNotStored = errors.New("antientropy: the store refused the pulled rows")

// apply applies groups. What it returns waits for them all, and lists those that the store
// had no room for.
func (a *AntiEntropy) apply(ctx context.Context, from ring.NodeID, groups []wire.Group) func() (busy []wire.Group, err error) {
	done := make(verdicts, len(groups))
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(a.cfg.CallTimeout)
	}
	for i, g := range groups {
		g.Pulled = true
		a.env.Replica.Apply(from, g, deadline, done, uint32(i))
	}
	return func() (busy []wire.Group, err error) {
		for range groups {
			switch v := <-done; {
			case v.Code == wire.Overloaded:
				busy = append(busy, groups[v.tag])
			case v.Code == wire.Failed:
				err = fmt.Errorf("%w: %w", errNotStored, v.Err())
			case v.Code != wire.OK && err == nil:
				err = fmt.Errorf("antientropy: apply pulled rows: %w", v.Err())
			}
		}
		return busy, err
	}
}

// verdicts is a sink with room for all that it will hear.
type verdicts chan verdict

type verdict struct {
	wire.Verdict
	tag uint32
}

// Done takes a verdict.
func (c verdicts) Done(tag uint32, v wire.Verdict) { c <- verdict{v, tag} }

// account counts rows that were checked, each for its part.
func (a *AntiEntropy) account(v *schema.View, parts []message.Part, rows []byte) error {
	for _, p := range parts {
		var got amount
		own := rows
		for len(rows) > 0 {
			key, _, rest, _ := record.NextEntry(rows)
			if l, _ := record.LeafOf(key); l != p.Leaf {
				break
			}
			got.add(amount{1, uint64(len(rows) - len(rest))})
			rows = rest
		}
		if got.rows == 0 {
			continue
		}
		if a.count(p.Leaf.Table, got); len(p.Hashes) > 0 {
			if err := a.reportConflicts(v, p.Leaf, own[:got.bytes]); err != nil {
				return err
			}
		}
	}
	return nil
}

// reportConflicts counts rows of a table that is only appended to which a peer has
// with another payload.
func (a *AntiEntropy) reportConflicts(v *schema.View, l record.Leaf, rows []byte) error {
	t := v.Table(l.Table)
	if t == nil || !t.AppendOnly || l.Space != t.Shape.Space() {
		return nil
	}
	n, example, err := tree.Conflicts(a.env.Engine, l, rows)
	if n > 0 {
		a.metrics.conflicts.Add(float64(n))
		a.env.Logger.Warn("rows with the same id have different payloads; the later write wins",
			"table", t.FullName(), "partition", string(example), "rows", n)
	}
	return err
}

// count adds what was pulled to the counters.
func (a *AntiEntropy) count(table uint32, got amount) {
	a.metrics.rowsPulled.Add(float64(got.rows))
	a.metrics.bytePulled.Add(float64(got.bytes))
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.pulled[table]
	p.add(got)
	a.pulled[table] = p
}
