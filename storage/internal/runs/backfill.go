package runs

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// A run from before the store kept synopses, or their newest version, gets them when it is merged, which
// a final run never is. A backfill copies such runs, one at a time, with the worker and the disk space of a
// large merge.

// backfillLease is for how long one call of Backfill lets copies go on. So the work stops by itself
// when nobody asks for it any more, and needs no record on disk.
const backfillLease = time.Minute

const (
	// failuresMin is how many jobs with one input must fail in a row before Undescribed reports the cause.
	failuresMin = 3
	// failureLife is for how long after the last of these jobs. Workers try again several times in that
	// time, so an older cause is one that no job has met since, and that may have been removed.
	failureLife = 3 * failurePause
)

// failures is the jobs with one input that have failed in a row, though they could read their inputs.
// scheduler.failing cannot tell that: any small seal that succeeds resets it.
type failures struct {
	count int
	cause error // of the last
	at    time.Time
}

func (f failures) persist(now time.Time) bool {
	return f.count >= failuresMin && now.Sub(f.at) < failureLife
}

// backfill is the last call of Store.Backfill. sourceList.mu guards it.
type backfill struct {
	until time.Time
	rate  int64 // packed bytes a second
}

// Backfill lets jobs copy the runs of events that Undescribed counts, at a positive number
// of packed bytes a second. It does not block, and must be repeated while Undescribed has runs.
func (s *Store) Backfill(rate int64) { s.jobs.leaseBackfill(rate) }

func (s *scheduler) leaseBackfill(rate int64) {
	s.room.Store(s.env.Room())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backfill = backfill{until: time.Now().Add(backfillLease), rate: rate}
	conc.Signal(s.wake.worker)
}

// Undescribed is the runs of events whose synopses were never written, are outdated, or are damaged.
// Other runs may lack some synopses too: those of interim packs, and those that a salvage has deleted.
type Undescribed struct {
	Runs  int
	Bytes int64 // of their packs, less those that were copied already
	// Cramped runs wait for disk space. Held runs are damaged, or another node is copying them.
	Cramped, Held int
	// Failure is why jobs keep failing to write, while none of the runs is being copied; otherwise nil.
	Failure error
}

// Undescribed does no I/O.
func (s *Store) Undescribed() Undescribed { return s.jobs.undescribed() }

func (s *scheduler) undescribed() (u Undescribed) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	advancing := false
	for _, src := range s.list() {
		if src.failures.persist(now) { // of any source, since all other jobs come before a backfill
			u.Failure = src.failures.cause
		}
		if !s.lacksSynopses(src) {
			continue
		}
		left := 1.0
		switch j := src.job; {
		case j != nil && j.output != src && j.output.described == s.features.SynopsisVersion():
			left = j.shareLeft()
			advancing = advancing || left < 1
		case j != nil:
		case now.Before(src.retryAt):
			u.Held++
		case !s.hasRoomFor([]*source{src}):
			u.Cramped++
		}
		u.Runs++
		u.Bytes += max(1, int64(left*float64(src.packed())))
	}
	if advancing {
		u.Failure = nil
	}
	return u
}

// lacksSynopses reports whether a copy of a run would give synopses to its events, or newer ones.
func (s *scheduler) lacksSynopses(src *source) bool {
	current := src.described >= s.features.SynopsisVersion() && !src.noSynopses.Load()
	if src.kind != run || !s.features.KeepsSynopses() || current {
		return false
	}
	extents := src.extents.Load()
	return extents == nil || slices.ContainsFunc(*extents, func(e *extent) bool { return s.features.IsEvent(e.window.Lower) })
}

// nextBackfill returns the run that a backfill may copy now, or nil. Searches are mostly for recent
// events, so the newest run comes first. mu is held.
func (s *scheduler) nextBackfill(now time.Time) []*source {
	hasLargeJob := func(src *source) bool { return src.job != nil && src.job.large }
	if !now.Before(s.backfill.until) || slices.ContainsFunc(s.list(), hasLargeJob) {
		return nil
	}
	for _, src := range slices.Backward(s.list()) {
		inputs := []*source{src}
		if s.lacksSynopses(src) && src.job == nil && !now.Before(src.retryAt) && s.hasRoomFor(inputs) {
			return inputs
		}
	}
	return nil
}

// pace makes the job of a backfill rest for the packed bytes that it has just installed.
func (j *job) pace(ctx context.Context) error {
	if !j.backfills {
		return nil
	}
	s := j.store
	s.mu.Lock()
	written, rate := j.output.volume.packed-j.paced, s.jobs.backfill.rate
	s.mu.Unlock()
	j.paced += written
	return conc.Sleep(ctx, time.Duration(float64(written)/float64(rate)*float64(time.Second)))
}

// shareLeft is about the share of its inputs that a job has yet to copy. sourceList.mu is held.
func (j *job) shareLeft() float64 {
	return max(0, 1-float64(j.output.size)/float64(max(1, sizeOf(j.inputs))))
}

// endsEarly reports whether the job of a backfill must end before its next piece: the lease is over,
// or the disk has no room for that piece and for the synopses still to come, so that appends would be
// refused. That is no failure: the rest of the input stays a run without synopses, for a later job.
func (j *job) endsEarly() bool {
	if !j.backfills {
		return false
	}
	s := j.store
	room := s.env.Room()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !time.Now().Before(s.jobs.backfill.until) {
		return true
	}
	rest := int64(j.shareLeft() * float64(packedOf(j.inputs)))
	return room < min(rest, pieceFileMax)+rest/synopsisShare
}
