package runs

import (
	"bytes"
	"cmp"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
)

// NoteFlush tells the store that the database has flushed memtables. It does not block.
func (s *Store) NoteFlush() {
	s.gens.flushes.Add(1)
	conc.Signal(s.wake.evictor) // see bufferFlushesMax
}

// inputReader reads a job's inputs for one piece.
//
// An iterator keeps the memtables of its snapshot in memory, and under load a piece outlasts several
// of them: three jobs would double the memory of the memtables. So the reader moves to a new snapshot
// after each flush. Only edits change a job's inputs, and after an edit the reader stays where it
// is. All snapshots of a piece therefore have the same rows, and the audit may count in the last.
type inputReader struct {
	job         *job
	exclusively func(func() error) error // runs a function under Store.editLock

	iter    *Iter
	flushes uint64 // generations.flushes before the last attempt at a snapshot
}

// prepareLogs has the logs of the job's inputs read ahead. The result frees the memory for that.
func (j *job) prepareLogs() (free func()) {
	s := j.store
	s.mu.Lock()
	memory := s.cfg.ReadAhead / int64(max(1, s.jobs.runningSeals())) // a backlog must not take the whole block cache
	share := float64(memory) / float64(max(1, memory, sizeOf(j.inputs)))
	var sizes []int
	for _, in := range j.inputs {
		sizes = append(sizes, int(share*float64(in.size)))
	}
	s.mu.Unlock()

	fetcher := new(rowlog.Fetcher)
	j.ahead = map[*source]*rowlog.ReadAhead{}
	for i, in := range j.inputs {
		if in.kind != logged || len(in.logged.evicted.Load().logs) == 0 {
			continue
		}
		for _, log := range in.logged.evicted.Load().logs {
			log.Prefetch() // after a reboot, or where a backlog has pushed it out of the page cache
		}
		if ahead, err := rowlog.NewReadAhead(sizes[i], fetcher, s.env.Charge); err == nil { // else each row is read alone
			j.ahead[in] = ahead
		}
	}
	return func() {
		for _, ahead := range j.ahead {
			ahead.Free()
		}
	}
}

// open takes the first snapshot. Unless that fails, the caller must close r.iter.
func (r *inputReader) open() error {
	return r.exclusively(func() error {
		r.job.edited = nil
		return r.snapshot(r.job.next)
	})
}

// snapshot replaces r.iter, unless the inputs were edited. Store.editLock is held.
func (r *inputReader) snapshot(from []byte) error {
	s := r.job.store
	r.flushes = s.gens.flushes.Load()
	if r.job.edited != nil {
		return nil
	}
	root, err := s.db.NewIter(nil)
	if err != nil {
		return err
	}
	// No input is buffered, and only the job can drop one. So its moment keeps nothing from being freed.
	m := &moment{epoch: new(epoch)}
	m.epoch.readers.Add(1)
	r.iter = s.newIter(root, r.job.inputs, m, 0, false, IterOptions{Lower: from})
	r.iter.walks, r.iter.ahead = true, r.job.ahead
	return nil
}

// outdated reports whether the snapshot may hold memtables that were flushed.
func (r *inputReader) outdated() bool { return r.flushes != r.job.store.gens.flushes.Load() }

// renew moves to the current row in a new snapshot.
func (r *inputReader) renew() error {
	old, key := r.iter, bytes.Clone(r.iter.Key())
	err := r.exclusively(func() error { return r.snapshot(key) })
	if r.iter == old {
		return err
	}
	if err := old.Close(); err != nil {
		return err
	}
	if !r.iter.First() || !bytes.Equal(r.iter.Key(), key) {
		return cmp.Or(r.iter.Error(), errMismatch)
	}
	return nil
}
