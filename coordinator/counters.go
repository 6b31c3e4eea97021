package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/quorum"
)

const (
	// incrementBytesMax limits the increments of one partition in one write, about 5,000 rows.
	// The leader's committer reads each of them while its other writes wait.
	incrementBytesMax = 256 << 10
	// partitionsAtOnce is how many partitions of a write are incremented side by side.
	partitionsAtOnce = 16
)

// CommitCounters is Commit for a write to tables with counters (ADR 69). Each of its rows either
// only deletes, or has cells whose values are amounts to add, as eight big-endian bytes.
//
// The increments of one partition are applied together, and at most once. Deletions follow the
// increments, and so delete them too. They need every replica, whatever the write's level.
//
// After a *quorum.TimeoutError any part of the write may be applied, and to repeat it may count
// twice. After any other error nothing is: those of Commit and of its result, and *TooLargeError.
func (c *Coordinator) CommitCounters(ctx context.Context, w *Write) error {
	if len(w.rows) == 0 {
		return nil
	}
	updates, entries, err := w.splitCounters()
	if err == nil {
		err = w.available()
	}
	if err != nil {
		return w.refuse(err)
	}
	var deletions *Write
	if len(entries) > 0 {
		if deletions, err = w.counterDeletions(entries); err != nil {
			return w.refuse(err)
		}
		defer deletions.Release()
	}
	err = w.incrementAll(ctx, updates)
	if err == nil && deletions != nil {
		err = deletions.deleteCounters(ctx)
		if err != nil && len(updates) > 0 {
			err = mayBeApplied(err)
		}
	}
	w.result.groups = append(w.result.groups, GroupResult{Err: err}) // all rows are in group 0
	w.observe()
	return err
}

// counterUpdate is the increments of one partition.
type counterUpdate struct {
	first   *row
	request wire.Group
}

// splitCounters divides a write into the increments of each partition, and the entries that delete.
func (w *Write) splitCounters() (updates []counterUpdate, deletions []byte, err error) {
	numbers := map[string]int{} // of the updates, by the key of their partition's header
	for i := range w.rows {
		r := &w.rows[i]
		entry := w.added[r.start:r.end]
		if r.home.frees() {
			deletions = append(deletions, entry...)
			continue
		}
		k, err := record.ParseKey(w.added[r.key[0]:r.key[1]])
		if err != nil {
			return nil, nil, fmt.Errorf("coordinator: increment: %w", err)
		}
		header := string((&record.Shape{Table: k.Table}).AppendHeadKey(nil, k.Token, k.Partition))
		n, known := numbers[header]
		if !known {
			n = len(updates)
			numbers[header] = n
			updates = append(updates, counterUpdate{first: r, request: wire.Group{Born: w.born}})
		}
		request := &updates[n].request
		request.Entries = append(request.Entries, entry...)
		request.Count++
		if len(request.Entries) > incrementBytesMax {
			return nil, nil, &TooLargeError{What: "counter update", Bytes: len(request.Entries), Max: incrementBytesMax}
		}
	}
	return updates, deletions, nil
}

// incrementAll applies the updates of some partitions, each by itself.
func (w *Write) incrementAll(ctx context.Context, updates []counterUpdate) error {
	if len(updates) == 1 {
		return w.increment(ctx, &updates[0])
	}
	errs := make([]error, len(updates))
	var running errgroup.Group
	running.SetLimit(partitionsAtOnce)
	for i := range updates {
		running.Go(func() error {
			errs[i] = w.c.env.Panics.Do(panics.Coordinator, func() error { return w.increment(ctx, &updates[i]) })
			return errs[i]
		})
	}
	err := running.Wait()
	applied := func(err error) bool { return err == nil || isTimeout(err) }
	if err != nil && slices.ContainsFunc(errs, applied) {
		return mayBeApplied(err)
	}
	return err
}

// increment applies the update of one partition in two steps:
//
//  1. One replica, the leader, adds the amounts to its own shards. This must not be repeated.
//  2. The new shards go to the other replicas as an ordinary write. This may be, by hints and repair.
//
// The write is admitted before the first step, because a refusal says that nothing was done. It
// keeps the accept time from before the leader's read, so the write fence stops a total that is
// delayed until the tombstone which hides it is gone (ADR 27).
func (w *Write) increment(ctx context.Context, u *counterUpdate) error {
	admission, admitted := w.c.admission, int64(len(u.request.Entries))
	if _, err := admission.AwaitWrite(ctx, admitted, w.start, w.deadline); err != nil {
		return err
	}
	var shards *Write
	err := w.whileAdmitted(admitted, func() (err error) {
		shards, err = w.lead(ctx, u)
		return err
	})
	if err != nil {
		return err
	}
	defer shards.Release()
	admission.ResizeWrite(admitted, int64(len(shards.added)))
	shards.send(ctx)
	if err := shards.result.Err(); err != nil {
		return mayBeApplied(err)
	}
	return nil
}

// counterDeletions returns the write of some deletions, if all their replicas are alive. Any replica may
// lead the next increment, and one that had missed a deletion would add it to a deleted shard.
//
// Deletions are ordered, because a shard may have begun by a faster clock, or above an earlier tombstone.
func (w *Write) counterDeletions(entries []byte) (*Write, error) {
	p, err := w.part(w.terms.view, entries, w.ordered)
	if err != nil {
		return nil, err
	}
	p.terms.level, p.terms.everyReplica = quorum.All, true
	p.Strict()
	if err := p.available(); err != nil {
		p.Release()
		return nil, fmt.Errorf("a deletion of counters needs every replica, at any consistency level: %w", err)
	}
	return p, nil
}

// deleteCounters commits the result of counterDeletions.
func (w *Write) deleteCounters(ctx context.Context) error {
	result, err := w.c.Commit(ctx, w)
	if err == nil && result.Err() != nil {
		return mayBeApplied(result.Err())
	}
	return err
}

// part returns a write of some entries, at least one, with the terms and times of w. It is w that
// counts in the metrics.
func (w *Write) part(view *schema.View, entries []byte, ordered bool) (*Write, error) {
	p := w.c.takeWrite()
	p.terms, p.internal = w.terms, true
	p.terms.view, p.ordered = view, ordered
	p.receipt, p.timestamp, p.born, p.place = false, w.timestamp, w.born, w.place
	p.start, p.deadline, p.tracer = w.start, w.deadline, w.tracer
	err := p.addHeld(&wire.Group{Entries: entries})
	if err == nil && len(p.rows) == 0 {
		err = errors.New("it has no rows")
	}
	if err != nil {
		p.Release()
		return nil, fmt.Errorf("coordinator: write counters: %w", err)
	}
	return p, nil
}

func isTimeout(err error) bool {
	_, ok := errors.AsType[*quorum.TimeoutError](err)
	return ok
}

// mayBeApplied turns any failure into a timeout. The cause is only quoted: its type may promise
// that nothing was done, and invite a retry.
func mayBeApplied(cause error) error {
	if isTimeout(cause) {
		return cause
	}
	timeout := &quorum.TimeoutError{Need: 1, Write: true, Receipt: quorum.ReceiptOf(cause)}
	if few, ok := errors.AsType[*quorum.UnavailableError](cause); ok {
		timeout.Need = cmp.Or(few.Need, 1)
	}
	return fmt.Errorf("%w (%v)", timeout, cause)
}
