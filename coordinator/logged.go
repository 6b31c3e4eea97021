package coordinator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/internal/bulk"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/wire"
)

// CommitLogged is Commit for a write of which all is to be applied in the end, or nothing. Holders
// have it on disk before any replica is sent a row, and finish it unless they hear that every row
// has reached the level. Its mutations are whole; one alone needs no log.
//
// After a *LogError all of it may be applied yet. After any other error nothing will be: those of
// Commit, *TooLargeError, *quorum.UnavailableError and *quorum.LevelError.
func (c *Coordinator) CommitLogged(ctx context.Context, w *Write) (*Result, error) {
	w.terms.whole = true
	size, several := 0, false
	for i := range w.rows {
		size += w.rows[i].size()
		several = several || w.rows[i].partition() != w.rows[0].partition()
	}
	switch limit := w.limit(c.cfg.MutationBytes); {
	case size > limit:
		return nil, &TooLargeError{What: "batch", Bytes: size, Max: limit}
	case !several:
		return c.Commit(ctx, w)
	}
	b, err := w.log(ctx)
	if err != nil {
		c.metrics.batches.WithLabelValues("not_logged").Inc()
		return nil, w.refuse(err)
	}
	w.terms.retried = true
	w.send(ctx)
	outcome := "left"
	if w.result.Err() == nil {
		outcome = "done"
		b.forget()
	}
	c.metrics.batches.WithLabelValues(outcome).Inc()
	return w.answer(), nil
}

// log admits a write and has it held. Whatever may refuse it comes first: a refusal says that
// nothing was done.
func (w *Write) log(ctx context.Context) (*batch, error) {
	if err := w.available(); err != nil {
		return nil, err
	}
	c := w.c
	c.mu.Lock()
	id := max(c.env.Rand.Uint64(), 1)
	c.mu.Unlock()
	holders, err := quorum.Holders(w.terms.view.Ring, c.env.Self, w.terms.level, c.alive, id)
	if err != nil {
		return nil, err
	}
	if err := w.admit(ctx); err != nil {
		return nil, err
	}
	b := &batch{c: c, holders: holders, wire: wire.Group{
		Version: w.terms.view.Version.Number, Born: w.born, Batch: wire.Batch{ID: id, Level: uint8(w.terms.level)},
		Count: len(w.rows), Entries: w.added,
	}}
	if err := b.hold(ctx, w.deadline); err != nil {
		// Nobody is told to forget it: who has it may be half through with it when that arrives.
		c.admission.CancelWrite(int64(len(w.added)))
		return nil, err
	}
	return b, nil
}

// available says why some row's level cannot be reached now.
func (w *Write) available() error {
	d := w.c.takeDelivery(w.terms)
	defer d.release()
	var g group
	for i := range w.rows {
		r := &w.rows[i]
		if i > 0 && r.home == w.rows[i-1].home {
			continue
		}
		g = group{}
		g.locate(d, r)
		if _, err := d.reach(&g); err != nil {
			return err
		}
	}
	return nil
}

// batch is a write in the batch log, as its coordinator knows it.
type batch struct {
	c       *Coordinator
	wire    wire.Group
	holders []ring.NodeID // who could be, the best first
	asked   int           // of them
}

// hold returns when enough holders have the batch on disk. For one that fails the next is asked.
func (b *batch) hold(ctx context.Context, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	need := min(quorum.BatchHolders, len(b.holders))
	verdicts := make(wire.Verdicts, len(b.holders))
	for got, failed := 0, 0; got < need; {
		for ; b.asked-failed < need; b.asked++ {
			b.c.env.Peers.Apply(b.holders[b.asked], &b.wire, deadline, verdicts, 0)
		}
		select {
		case v := <-verdicts:
			if v.Code == wire.OK {
				got++
			} else if failed++; len(b.holders)-failed < need {
				return logError(need, got, v)
			}
		case <-ctx.Done():
			return logError(need, got, wire.Verdict{Code: wire.Timeout})
		}
	}
	return nil
}

// logError calls every failure a timeout, overload too: another holder may have the batch, and will apply it.
func logError(need, got int, last wire.Verdict) error {
	return &LogError{Err: &quorum.TimeoutError{Need: need, Got: got, Write: true}, Detail: last.Err().Error()}
}

// forget tells the holders that the batch is done. Nobody waits for their answers: one that does
// not hear it writes the same rows once more.
func (b *batch) forget() {
	b.wire.Count, b.wire.Entries = 0, nil
	deadline := time.Now().Add(Patience)
	for _, id := range b.holders[:b.asked] {
		b.c.env.Peers.Apply(id, &b.wire, deadline, unheard{}, 0)
	}
}

// unheard is the sink of verdicts that change nothing.
type unheard struct{}

// Done does nothing.
func (unheard) Done(uint32, wire.Verdict) {}

// Finish writes a batch that this node holds: at a quorum, or where none is alive at the level that
// its client has asked for. Timestamps and birth stay, so nothing comes back that was deleted; what
// it appends gets a place of now. Nothing is sent unless all of it can be, or followers would get
// the same events at each try. A *wire.Error of wire.Fenced says that no further try is of use.
func (c *Coordinator) Finish(ctx context.Context, g *wire.Group) error {
	opts := WriteOptions{Level: quorum.Quorum, Whole: true}
	if len(g.Entries) > bulk.Threshold {
		opts.Timeout = bulk.Timeouts * c.cfg.WriteTimeout
	}
	w, err := c.NewWrite(ctx, opts)
	if err != nil {
		return err
	}
	defer w.Release()
	w.terms.strict, w.terms.batch, w.born = true, g.Batch.ID, g.Born
	if err := w.addHeld(g); err != nil {
		return fmt.Errorf("coordinator: finish a batch: %w", err)
	}
	if w.available() != nil {
		w.terms.level = min(quorum.Level(g.Batch.Level), quorum.All)
		if err := w.available(); err != nil {
			return err
		}
	}
	if err := w.placeAnew(ctx); err != nil {
		return err
	}
	result, err := c.Commit(ctx, w)
	if err != nil {
		return err
	}
	mayPass := func(g GroupResult) bool { return g.Err != nil && !g.fenced }
	if err = result.Err(); err != nil && !slices.ContainsFunc(result.groups, mayPass) {
		return wire.Verdict{Code: wire.Fenced, Detail: err.Error()}.Err()
	}
	return err
}

// addHeld adds the rows of a group that was held, but for those whose tables are gone.
func (w *Write) addHeld(g *wire.Group) error {
	view := w.terms.view
	for rest := g.Entries; len(rest) > 0; {
		key, fragment, next, err := record.NextEntry(rest)
		if err != nil {
			return err
		}
		k, err := record.ParseKey(key)
		if err != nil {
			return err
		}
		switch t := view.Table(k.Table); {
		case t != nil:
			w.addRow(t, k.Token, key, fragment) // replicas drop what is retired by now
		case view.Version.Number < g.Version:
			return fmt.Errorf("table %d needs catalog version %d, but this node has %d", k.Table, g.Version, view.Version.Number)
		}
		rest = next
	}
	return nil
}
