package life

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// awaitGroupMetric waits until every node exports a line.
func (s *groupStory) awaitGroupMetric(patience time.Duration, line string) {
	s.await(patience, 5*time.Second, func() string {
		for _, m := range s.members() {
			if got := s.send(adminRequest(m, http.MethodGet, "/metrics", nil)); !strings.Contains(string(got.body), line) {
				return fmt.Sprintf("machine %d does not export %s", m.index, line)
			}
		}
		return ""
	})
}

func (s *groupStory) expectWaiting(events int64) {
	g, err := s.c.Group(s.ctx, "g")
	s.check(err)
	if w := g.Waiting; w == nil || w.Events != events || w.Accuracy != client.WaitingCounted {
		s.violate(BrokenPromise, "%s events wait, want %d", mustJSON(w), events)
	}
}

func TestGroupCountsWaitingEvents(t *testing.T) {
	tellGroupStory(t, 4, func(s *groupStory) {
		s.append(600)
		s.expectWaiting(600)
		s.awaitGroupMetric(6*time.Minute, `dunlin_group_waiting_events{accuracy="counted",consumer_group="g"} 600`)

		worker := s.startWorker("worker", 0)
		s.awaitGroupMetric(time.Minute, `dunlin_group_waiting_events{accuracy="estimated",consumer_group="g"} 0`)
		s.expectWaiting(0)

		// No count from before a seek is shown after it.
		s.check(worker.stop())
		s.expectWaiting(0)
		_, err := s.c.SeekGroup(s.ctx, "g", client.GroupSeek{To: "start"})
		s.check(err)
		s.expectWaiting(600)
	})
}

// appendAged appends an event with a time long ago.
func (s *groupStory) appendAged(stream string, age time.Duration) {
	event := client.Event{Stream: stream, Time: s.now().Add(-age).Format(time.RFC3339), Data: []byte(strconv.Itoa(s.appended))}
	s.appended++
	_, err := s.c.AppendBatch(s.ctx, []client.Event{event}, "all")
	s.check(err)
}

func (s *groupStory) createAtStart(name, prefix string) {
	_, _, err := s.c.CreateGroup(s.ctx, name, client.GroupConfig{Prefix: prefix, From: "start"})
	s.check(err)
}

func (s *groupStory) expectAtRisk(got client.GroupsAtRisk, name string) {
	if got.GroupsUnread || !slices.Equal(got.Groups, []client.GroupAtRisk{{Name: name, Confirmed: true}}) {
		s.violate(BrokenPromise, "the preview has %s, want only %s", mustJSON(got), name)
	}
}

// awaitOvertaken waits until just these groups have the notice.
func (s *groupStory) awaitOvertaken(patience time.Duration, want ...string) {
	s.await(patience, 5*time.Second, func() string {
		groups, err := s.c.Groups(s.ctx)
		var got []string
		for _, g := range groups {
			if g.Overtaken != nil {
				got = append(got, g.Name)
			}
		}
		return pendingUnless(slices.Equal(got, want), fmt.Sprintf("retention has overtaken %q, want %q: %v", got, want, err))
	})
}

func (s *groupStory) changeRule(change client.RetentionChange) client.GroupsAtRisk {
	var done client.RetentionChanged
	if !s.fetch(adminRequest(nil, http.MethodPost, rulesPath, change), &done) || done.Deletes == nil {
		return client.GroupsAtRisk{}
	}
	return done.Deletes.GroupsAtRisk
}

// Three groups lose nothing: g has handled all events, idle has none, and late is created after the rule.
func TestRetentionOvertakesAGroup(t *testing.T) {
	if testing.Short() {
		t.Skip("the cluster must run for minutes")
	}
	tellGroupStory(t, 2, func(s *groupStory) {
		for _, name := range []string{"rule", "exception", "table", "midnight", "idle"} {
			s.createAtStart(name, "g/"+name+"/")
		}
		s.appendAged("g/rule/1", 10*day)
		s.appendAged("g/exception/1", 10*day)
		s.appendAged("g/table/1", 100*day)
		s.appendAged("g/midnight/1", 3*day) // a life begins shortly before midnight
		worker := s.startWorker("worker", 0)
		s.awaitHandled(time.Minute, s.appended, 1)
		time.Sleep(2 * time.Second)
		s.check(worker.stop())

		s.changeRule(client.RetentionChange{Streams: "g/exception/*", Retention: "none"})
		s.changeRule(client.RetentionChange{Streams: "g/table/*", Retention: "none"})
		s.expectAtRisk(s.changeRule(client.RetentionChange{Streams: "g/*", Retention: "3d", DryRun: true}), "rule")
		s.awaitOvertaken(0)
		s.changeRule(client.RetentionChange{Streams: "g/*", Retention: "3d"})
		s.awaitOvertaken(10*time.Minute, "rule")
		s.createAtStart("late", "g/rule/")

		s.expectAtRisk(s.changeRule(client.RetentionChange{Streams: "g/exception/*", Drop: true}), "exception")
		s.awaitOvertaken(0, "exception", "rule")

		var set client.TablePlan
		if !s.fetch(adminRequest(nil, http.MethodPut, "/v1/tables/dunlin.events", map[string]string{"retention": "30d"}), &set) {
			return
		}
		s.expectAtRisk(set.Deletes.GroupsAtRisk, "table")
		s.awaitOvertaken(2*time.Minute, "exception", "rule", "table")
		s.awaitOvertaken(10*time.Minute, "exception", "midnight", "rule", "table")

		_, err := s.c.SeekGroup(s.ctx, "rule", client.GroupSeek{To: "now"})
		s.check(err)
		s.awaitOvertaken(0, "exception", "midnight", "table")
		s.awaitGroupMetric(time.Minute, `dunlin_group_overtaken_seconds{consumer_group="rule"} 0`)
		s.awaitGroupMetric(time.Minute, `dunlin_group_overtaken_seconds{consumer_group="table"} `+strconv.FormatInt(s.now().Unix(), 10)[:1]+".")
	})
}
