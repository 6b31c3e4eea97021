package sizelimit

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// disk is one member's measurement, in bytes.
type disk struct {
	Version schema.Version `json:"catalog"` // whose dropped windows the member had removed before
	Total   uint64         `json:"total"`
	Used    uint64         `json:"used"` // without the space that the member reuses or frees by itself
	Reserve uint64         `json:"reserve"`
	// Windows has the tables with limits, and the size of each of their windows.
	Windows map[uint32]map[uint32]uint64 `json:"windows,omitempty"`

	// Working is the space that the member needs beyond Used and its reserve, such as for its logs.
	Working uint64 `json:"working,omitempty"`
	// Growth is how much the tables with limits have lately grown, in about the time that a drop takes to act.
	Growth uint64 `json:"growth,omitempty"`
	// Step is how much the member's last drop allows the next one to take.
	Step uint64 `json:"step,omitempty"`
	// Withheld says that the space of the last drop is missing. Used is then 0, so that the member is no
	// witness for a proposer of any release. Stopped and Proven are from its effect.
	Withheld bool `json:"withheld,omitempty"`
	Stopped  bool `json:"stopped,omitempty"`
	Proven   bool `json:"proven,omitempty"`
}

func (d *disk) allowed(percent int) uint64 { return d.Total / 100 * uint64(percent) }

func (d *disk) over(percent int) bool { return d.Total > 0 && d.Used > d.allowed(percent) }

// situation is all that a decision depends on.
type situation struct {
	tables  []*schema.Table // the online ones with limits
	disks   []disk          // of the members that have responded
	members int             // of the cluster, also the silent ones
	passed  time.Time
	// lag is how far the clocks are past the time that has passed. lasted has, by table, the part of the
	// lag that has lasted for the table's minimum period.
	lag    time.Duration
	lasted map[uint32]time.Duration
}

// window is a time window of a table.
type window struct {
	table  *schema.Table
	number uint32
	// unconfirmed is the time by which the window is older than the minimum period; zero: by the confirmed time.
	unconfirmed time.Time
}

func (w window) end() time.Time {
	shape := record.Shape{Window: w.table.Window.Duration()}
	return shape.WindowEnd(w.number)
}

// plan is a decision: the windows to drop, and the disks as they will be afterwards.
type plan struct {
	drops     []window // in the order in which they are to go
	loads     []*load  // in the order of the situation's disks
	witnesses int      // how many members must need a drop
	stopped   bool     // drops have freed no space on that many members
	lag       time.Duration
}

// load is a disk without the windows that a plan has dropped so far.
type load struct {
	disk
	stored    map[uint32]uint64 // bytes by table
	droppable map[uint32]uint64 // those of them that are older than the minimum period
	delayed   map[uint32]uint64 // those that are that old by the clocks, but not by the confirmed time
}

// decide chooses the windows to drop. It is a pure function.
//
// The limits are applied from the lowest to the highest. Each takes windows from all tables whose
// limits are no higher, the oldest window first. For example, debug has a limit of 70% and audit has
// 80%. Then audit loses nothing as long as the windows of debug can keep the disks at 70%.
//
// Windows that only a lag protects go last, and only to keep writes going.
func decide(s situation) *plan {
	p := &plan{witnesses: min(2, s.members), lag: s.lag}
	for _, d := range s.disks {
		p.loads = append(p.loads, s.loadOf(d))
	}
	p.stopped = p.witnessed(func(l *load) bool { return l.Withheld })
	limits := map[int]bool{}
	for _, t := range s.tables {
		if t.SizeLimit.InForce() {
			limits[t.SizeLimit.Percent] = true
		}
	}
	percents, left := slices.Sorted(maps.Keys(limits)), s.candidates()
	for _, percent := range percents {
		left = p.relieve(percent, p.liable(s.tables, percent), left)
	}
	if !slices.ContainsFunc(left, func(w window) bool { return !w.unconfirmed.IsZero() }) {
		return p
	}
	for _, percent := range percents {
		left = p.makeRoom(percent, p.liable(s.tables, percent), left)
	}
	return p
}

func (s *situation) loadOf(d disk) *load {
	l := &load{disk: d, stored: map[uint32]uint64{}, droppable: map[uint32]uint64{}, delayed: map[uint32]uint64{}}
	for _, t := range s.tables {
		retained, protected := t.RetiredAt(s.passed), t.ProtectedFrom(s.passed)
		for number, bytes := range d.Windows[t.ID] {
			if number < retained { // the retention period drops it anyway
				l.Used -= min(l.Used, bytes)
				continue
			}
			l.stored[t.ID] += bytes
			switch {
			case number < protected:
				l.droppable[t.ID] += bytes
			case number < t.ProtectedFrom(s.passed.Add(s.lag)):
				l.delayed[t.ID] += bytes
			}
		}
	}
	return l
}

// candidates lists the stored windows between the retention period and the minimum period, the oldest first.
// It includes those that have outlived the minimum period in uptime, although the time is not confirmed.
func (s *situation) candidates() []window {
	found := map[window]bool{}
	for _, t := range s.tables {
		retained, protected := t.RetiredAt(s.passed), t.ProtectedFrom(s.passed)
		lasted := s.passed.Add(min(s.lasted[t.ID], s.lag))
		for _, d := range s.disks {
			for number := range d.Windows[t.ID] {
				switch {
				case number < retained:
				case number < protected:
					found[window{table: t, number: number}] = true
				case number < t.ProtectedFrom(lasted):
					found[window{table: t, number: number, unconfirmed: lasted}] = true
				}
			}
		}
	}
	return slices.SortedFunc(maps.Keys(found), func(a, b window) int {
		return cmp.Or(a.end().Compare(b.end()), cmp.Compare(a.table.ID, b.table.ID))
	})
}

// liable lists the tables from which a limit may take windows. A table that only one of the full
// members stores can lose none, and so must not count toward that member's cure.
func (p *plan) liable(tables []*schema.Table, percent int) (ids []uint32) {
	for _, t := range tables {
		pressed := func(l *load) bool { return l.over(percent) && l.stored[t.ID] > 0 }
		if t.SizeLimit.InForce() && t.SizeLimit.Percent <= percent && p.witnessed(pressed) {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

// relieve applies one limit to some tables, and returns the candidates that stay.
//
// It stops when one member is left over the limit. Going on would let that member's word alone
// decide how much is deleted.
func (p *plan) relieve(percent int, tables []uint32, candidates []window) (left []window) {
	for _, w := range candidates {
		gains := func(l *load) bool { return p.trusts(l) && l.droppable[w.table.ID] > 0 && l.needsDrop(percent, tables) }
		if w.unconfirmed.IsZero() && slices.Contains(tables, w.table.ID) && p.witnessed(gains) {
			p.drop(w)
		} else {
			left = append(left, w)
		}
	}
	return left
}

// makeRoom is relieve for disks that are about to refuse writes, and takes unconfirmed windows too. It takes
// no more than it must: if the clocks have leapt, the cutoff may move into the future. The disks stay
// this full for up to a day, so they get the margin that every limit should leave: a second reserve, and room
// for the writes that arrive until a drop has freed its space.
func (p *plan) makeRoom(percent int, tables []uint32, candidates []window) (left []window) {
	ahead := map[*load]map[uint32]uint64{} // the bytes of the candidates from the present one on
	for _, l := range p.loads {
		ahead[l] = map[uint32]uint64{}
		for _, w := range candidates {
			ahead[l][w.table.ID] += l.Windows[w.table.ID][w.number]
		}
	}
	for _, w := range candidates {
		gains := func(l *load) bool {
			return p.trusts(l) && ahead[l][w.table.ID] > 0 && l.over(percent) && l.needsRoom(sumOf(ahead[l], tables), l.Reserve+l.Growth)
		}
		if slices.Contains(tables, w.table.ID) && p.witnessed(gains) {
			p.drop(w)
		} else {
			left = append(left, w)
		}
		for _, l := range p.loads {
			ahead[l][w.table.ID] -= l.Windows[w.table.ID][w.number]
		}
	}
	return left
}

func sumOf(bytes map[uint32]uint64, tables []uint32) (sum uint64) {
	for _, id := range tables {
		sum += bytes[id]
	}
	return sum
}

// trusts reports whether a drop can be expected to free space on a disk. Once drops have failed on
// enough members, the others get no trial of their own: their volumes are probably set up alike.
func (p *plan) trusts(l *load) bool { return !p.stopped || l.Proven }

// witnessed reports whether something holds for enough members.
func (p *plan) witnessed(holds func(*load) bool) bool {
	count := 0
	for _, l := range p.loads {
		if holds(l) {
			count++
		}
	}
	return count >= p.witnesses
}

// needsDrop reports whether the disk is over a limit, and some tables are to pay for that.
//
// They are if dropping their old windows brings the disk under the limit. They also are while they
// exceed the limit by themselves: a table whose minimum period takes 82% must not grow to 100%.
// Otherwise something else has taken the space, and they pay only to keep writes going.
func (l *load) needsDrop(percent int, tables []uint32) bool {
	stored, droppable := sumOf(l.stored, tables), sumOf(l.droppable, tables)
	curable := l.Used <= l.allowed(percent)+droppable
	return l.over(percent) && (curable || stored > l.allowed(percent) || l.needsRoom(droppable, l.Reserve/2))
}

// needsRoom reports whether the disk is in or near its reserve, and some bytes would keep it out. The
// margin is left for the writes until the next step.
func (l *load) needsRoom(droppable, margin uint64) bool {
	needed := l.Used + l.Working + l.Reserve
	return needed+margin > l.Total && needed < l.Total+droppable
}

func (p *plan) drop(w window) {
	p.drops = append(p.drops, w)
	for _, l := range p.loads {
		bytes := l.Windows[w.table.ID][w.number]
		l.Used -= min(l.Used, bytes)
		l.stored[w.table.ID] -= bytes
		if w.unconfirmed.IsZero() {
			l.droppable[w.table.ID] -= bytes
		} else {
			l.delayed[w.table.ID] -= bytes
		}
	}
}

// nextStep is the drops that go before the disks are measured again. It ends with the window that
// reaches the step which enough members allow, so the first step is the least that can be measured.
// It is at most half of the plan, because a window may free more than its estimate, such as its
// entries in secondary indexes.
func (p *plan) nextStep() []window {
	half := p.drops[:(len(p.drops)+1)/2]
	taken := map[*load]uint64{}
	reached := func(l *load) bool { return taken[l] >= max(measurableMin, l.Step) }
	for i, w := range half {
		for _, l := range p.loads {
			taken[l] += l.Windows[w.table.ID][w.number]
		}
		if p.witnessed(reached) {
			return half[:i+1]
		}
	}
	return half
}

// cutoffs returns the first window of each table that stays after some drops.
func cutoffs(drops []window) map[uint32]uint32 {
	floors := map[uint32]uint32{}
	for _, w := range drops {
		floors[w.table.ID] = max(floors[w.table.ID], w.number+1)
	}
	return floors
}
