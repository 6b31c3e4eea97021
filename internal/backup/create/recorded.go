package create

import (
	"context"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/ring/token"
)

// maxAhead limits the layers and groups that wait in a lookahead, to about 50 MB. Beyond it, a
// range's sums lack other segments, and the range is read while those have rows. A task's own
// segment must never be missing: the sums would match once its rows were deleted.
const maxAhead = 1 << 19

// lookahead gives each task of a planner the sums that let a node skip windows (ADR 53). Replicas
// have sums of whole token ranges, so it plans ahead to the end of the last range that a task touches.
//
// The spans of a planner are disjoint, from whichever backups they come. So no row is counted twice.
type lookahead struct {
	planner
	skips bool // if not, it only passes the planner's tasks on

	waiting []*task
	size    int                                // of waiting, as maxAhead counts
	totals  map[token.RangeID]segment.Recorded // of all tasks that were planned
	// changed has the windows in which a range differs from its total. The total must stay: a sum
	// over several ranges that lacked it would match replicas that have deleted the range's rows.
	changed map[token.RangeID][]uint32
}

// exhausted reports whether next has returned the last task.
func (l *lookahead) exhausted() bool { return l.done && len(l.waiting) == 0 }

// next returns the next span. It must not be called once the lookahead is exhausted.
func (l *lookahead) next(ctx context.Context) (*task, error) {
	if !l.skips {
		return l.planner.next(ctx)
	}
	for !l.done && !l.farEnough() {
		t, err := l.planner.next(ctx)
		if err != nil {
			return nil, err
		}
		l.add(t)
	}
	t := l.waiting[0]
	l.waiting[0] = nil
	l.waiting = l.waiting[1:]
	l.size -= sizeOf(t)
	t.recorded = l.recordedFor(t)
	return t, nil
}

// farEnough reports whether all segments that share a range with the first waiting one are planned.
func (l *lookahead) farEnough() bool {
	if len(l.waiting) == 0 {
		return false
	}
	_, needed := l.waiting[0].span.Ranges()
	_, reached := l.waiting[len(l.waiting)-1].span.Ranges()
	return reached > needed || l.size >= maxAhead
}

func sizeOf(t *task) int {
	size := 1
	for _, layer := range slices.Concat(t.layers, t.merged) {
		size += 2 + len(layer.Groups())
	}
	return size
}

func (l *lookahead) add(t *task) {
	l.waiting = append(l.waiting, t)
	l.size += sizeOf(t)
	for _, layer := range slices.Concat(t.layers, t.merged) {
		for _, g := range layer.Groups() {
			if l.totals[g.Range] == nil {
				l.totals[g.Range] = segment.Recorded{}
			}
			l.totals[g.Range][g.Window] = l.totals[g.Range][g.Window].Plus(g.Sum)
		}
	}
}

// recordedFor adds up the totals of a task's ranges, in the windows of its layers. It forgets the
// ranges before them.
func (l *lookahead) recordedFor(t *task) segment.Recorded {
	windows := map[uint32]bool{}
	for _, layer := range t.layers {
		for _, g := range layer.Groups() {
			windows[g.Window] = true
		}
	}
	// The node does not learn of the layers that are merged, and must read their rows.
	for _, layer := range t.merged {
		for _, g := range layer.Groups() {
			delete(windows, g.Window)
		}
	}
	first, last := t.span.Ranges()
	for _, window := range l.changed[first] {
		delete(windows, window)
	}
	recorded := segment.Recorded{}
	for id, total := range l.totals {
		if id < first {
			delete(l.totals, id)
			delete(l.changed, id)
		}
		if id < first || id > last {
			continue
		}
		for window := range windows {
			if sum, ok := total[window]; ok {
				recorded[window] = recorded[window].Plus(sum)
			}
		}
	}
	return recorded
}

// noteChanged keeps the later segments of a range from asking about windows that have changed. A
// range may have thousands of segments, and a replica reads a window's unsealed rows for each question.
func (l *lookahead) noteChanged(span segment.Span, windows []uint32) {
	first, last := span.Ranges()
	if first != last {
		return // the change may be in another range
	}
	if l.changed == nil {
		l.changed = map[token.RangeID][]uint32{}
	}
	l.changed[first] = append(l.changed[first], windows...)
}
