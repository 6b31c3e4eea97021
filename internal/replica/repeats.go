package replica

import (
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/storage"
)

// A replica that is slow gets many writes twice: it applies a write after the coordinator has given up
// waiting, and then gets the hint. Applying the write again would change no row. But the sums would
// count it twice, and a second sealed run would have it, and anti-entropy takes both for a difference
// between the replicas. It would then read all recent rows, just when the node is short of CPU.
//
// So a write that comes late is first looked up, and left out if the store has the very same bytes.
// Other writes do not read, and neither do the hints of a node's downtime: see lateness. Leaving a row
// out of the sums verifies nothing false: see ADR 61.

// repeatAge is from when a write may be a repeat. Too high a value would cost repairs, and too low a
// value a read for each batch. No row depends on it, so a wrong clock does no harm.
const repeatAge = hlc.Timestamp(500 * time.Millisecond / time.Microsecond)

// behindFor is how long a replica counts as behind after a late write: the longest pause of a hint replay.
const behindFor = hlc.Timestamp(30 * time.Second / time.Microsecond)

// lateness reports whether the group is old enough to be a hint, or a write that its hint has overtaken,
// and whether its rows are worth a lookup.
//
// A group from before this node's start is not. The sums began again with the start, so anti-entropy pulls
// the rows of the downtime at once, and overtakes their hints. Nearly every hinted row would be a repeat,
// and new writes would wait for seconds while the committer looks each row up.
func (a *apply) lateness() (late, lookUp bool) {
	clock := a.r.env.Clock
	if clock == nil || a.guard != nil || a.group.Pulled {
		return false, false
	}
	age := clock.Last() - a.group.Born
	if age < repeatAge {
		return false, false
	}
	uptime := hlc.Timestamp(time.Since(a.r.started).Microseconds())
	return true, age <= uptime
}

// noteBehind records that a write has come late, or was refused for overload.
func (s *Sums) noteBehind() {
	if s.clock != nil {
		s.lastLate.Store(int64(s.clock.Last()))
	}
}

// isBehind reports whether more hints are likely to come. Anti-entropy then waits for them.
func (s *Sums) isBehind() bool {
	if s.clock == nil {
		return false
	}
	since := s.clock.Last() - hlc.Timestamp(s.lastLate.Load())
	return since >= 0 && since < behindFor // a clock that was wrong may have gone back
}

// isRepeat reports whether the store has exactly this row, and will keep it.
func (r *Replica) isRepeat(b *storage.Batch, row plannedRow) bool {
	space, _ := record.KeySpace(row.key)
	if space == record.SpaceHeads || space == record.SpacePaxos {
		return false
	}
	at, _ := record.KeyToken(row.key)
	if r.Quarantine.Has(at.Range()) { // the row may be dropped with damage near it
		return false
	}
	return b.Holds(row.key, row.value)
}
