package archive

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

// expectWarnings searches each day of each stream. A search that lacks an event must warn, and one of
// a stream that has lost none must not.
func (c *cluster) expectWarnings(written []round.Event, shortened string) {
	c.t.Helper()
	warned := 0
	for _, e := range written {
		at := e.ID.Time().Sub(firstDay) / day
		found, plan, err := c.search(fmt.Sprintf(`{stream=%q}`, e.Stream), LogsRequest{Span: days(at, at+1)})
		must(c.t, err)
		missing, warns := !slices.Contains(found, string(e.Data)), len(plan.Expiries) > 0
		if (missing && !warns) || (warns && string(e.Stream) != shortened) {
			c.t.Errorf("%s of %s: missing is %v, and the warnings are %+v", e.Data, e.Stream, missing, plan.Expiries)
		}
		if missing {
			warned++
		}
	}
	_, plan, err := c.search(`{stream=~"s.*"}`, LogsRequest{Span: days(0, 100)})
	if warned == 0 || err != nil || len(plan.Expiries) == 0 {
		c.t.Errorf("%d events are missing, and a search of all streams has the warnings %+v (%v)", warned, plan.Expiries, err)
	}
}

// liveWith backs up and prunes for some days, with a change before each backup. It returns all events.
func (c *cluster) liveWith(rounds int, change func(round int)) []round.Event {
	all := map[string]round.Event{}
	for round := range rounds {
		c.write()
		maps.Copy(all, c.rows)
		c.retireBefore(c.now.Add(-4 * day))
		change(round)
		c.backUp(create.Options{})
		c.prune(new(year))
	}
	return slices.Collect(maps.Values(all))
}

// TestARuleStaysVisibleAfterItIsDropped: the backups that supply the times no longer have the rule.
func TestARuleStaysVisibleAfterItIsDropped(t *testing.T) {
	c := newCluster(t)
	written := c.liveWith(10, func(today int) {
		c.table.StreamRules = nil
		if today != 3 {
			return
		}
		cutoff := c.now.Add(-day).Truncate(day)
		c.table.StreamRules = schema.StreamRules{{Prefix: "s", Days: 1, Cutoff: cutoff.Unix()}, {Prefix: "s0"}, {Prefix: "s2"}}
		maps.DeleteFunc(c.rows, func(_ string, e round.Event) bool { return string(e.Stream) == "s1" && e.ID.Time().Before(cutoff) })
	})
	c.expectWarnings(written, "s1")
}

func TestATTLStaysVisibleAfterItHasRunOut(t *testing.T) {
	c := newCluster(t)
	written := c.liveWith(10, func(today int) {
		for key, e := range c.rows {
			if string(e.Stream) == "s2" && e.ID.Time().Before(firstDay.Add(3*day)) {
				c.expires[e.ID] = e.ID.Time().Add(36 * time.Hour)
			}
			if end, hasTTL := c.expires[e.ID]; hasTTL && end.Before(c.now) {
				delete(c.rows, key)
			}
		}
	})
	c.expectWarnings(written, "s2")
}

// TestATTLInAResumedBackupIsSeen: only the interrupted backup has received those chunks.
func TestATTLInAResumedBackupIsSeen(t *testing.T) {
	c := newCluster(t)
	written := c.liveWith(8, func(today int) {
		for key, e := range c.rows {
			if string(e.Stream) == "s2" && today == 0 {
				c.expires[e.ID] = c.now.Add(time.Hour)
			} else if !c.expires[e.ID].IsZero() {
				delete(c.rows, key)
			}
		}
		if today == 0 {
			delete(c.store.files, c.backUp(create.Options{})+"/manifest.json")
			c.lastReport = time.Time{}
		}
	})
	c.expectWarnings(written, "s2")
}
