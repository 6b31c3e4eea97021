package sim

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// followEach is how often a follower asks.
const followEach = 3 * time.Second

// follower reads all that is appended to streams. It goes from node to node with nothing but its
// last mark.
type follower struct {
	c        *Cluster
	off      bool // local levels promise nothing to others
	draw     *rand.Rand
	marks    []hlc.Timestamp // that it was told
	markedAt []time.Duration // when it was told each mark
	came     map[string]int  // by an event's value: with which of the marks
	fault    string
}

func newFollower(c *Cluster, o *Options) *follower {
	return &follower{c: c, off: o.Apart, draw: rand.New(rand.NewPCG(o.Seed, 0xf0110)), came: map[string]int{}}
}

func (f *follower) mark() hlc.Timestamp {
	if len(f.marks) == 0 {
		return 0
	}
	return f.marks[len(f.marks)-1]
}

// start follows until ctx ends; wait returns then.
func (f *follower) start(ctx context.Context) (wait func()) {
	var following sync.WaitGroup
	following.Go(func() {
		for ctx.Err() == nil && !f.off {
			f.step(ctx)
			select {
			case <-ctx.Done():
			case <-time.After(followEach):
			}
		}
	})
	return following.Wait
}

// finish follows until all is complete that was written so far.
func (f *follower) finish(patience time.Duration) {
	now := hlc.FromTime(time.Now())
	for began := time.Now(); f.mark() < now && !f.off; time.Sleep(time.Second) {
		if f.step(context.Background()); time.Since(began) > patience {
			f.fault = cmp.Or(f.fault, fmt.Sprintf("after healing it stands at %s, before %s", f.mark().Time(), now.Time()))
			return
		}
	}
}

// step reads a slice at any node. Where a range stands, all of it is read again.
func (f *follower) step(ctx context.Context) {
	present := f.c.present()
	h, ok := f.c.holder(present[f.draw.IntN(len(present))])
	if !ok {
		return
	}
	q := coordinator.ChangesRequest{Table: h.View().Builtin(schema.EventsTable), Ranges: token.AllRanges(), After: f.mark(), MaxRows: 1 + f.draw.IntN(200)}
	var came []string
	mark := hlc.Timestamp(0)
	for more := true; more; more = q.From != nil {
		page, err := h.Coordinator().Changes(ctx, &q)
		if err != nil || len(page.Standing) > 0 || page.Mark <= f.mark() {
			return
		}
		for i := range page.Rows {
			came = append(came, string(rows.Cell(&page.Rows[i].Row.Row, schema.EventsData)))
		}
		if mark == 0 || page.Mark < mark {
			mark = page.Mark
		}
		q.From, q.To = page.Next, page.Mark
	}
	for _, data := range came {
		value, _, _ := strings.Cut(strings.Trim(data, `"`), paddingMark)
		if _, before := f.came[value]; !before {
			f.came[value] = len(f.marks)
		}
	}
	f.marks = append(f.marks, mark)
	f.markedAt = append(f.markedAt, f.c.Elapsed())
}

// check holds what was acknowledged against the marks. Events may be missing that were deleted,
// or retired.
func (f *follower) check(ops []Op, j *Judgments) (found []Violation) {
	if f.fault != "" {
		found = append(found, Violation{Followed, "all streams", f.fault})
	}
	deletions := map[string][]Op{}
	remaining := map[string]bool{} // by an event's value: a final read has shown it
	for _, o := range ops {
		if o.Kind == Clear {
			deletions[o.Key] = append(deletions[o.Key], o)
		}
		if o.Final {
			for _, value := range o.Values {
				remaining[value] = true
			}
		}
	}
	for _, o := range ops {
		if f.off || o.Kind != Append || o.Result != OK || o.Level != "quorum" && o.Level != "all" {
			continue
		}
		at, _ := slices.BinarySearch(f.marks, hlc.Timestamp(o.Clock))
		excused := o.Clock == 0 || o.Retired > 0 || at == len(f.marks) || slices.ContainsFunc(deletions[o.Key], func(d Op) bool {
			return d.Call <= f.markedAt[at] && mayDelete(d, o, remaining[o.Value])
		})
		j.count(tailChecker, !excused)
		if came, ok := f.came[o.Value]; !excused && (!ok || came > at) {
			found = append(found, Violation{Followed, o.Key, fmt.Sprintf("complete until %s, but for %v", f.marks[at].Time(), o)})
		}
	}
	return found
}

// mayDelete reports whether the deletion of a stream may have removed an event.
func mayDelete(deletion, event Op, remains bool) bool {
	switch {
	case deletion.Return >= event.Call:
		return true
	case deletion.Timestamp == 0: // without a response, it may be stamped at any later time
		return deletion.Result == Unknown && !remains
	}
	// By a clock that is ahead, a deletion hides the events that come just after it.
	return event.Timestamp != 0 && event.Timestamp <= deletion.Timestamp
}
