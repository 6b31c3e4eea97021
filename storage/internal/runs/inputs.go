package runs

import (
	"bytes"
	"cmp"
)

// NoteFlush tells the store that the database has flushed memtables. It does not block.
func (s *Store) NoteFlush() { s.flushes.Add(1) }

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
	flushes uint64 // Store.flushes before the last attempt at a snapshot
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
	r.flushes = s.flushes.Load()
	if r.job.edited != nil {
		return nil
	}
	root, err := s.db.NewIter(nil)
	if err != nil {
		return err
	}
	r.iter = s.newIter(root, r.job.inputs, false, IterOptions{Lower: from})
	return nil
}

// outdated reports whether the snapshot may hold memtables that were flushed.
func (r *inputReader) outdated() bool { return r.flushes != r.job.store.flushes.Load() }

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
