package runs

import (
	"testing"
	"testing/synctest"
)

// TestRoomCountsNewSynopses: a copy of a run without synopses is larger than the run.
func TestRoomCountsNewSynopses(t *testing.T) {
	s := newOld(t)
	s.jobs.remeasure()
	other, old := s.list()[:1], s.list()[1:]
	if got, want := s.jobs.roomFor(other), packedOf(other); got != want {
		t.Errorf("a run without events needs %d bytes, want %d", got, want)
	}
	if got, packed := s.jobs.roomFor(old), packedOf(old); got < packed+packed/7 {
		t.Errorf("a merge of %d bytes without synopses needs only %d", packed, got)
	}
	room := max(old[0].packed(), old[1].packed())
	s.env.Room = func() int64 { return room }
	s.Backfill(1 << 30)
	s.drain(true)
	if left := s.Undescribed(); left.Cramped != 2 || s.Stats().MergedRows > 0 {
		t.Errorf("with room for the packs alone, %+v is left", left)
	}
}

// expectEarlyEnd runs jobs, and requires that the backfill ends within its first run, without a failure.
func (s *summed) expectEarlyEnd() {
	s.t.Helper()
	s.drain(true)
	if left, stats := s.Undescribed(), s.Stats(); left.Runs != 2 || stats.MergedRows == 0 || stats.Failures > 0 {
		s.t.Fatalf("%+v is left after %+v", left, stats)
	}
	s.check(s.rows)
}

// finishBackfill requires that another request leaves no pack without its synopsis.
func (s *summed) finishBackfill() {
	s.t.Helper()
	s.writing = func() {}
	s.Backfill(1 << 30)
	s.drain(true)
	s.expectDescribed()
	s.check(s.rows)
}

func TestBackfillEndsWithoutRoom(t *testing.T) {
	s := newOld(t)
	room := int64(1 << 40)
	s.env.Room = func() int64 { return room }
	s.writing = func() { room = 1 }
	s.Backfill(1 << 30)
	s.expectEarlyEnd()
	room = 1 << 40
	s.finishBackfill()
}

func TestBackfillEndsWithItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newOld(t)
		s.Backfill(1) // the rest after the first piece outlasts the lease
		s.expectEarlyEnd()
		s.reopen()
		s.finishBackfill()
	})
}
