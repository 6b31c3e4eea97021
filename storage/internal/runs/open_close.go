package runs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// This file closes open runs. A close reads no pack, so damage cannot hold it up.

// Close returns when no block that was applied before the call lies in an open run. A run whose
// close fails is left to a job, as after a crash. The caller must hold no Batch, and not be inside Exclusively.
func (o *OpenRuns) Close(ctx context.Context) error {
	// The run ends only once this call has its turn, or the background closer could take it, and its error.
	return o.closeAfter(ctx, o.End)
}

// run closes the runs that have ended, and the present one when the writes pause.
func (o *OpenRuns) run(ctx context.Context) {
	for ctx.Err() == nil {
		recheck := o.endIfIdle(time.Now())
		if err := o.closeEnded(ctx); err != nil && ctx.Err() == nil {
			o.env.Logger.Warn("storage: cannot complete a run of recent rows; a merge will copy it", "error", err)
		}
		_ = conc.SleepOrWake(ctx, recheck, o.wake.closer)
	}
}

// endIfIdle ends the present run if the writes have paused or its synopses are damaged, and returns when to look again.
func (o *OpenRuns) endIfIdle(now time.Time) (recheck time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.present == nil:
		return conc.Forever
	case o.present.job.output.noSynopses.Load(): // no job could replace the damaged file of an open run
		o.end()
		return conc.Forever
	case !o.gens.idle(now):
		return o.gens.written.Add(o.cfg.IdleAfter).Sub(now)
	case o.present.job.output.writers > 0: // the pause is about to end
		return o.cfg.IdleAfter
	}
	o.end()
	// The rows of blocks that were refused lie among those of the run. Even a few of them would make each
	// search compare the ids of its packs.
	for _, src := range o.list() {
		src.early = src.kind != run
	}
	conc.Signal(o.wake.worker)
	return conc.Forever
}

// closeEnded closes the runs that have ended before the call. If ctx ends, those that are left stay as they are.
func (o *OpenRuns) closeEnded(ctx context.Context) error {
	return o.closeAfter(ctx, func() {})
}

// closeAfter waits until no other goroutine closes runs, calls end, and closes the runs that have ended.
func (o *OpenRuns) closeAfter(ctx context.Context, end func()) error {
	select {
	case o.closer <- struct{}{}:
		defer func() { <-o.closer }() // also when a fatal error ends the goroutine inside Pebble
	case <-ctx.Done():
		return ctx.Err()
	}
	end()
	o.mu.Lock()
	due := slices.Clone(o.ended)
	o.mu.Unlock()
	var failures error
	for _, r := range due {
		select {
		case <-r.drained:
		case <-ctx.Done():
			return ctx.Err()
		}
		err := r.close(ctx)
		if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
			return err
		}
		o.closed(r, err)
		failures = cmp.Or(failures, err)
	}
	return failures
}

// closed lets jobs take a run.
func (o *OpenRuns) closed(r *openRun, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	src := r.job.output
	o.ended = slices.DeleteFunc(o.ended, func(other *openRun) bool { return other == r })
	src.open.Store(nil)
	src.job, src.unsummarized = nil, err != nil
	o.jobs.stats.wrote(false, src.volume)
	if err != nil {
		o.jobs.stats.Failures++
	}
	o.dropOldIndexes()
	conc.Signal(o.wake.worker)
}

// dropOldIndexes frees the indexes of all but the last closed runs. mu is held.
func (o *OpenRuns) dropOldIndexes() {
	closed := 0
	for _, src := range slices.Backward(o.list()) {
		if src.index.Load() == nil || src.open.Load() != nil {
			continue
		}
		if closed++; closed > closedIndexesMax {
			src.index.Store(nil)
		}
	}
}

// close gives a drained run all that a seal gives its output. If ctx ends, it may be called again.
func (r *openRun) close(ctx context.Context) error {
	j, s := r.job, r.job.store
	if !j.installed {
		s.unlist(j.output)
		return nil
	}
	j.output.arrival.Store(r.arrival)
	if err := s.env.Stopped(); err != nil {
		return err
	}
	if err := s.env.NoRoomToFree(); err != nil {
		return err
	}
	// Sums and a summary are in files at once. A power cut or a damaged log must not leave them without their packs.
	r.takeEdited()
	if err := s.flush(ctx); err != nil {
		return err
	}

	trailer := s.tables.New(TrailerSuffix)
	defer trailer.Discard()
	j.filters = filterWriter{table: trailer, prefix: j.output.prefix}
	leaves := slices.SortedFunc(maps.Keys(r.leaves), func(a, b leafKey) int { return bytes.Compare(a[:], b[:]) })
	spans := r.index.all()
	for _, span := range spans {
		if err := j.filters.add(span.first); err != nil {
			return err
		}
	}
	err := s.Exclusively(func() error {
		// The same goes for an edit since that flush: the new synopses would describe its shorter pack.
		if r.takeEdited() {
			if err := s.flush(ctx); err != nil {
				return err
			}
		}
		defer r.handOver(leaves)
		return j.renumber(spans)
	})
	if err != nil {
		return fmt.Errorf("number the synopses of a run: %w", err)
	}
	return j.finish(trailer)
}

// takeEdited reports whether an edit has been applied since the last call.
func (r *openRun) takeEdited() bool {
	s := r.job.store
	s.mu.Lock()
	defer s.mu.Unlock()
	edited := r.edited
	r.edited = false
	return edited
}

// handOver gives the sums of some sorted leaves to the run's job. Store.editLock is held.
func (r *openRun) handOver(leaves []leafKey) {
	j := r.job
	j.store.mu.Lock()
	defer j.store.mu.Unlock()
	for _, key := range leaves {
		if leaf := r.leaves[key]; !leaf.void && leaf.sum.Keys > 0 { // blocks may have become rows
			j.sums.pending = append(j.sums.pending, leafSum{leaf: key, sum: leaf.sum})
		}
	}
	j.output.open.Store(nil)
}

// renumber replaces the synopses of an open run, in one step, by a file like that of a seal. A pack's ordinal
// is the index of its span, so packs without a synopsis count too. Store.editLock is held throughout, since
// the file would bring back a synopsis that an edit had deleted in between.
func (j *job) renumber(spans []blockSpan) error {
	s, src := j.store, j.output
	table := j.newSynopsisTable()
	defer table.Discard()
	count, err := j.copyRenumbered(table, spans)
	if isDamage(err) {
		s.jobs.loseSynopses(src)
		return nil
	}
	if err = errors.Join(err, table.Close()); err != nil || count == 0 {
		return err
	}
	all := src.synopses(Ordinary())
	return s.tables.IngestInPlaceOf(pebble.KeyRange{Start: all.Lower, End: all.Upper}, table)
}

func (j *job) copyRenumbered(table *tableWriter, spans []blockSpan) (count int, err error) {
	all := j.output.synopses(Ordinary())
	iter, err := j.store.db.NewIter(&pebble.IterOptions{LowerBound: all.Lower, UpperBound: all.Upper})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, iter.Close()) }()
	var encoded []byte
	ordinal := 0
	for ok := iter.First(); ok; ok = iter.Next() {
		// An edit may have shortened the pack, but has left it in its span.
		for ordinal < len(spans) && bytes.Compare(spans[ordinal].last, packOfSynopsis(iter.Key())) < 0 {
			ordinal++
		}
		value, err := iter.ValueAndErr()
		if err != nil {
			return 0, err
		}
		var sound bool
		if encoded, sound = synopsis.Rebind(encoded[:0], value, uint64(ordinal)); !sound {
			return 0, undecodable(errors.New("a synopsis has a wrong checksum"))
		}
		if err := table.Set(iter.Key(), encoded); err != nil {
			return 0, err
		}
		count++
	}
	return count, nil
}
