package sim

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/remains"
)

// leakStory is a cluster in which some events have a password.
type leakStory struct {
	remainsStory
	password string
	kept     map[string]string // the data of the events of shop/cart that must remain, by id
}

const leakStream = "shop/cart"

func runLeakStory(t *testing.T, nodes int, m mechanisms, story func(leakStory)) {
	runRemainsStory(t, nodes, m, func(s remainsStory) { story(leakStory{s, s.newMarker(), map[string]string{}}) })
}

func (s leakStory) selection() api.EventSelection {
	return api.EventSelection{Query: fmt.Sprintf(`{stream=~"shop/.+"} |= %q`, s.password)}
}

// leak returns an event with the password in a field, whose values a synopsis keeps too.
func (s leakStory) leak(stream string, daysAgo int) api.Event {
	id := event.KeyID(time.Now().Add(-time.Duration(daysAgo)*hlc.Day), []byte(s.randomText(10)))
	return api.Event{Stream: stream, ID: id.String(), Data: fmt.Appendf(nil, `{"password":%q,"pad":%q}`, s.password, s.randomText(20))}
}

// redacted returns a version of an event that must remain.
func (s leakStory) redacted(e api.Event) api.Event {
	e.Data = fmt.Appendf(nil, `{"password":"none","pad":%q}`, s.randomText(20))
	s.kept[e.ID] = string(e.Data)
	return e
}

func (s leakStory) append(level string, events ...api.Event) {
	s.t.Helper()
	_, err := s.api.AppendBatch(s.t.Context(), events, level)
	s.check(err)
}

// appendStamped writes an event through the first node, with a Dunlin-Timestamp.
func (s leakStory) appendStamped(level string, timestamp int64, e api.Event) {
	s.t.Helper()
	got := s.client.do(s.t.Context(), request{
		method: http.MethodPost, path: "/v1/stream/events", query: url.Values{"stream": {e.Stream}, "w": {level}},
		contentType: "application/json", timestamp: timestamp, body: fmt.Appendf(nil, `{"id":%q,"data":%s}`, e.ID, e.Data),
	})
	if got.status != http.StatusCreated {
		s.t.Fatalf("the append has failed: %+v", got)
	}
}

// fill writes some leaks among as many other events.
func (s leakStory) fill(count, daysAgo int) (leaks []api.Event) {
	var others []api.Event
	for range count {
		leaks = append(leaks, s.leak(leakStream, daysAgo))
		others = append(others, s.redacted(s.leak(leakStream, daysAgo)))
	}
	s.append("all", slices.Concat(leaks, others)...)
	return leaks
}

func (s leakStory) requireOnDisk(where string, holds func(remains.Find) bool) {
	s.t.Helper()
	if finds := s.search(0, s.password); !slices.ContainsFunc(finds, holds) {
		s.t.Fatalf("the password is not in %s, so the test shows nothing: %v", where, finds)
	}
}

func (s leakStory) plan(matches int) api.EventErasure {
	s.t.Helper()
	plan, err := s.api.PlanEventErasure(s.t.Context(), s.selection(), matches)
	if err != nil || len(plan.Matches) != matches {
		s.t.Fatalf("the search has found %d events, want %d: %v", len(plan.Matches), matches, err)
	}
	return plan
}

func (s leakStory) erase(plan api.EventErasure) (ask func() ([]api.Waiting, error)) {
	s.t.Helper()
	at, err := s.api.EraseEvents(s.t.Context(), plan)
	s.check(err)
	return func() ([]api.Waiting, error) { return s.api.EventsErased(s.t.Context(), plan, at) }
}

// awaitReason fails if the erasure is certified before a node gives a reason.
func (s leakStory) awaitReason(ask func() ([]api.Waiting, error), reason string) {
	s.t.Helper()
	s.await(reason, func() bool {
		waiting, err := ask()
		if err == nil && len(waiting) == 0 {
			s.t.Fatalf("the erasure is certified, and should report %q", reason)
		}
		return strings.Contains(fmt.Sprint(waiting), reason)
	})
}

// awaitGone searches all files once the erasure is certified, and compares the remaining events.
func (s leakStory) awaitGone(ask func() ([]api.Waiting, error)) {
	s.t.Helper()
	s.awaitErasure(customer{stream: "the password", kind: s.password}, ask)
	s.expectKept()
}

func (s leakStory) expectKept() {
	s.t.Helper()
	found := map[string]string{}
	for e, err := range s.api.Events(s.t.Context(), leakStream, api.ReadOptions{Level: "all"}) {
		s.check(err)
		found[e.ID] = string(e.Data)
	}
	if !maps.Equal(found, s.kept) {
		s.t.Errorf("the %d events of the stream differ from the %d that should remain", len(found), len(s.kept))
	}
}

// expectTail reads all that a tail has from a time on.
func (s leakStory) expectTail(after time.Time) {
	s.t.Helper()
	last := s.redacted(s.leak(leakStream, 0))
	s.append("all", last)
	ended := false
	for e, err := range s.api.Tail(s.t.Context(), api.TailOptions{Stream: leakStream, After: after.Format(time.RFC3339)}) {
		s.check(err)
		if e.Mark == nil && s.kept[e.ID] != string(e.Data) {
			s.t.Fatalf("a tail delivers %s", e.Data)
		}
		ended = ended || e.ID == last.ID
		if ended && e.Mark != nil {
			return
		}
	}
}

// TestEraseMatches has the password in every form that a replica stores.
func TestEraseMatches(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			runLeakStory(t, nodes, everyday, func(s leakStory) {
				const truncated, sealed, logged = 5, 40, 3
				s.fill(truncated, 20)
				s.ask(0, wire.One, "TRUNCATE dunlin.events")
				clear(s.kept)
				began := time.Now()
				time.Sleep(10 * time.Second)
				leaks := s.fill(sealed, 100)
				s.append("all", s.leak("shop/deleted", 50))
				// The first is stamped long before its ingest time, and the second expires.
				s.appendStamped("all", 5, s.leak(leakStream, 0))
				s.ask(0, wire.All, fmt.Sprintf("INSERT INTO dunlin.events (stream, id, type, data) VALUES ('%s', now(), '', '%q') USING TTL 20", leakStream, s.password))
				time.Sleep(30 * time.Second)
				s.requireOnDisk("a pack", func(f remains.Find) bool { return f.Form == remains.S2Pack })

				s.append("all", s.redacted(leaks[0]), s.redacted(s.fill(logged, 0)[0]), leaks[1])
				s.check(s.api.DeleteStream(s.t.Context(), "shop/deleted", "all"))
				_, err := s.api.AppendIf(s.t.Context(), leakStream, []api.Event{{Data: leaks[0].Data}}, api.Condition{Match: "*"})
				s.check(err)
				s.requireOnDisk("a log", func(f remains.Find) bool { return strings.HasSuffix(f.Path, ".log") })

				const overwritten, stamped, expired, conditional = 2, 1, 1, 1
				ask := s.erase(s.plan(truncated + sealed + logged - overwritten + stamped + expired + conditional))
				s.expectKept()
				s.expectTail(began)
				s.awaitGone(ask)
				s.restartAll()
				s.expectKept()
				s.expectTail(began)
				s.undrop(0, "dunlin.events", api.UndropOptions{As: "dunlin.before"})
				s.counts("dunlin.before", truncated)
			})
		})
	}
}

// TestEraseMatchesAfterAnInterruption: the second run finds nothing, and must wipe what the first has
// deleted. The first search needs several pages. The wait is no longer than that for a whole stream.
func TestEraseMatchesAfterAnInterruption(t *testing.T) {
	runLeakStory(t, 1, everyday, func(s leakStory) {
		const leaks = 2500
		s.fill(leaks, 10)
		time.Sleep(time.Minute)
		if _, err := s.api.PlanEventErasure(s.t.Context(), s.selection(), leaks-1); !errors.Is(err, api.ErrTooManyMatches) {
			s.t.Fatalf("one match too many: %v", err)
		}
		s.erase(s.plan(leaks))
		s.restartAll()
		s.requireOnDisk("any file", func(remains.Find) bool { return true })
		began := time.Now()
		s.awaitGone(s.erase(s.plan(0)))
		byQuery := time.Since(began)

		c := s.write("user/ada", 100, 40, 0, "all")
		began = time.Now()
		s.awaitErasure(c, s.delete(c))
		if byName := time.Since(began); byQuery > byName+15*time.Second {
			s.t.Errorf("an erasure waits %s by a query, and %s by a name", byQuery, byName)
		}
	})
}

// TestEraseMatchesOfOneReplica: nothing repairs the replicas, so they differ while the search runs.
func TestEraseMatchesOfOneReplica(t *testing.T) {
	m, repairs := mechanisms{antiEntropy: true}, true
	m.change = func(c *node.Config) { c.AntiEntropy.Enabled = repairs }
	runLeakStory(t, 3, m, func(s leakStory) {
		stale := s.leak(leakStream, 0)
		s.appendStamped("all", 5, stale)
		repairs = false
		s.restart(0)
		s.c.Stop(1)
		s.c.Stop(2)
		time.Sleep(10 * time.Second)
		s.append("one", s.leak(leakStream, 0))
		s.appendStamped("one", 6, s.redacted(stale)) // a timestamp before the stale version's ingest time
		s.c.Start(1)
		time.Sleep(10 * time.Second)
		if _, err := s.api.PlanEventErasure(s.t.Context(), s.selection(), 10); !strings.Contains(fmt.Sprint(err), "some events: it does not respond") {
			s.t.Fatalf("a node is down: %v", err)
		}
		s.c.Start(2)
		time.Sleep(10 * time.Second)

		ask := s.erase(s.plan(2)) // the first node has one match, and the others have the other
		repairs = true
		s.restartAll()
		s.c.Stop(2)
		s.awaitReason(ask, "does not respond")
		s.c.Start(2)
		s.awaitGone(ask)
	})
}

// TestEraseMatchesInAHint: no replica has the event while the search runs.
func TestEraseMatchesInAHint(t *testing.T) {
	m, hints := everyday, true
	m.change = func(c *node.Config) {
		c.ReplicationFactor = 1
		c.Hints.Enabled = hints
	}
	runLeakStory(t, 3, m, func(s leakStory) {
		const streams = 12
		s.c.Stop(2)
		time.Sleep(10 * time.Second)
		for i := range streams {
			s.append("any", s.leak(fmt.Sprint("shop/", i), 0))
		}
		hints = false
		s.c.Stop(0)
		s.c.Stop(1)
		for machine := range 3 {
			s.c.Start(machine)
		}
		time.Sleep(30 * time.Second)

		plan, err := s.api.PlanEventErasure(s.t.Context(), s.selection(), streams)
		if err != nil || len(plan.Matches) == streams || !strings.Contains(fmt.Sprint(plan.Unsearched), "hints") {
			s.t.Fatalf("the search has found %d events, and has left out %v: %v", len(plan.Matches), plan.Unsearched, err)
		}
		ask := s.erase(plan)
		hints = true
		s.restartAll()
		s.awaitReason(s.listed(plan.Began), "State:"+api.ErasureIncomplete) // the cluster alone cannot tell
		s.awaitReason(ask, "has not deleted")
		s.awaitGone(s.erase(s.plan(streams - len(plan.Matches))))
	})
}

// TestEraseMatchesStaysInItsSelection: other tenants, times and streams keep the password, and so does a
// later write. A copy under another name holds up the proof.
func TestEraseMatchesStaysInItsSelection(t *testing.T) {
	runLeakStory(t, 1, everyday, func(s leakStory) {
		const own, foreign, other = `loki/a/shop/{namespace="shop"}`, `loki/b/shop/{namespace="shop"}`, `loki/a/web/{namespace="web"}`
		s.append("all", s.leak(own, 5))
		s.ask(0, wire.One, "TRUNCATE dunlin.events")
		s.undrop(0, "dunlin.events", api.UndropOptions{As: "dunlin.before"})
		selected := s.leak(own, 5)
		s.append("all", selected, s.leak(own, 7), s.leak(own, 3), s.leak(foreign, 5), s.leak(other, 5))

		plan, err := s.api.PlanEventErasure(s.t.Context(), api.EventSelection{
			Query: fmt.Sprintf(`{namespace="shop"} |= %q`, s.password), Tenant: "a", From: time.Now().Add(-6 * hlc.Day), To: time.Now().Add(-4 * hlc.Day),
		}, 10)
		if err != nil || len(plan.Matches) != 1 || plan.Matches[0].ID != selected.ID || !strings.Contains(fmt.Sprint(plan.Unsearched), "dunlin.before") {
			s.t.Fatalf("the plan is %+v: %v", plan, err)
		}
		byName, err := s.api.PlanEventErasure(s.t.Context(), api.EventSelection{Query: `{stream=~".+"}`, Tenant: "b"}, 10)
		if err != nil || len(byName.Matches) != 1 || byName.Matches[0].Stream != foreign {
			s.t.Fatalf("a selector on names finds %+v for the tenant b: %v", byName.Matches, err)
		}
		ask := s.erase(plan)
		s.append("all", s.leak(own, 5))
		s.awaitReason(ask, "has matches in dunlin.before")
		s.ask(0, wire.All, fmt.Sprintf("DELETE FROM dunlin.before WHERE stream = '%s'", own))
		s.awaitErasure(customer{stream: own, kind: string(selected.Data)}, ask)
		s.counts("dunlin.events", 5)
	})
}
