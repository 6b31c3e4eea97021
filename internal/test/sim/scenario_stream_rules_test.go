package sim

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// ruleStreams is how many streams each prefix has, so that every node is the first replica of some.
const ruleStreams = 24

// ruleStory is a cluster that has run for long enough to raise cutoffs.
type ruleStory struct{ *cqlStory }

func runRuleStory(t *testing.T, nodes int, story func(ruleStory)) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := ruleStory{newCQLStory(t, nodes, 3, everyday)}
		defer s.end()
		time.Sleep(5 * time.Minute)
		story(s)
	})
}

// fill gives streams the last possible event before the cutoff of three days, and the first one at it.
func (s ruleStory) fill(prefixes ...string) {
	cutoff := time.Date(1999, 12, 29, 0, 0, 0, 0, time.UTC)
	events := map[string]event.ID{"old": event.KeyID(cutoff.Add(-100*time.Nanosecond), nil), "kept": event.KeyID(cutoff, nil)}
	for _, prefix := range prefixes {
		for i := range ruleStreams {
			for kind, id := range events {
				s.ask(0, wire.Quorum, fmt.Sprintf("INSERT INTO dunlin.events (stream, id, type, data) VALUES ('%s%d', %s, '%s', '1')", prefix, i, id, kind))
			}
		}
	}
}

// keeps checks that the streams of a prefix have all events at the cutoff, and so many older ones.
func (s ruleStory) keeps(prefix string, old int) {
	s.t.Helper()
	var all string
	for i := range ruleStreams {
		all += s.ask(0, wire.Quorum, fmt.Sprintf("SELECT type FROM dunlin.events WHERE stream = '%s%d'", prefix, i))
	}
	if before, at := strings.Count(all, "old"), strings.Count(all, "kept"); before != old || at != ruleStreams {
		s.t.Errorf("%s* has %d events before the cutoff and %d at it, want %d and %d", prefix, before, at, old, ruleStreams)
	}
}

// limit sets a period of three days, and returns as soon as some machines know its cutoff.
func (s ruleStory) limit(prefix string, machines ...int) {
	s.t.Helper()
	s.setRule(prefix, "3d")
	began := time.Now()
	for _, i := range machines {
		for s.node(i).View().Builtin(schema.EventsTable).StreamRules.For(prefix).Cutoff == 0 {
			if time.Since(began) > 2*time.Minute {
				s.t.Fatal("the rule gets no cutoff")
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
}

// TestRulesFollowTheLongestPrefix also has an undrop bring back a table that had a stricter rule.
func TestRulesFollowTheLongestPrefix(t *testing.T) {
	runRuleStory(t, 3, func(s ruleStory) {
		s.fill("debug/", "debug/pay/", "debug/slow/", "debug")
		s.setRule("debug/pay/", "none")
		s.setRule("debug/slow/", "4d")
		s.limit("debug/", 0)
		time.Sleep(time.Minute)
		s.keeps("debug/", 0)
		s.keeps("debug/pay/", ruleStreams)

		s.dropRule("debug/slow/")
		s.run("TRUNCATE dunlin.events")
		s.setRule("debug/slow/", "none")
		s.dropRule("debug/pay/")
		if done := s.undrop(0, "dunlin.events", api.UndropOptions{}); len(done.Warnings) != 1 {
			s.t.Errorf("the undrop warns %q", done.Warnings)
		}
		time.Sleep(2 * time.Minute)
		s.keeps("debug/pay/", ruleStreams)
		s.limit("debug/", 0)
		time.Sleep(12 * time.Minute)
		s.keeps("debug/pay/", 0)
		s.keeps("debug/slow/", ruleStreams)
		s.keeps("debug", ruleStreams)
		var deletes, overdue float64
		for i := range 3 {
			deletes += s.metric(i, "dunlin_retention_stream_deletes_total")
			overdue += s.metric(i, "dunlin_retention_overdue_seconds")
		}
		if deletes != 2*ruleStreams || overdue != 0 {
			s.t.Errorf("%v deletes for %d streams, and %v s overdue", deletes, 2*ruleStreams, overdue)
		}
	})
}

func TestRulesAreSuspendedByAMerge(t *testing.T) {
	runRuleStory(t, 3, func(s ruleStory) {
		s.fill("debug/")
		s.run("TRUNCATE dunlin.events")
		s.limit("debug/", 0)
		done, err := s.mergeStep(0, "dunlin.events", api.MergeOptions{})
		if err != nil || done.Next != "" || !done.RulesSuspended {
			s.t.Fatalf("the merge returns %+v, %v", done, err)
		}
		time.Sleep(2 * time.Minute)
		s.keeps("debug/", ruleStreams)
		s.limit("debug/", 0)
		time.Sleep(time.Minute)
		s.keeps("debug/", 0)
	})
}

// TestRulesOfAnOldCatalogDeleteNothing: two of five nodes miss an exception. They confirm each other's
// clocks, and are a quorum of some ranges. When the partition ends, one of them leaves.
func TestRulesOfAnOldCatalogDeleteNothing(t *testing.T) {
	runRuleStory(t, 5, func(s ruleStory) {
		s.fill("debug/", "debug/pay/")
		s.limit("debug/", 3, 4)
		mend3, mend4 := s.sever(3, 0, 1, 2), s.sever(4, 0, 1, 2)
		s.setRule("debug/pay/", "none")
		time.Sleep(3 * time.Minute)
		if overdue := s.metric(3, "dunlin_retention_overdue_seconds"); overdue < 120 {
			s.t.Errorf("a node without a majority is %v s overdue", overdue)
		}
		mend3()
		mend4()
		s.awaitAlive()
		if err := decommission(s.t.Context(), s.node(0), s.node(4).Self()); err != nil {
			s.t.Fatal(err)
		}
		s.settled(0, 10*time.Minute)
		time.Sleep(3 * time.Minute)
		s.keeps("debug/pay/", ruleStreams)
		s.keeps("debug/", 0)
	})
}

// TestRulesSpareABackfill: the other replicas stand in for a node that is down. Their hints reach it
// after the period was lengthened and the events were loaded again.
func TestRulesSpareABackfill(t *testing.T) {
	runRuleStory(t, 3, func(s ruleStory) {
		s.fill("debug/")
		s.limit("debug/", 2)
		s.c.Stop(2)
		time.Sleep(11 * time.Minute)
		s.keeps("debug/", 0)
		s.setRule("debug/", "30d")
		s.fill("debug/")
		s.c.Start(2)
		time.Sleep(7 * time.Minute)
		s.keeps("debug/", ruleStreams)
		s.expectEqual("the hints")
	})
}

func TestRulesOutlastAWrongClock(t *testing.T) {
	runRuleStory(t, 3, func(s ruleStory) {
		s.fill("debug/")
		s.limit("debug/", 1)
		s.powerCut(1, 1, 0, 2)
		time.Sleep(7 * time.Minute)
		s.keeps("debug/", 0)
		s.dropRule("debug/")
		s.fill("debug/") // a tombstone from the future would hide these
		s.keeps("debug/", ruleStreams)
	})
}
