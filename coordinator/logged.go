package coordinator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
)

// CommitLogged is Commit for a logged batch: eventually all of it is applied, or nothing. Batchlog
// replicas sync it before any row is sent, and replay it unless they learn that every row has reached
// the level. Each mutation is atomic, so a batch of one partition needs no log.
//
// After a *LogError the batch may still be applied. After any other error it never is: those of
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
	w.terms.retried, w.logged = true, true
	w.send(ctx)
	outcome := "left"
	if w.result.Err() == nil {
		outcome = "done"
		b.forget()
	}
	c.metrics.batches.WithLabelValues(outcome).Inc()
	return w.answer(), nil
}

// log admits a write and stores it in the batch log. All checks come first, because a refusal
// promises that nothing was done.
func (w *Write) log(ctx context.Context) (*batch, error) {
	if err := w.available(); err != nil {
		return nil, err
	}
	c := w.c
	id := c.newBatchID()
	replicas, err := quorum.Holders(w.terms.view.Ring, c.env.Self, w.terms.level, c.alive, id)
	first := &w.rows[0]
	if err != nil {
		view, at := w.terms.view, quorum.Place{Placement: first.placement, Range: first.token.Range()}
		return nil, quorum.WithReceipt(err, unaskedReceipt(view, view.Table(first.table), &at, w.terms.level, c.alive))
	}
	if err := w.admit(ctx); err != nil {
		return nil, err
	}
	b := &batch{c: c, start: w.start, replicas: replicas[:min(len(replicas), batchlogCandidatesMax)], wire: wire.Group{
		Version: w.terms.view.Version.Number, Born: w.born, Batch: wire.Batch{ID: id, Level: uint8(w.terms.level)},
		Count: len(w.rows), Entries: w.added,
	}}
	receipt := func() *Receipt {
		r := w.newReceipt(first.table, first.token)
		r.Replicas = b.asked
		return r
	}
	if err := w.whileAdmitted(int64(len(w.added)), func() error { return b.store(ctx, w.deadline) }); err != nil {
		// It stays in the log: a batchlog replica may be halfway through its replay when a removal arrives.
		return nil, quorum.WithReceipt(err, receipt())
	}
	w.prelude = w.tracePrelude(receipt)
	return b, nil
}

func (c *Coordinator) newBatchID() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return max(c.env.Rand.Uint64(), 1)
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

// batch is the coordinator's state of a write in the batch log.
type batch struct {
	c        *Coordinator
	wire     wire.Group
	replicas []ring.NodeID    // the candidates for batchlog replicas, best first
	asked    []ReplicaReceipt // the first of them, which were sent the batch
	start    time.Time
}

// batchlogPatience is the longest that a batch waits for its second batchlog replica, before it does
// without that one.
const batchlogPatience = 500 * time.Millisecond

// store returns when two batchlog replicas have synced the batch. The next candidate replaces each that
// fails or is slow. When no candidate is left, one copy suffices, as it does if the others are dead.
func (b *batch) store(ctx context.Context, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	ticker := time.NewTicker(max(min(batchlogPatience, time.Until(deadline)/4), time.Millisecond))
	defer ticker.Stop()
	responses := make(batchlogResponses, len(b.replicas))
	var synced, failed, awaited quorum.Replicas // awaited have no response, and are not slow yet
	for {
		for next := len(b.asked); (synced|awaited).Len() < quorum.BatchHolders && next < len(b.replicas); next++ {
			awaited.Add(next)
			b.asked = append(b.asked, ReplicaReceipt{Node: b.replicas[next], Outcome: quorum.Pending})
			b.c.env.Peers.Apply(b.replicas[next], &b.wire, deadline, responses, uint32(next))
		}
		if synced.Len() >= quorum.BatchHolders || (synced != 0 && awaited == 0) {
			return nil
		}
		select {
		case r := <-responses:
			awaited.Remove(r.position)
			b.asked[r.position] = responseOf(b.replicas[r.position], r.Code, time.Since(b.start))
			if r.Code == wire.OK {
				synced.Add(r.position)
				continue
			}
			failed.Add(r.position)
			if failed.Len() == len(b.replicas) {
				err := logError(describe(b.replicas[r.position], r.Verdict))
				err.DiskFull = r.DiskFull()
				return err
			}
		case <-ticker.C:
			awaited = 0
		case <-ctx.Done():
			return logError("no node has stored it in time")
		}
	}
}

// batchlogCandidatesMax is how many nodes a batch may try. They must fit into a quorum.Replicas.
const batchlogCandidatesMax = 64

// batchlogResponses is a wire.Sink with room for the response of each candidate.
type batchlogResponses chan batchlogResponse

type batchlogResponse struct {
	wire.Verdict
	position int // in batch.replicas
}

// Done never blocks.
func (r batchlogResponses) Done(tag uint32, v wire.Verdict) { r <- batchlogResponse{v, int(tag)} }

// logError reports every failure as a timeout, even overload: another replica may have the batch, and replay it.
func logError(detail string) *LogError {
	return &LogError{Err: &quorum.TimeoutError{Need: 1, Write: true}, Detail: detail}
}

// forget removes the batch from the log, and does not wait. A batchlog replica that misses the
// request only writes the same rows again.
func (b *batch) forget() {
	b.wire.Count, b.wire.Entries = 0, nil
	deadline := time.Now().Add(Patience)
	for _, id := range b.replicas[:len(b.asked)] {
		b.c.env.Peers.Apply(id, &b.wire, deadline, unheard{}, 0)
	}
}

// unheard is a wire.Sink that discards responses.
type unheard struct{}

// Done does nothing.
func (unheard) Done(uint32, wire.Verdict) {}

// Finish replays a batch from this node's batch log: at QUORUM, or without a live quorum at the client's
// level. Timestamps and accept time stay, so no deleted row is resurrected. Appends get a new ingest
// time. Nothing is sent unless all rows can be, or tails would return the same events after each
// attempt. A *wire.Error with wire.Fenced means that no later attempt can succeed.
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
	w.terms.strict = true
	w.terms.batch = g.Batch.ID
	w.born = g.Born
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
	err = result.Err()
	temporary := func(g GroupResult) bool { return g.Err != nil && !g.fenced }
	if err != nil && !slices.ContainsFunc(result.groups, temporary) {
		return wire.Verdict{Code: wire.Fenced, Detail: err.Error()}.Err()
	}
	return err
}

// addHeld adds the rows of an encoded group, except those of dropped tables.
func (w *Write) addHeld(g *wire.Group) error {
	view := w.terms.view
	return forEachRow(g.Entries, func(k record.Key, key, fragment []byte) error {
		switch t := view.Table(k.Table); {
		case t != nil:
			w.addRow(t, k.Token, key, fragment) // replicas drop the rows that are past retention by now
		case view.Version.Number < g.Version:
			return fmt.Errorf("table %d needs catalog version %d, but this node has %d", k.Table, g.Version, view.Version.Number)
		}
		return nil
	})
}

// forEachRow visits encoded rows, up to the first error.
func forEachRow(entries []byte, visit func(k record.Key, key, fragment []byte) error) error {
	for len(entries) > 0 {
		key, fragment, rest, err := record.NextEntry(entries)
		if err != nil {
			return err
		}
		k, err := record.ParseKey(key)
		if err != nil {
			return err
		}
		if err := visit(k, key, fragment); err != nil {
			return err
		}
		entries = rest
	}
	return nil
}
