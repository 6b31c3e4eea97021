package sim

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/archive"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/test/remains"
)

// pushLine pushes a line to the namespace shop, with a label note and the name of one metadata.
func (s leakStory) pushLine(at time.Time, note, line, metadata string) {
	s.t.Helper()
	const form = `{"streams":[{"stream":{"namespace":"shop","note":%q},"values":[["%d",%q,{%q:"1"}]]}]}`
	got := s.client.do(s.t.Context(), request{
		method: http.MethodPost, path: "/loki/api/v1/push", contentType: "application/json", body: fmt.Appendf(nil, form, note, at.UnixNano(), line, metadata),
	})
	if got.status != http.StatusNoContent {
		s.t.Fatalf("the push has failed: %+v", got)
	}
}

// compareWithQuery returns how many events both a query and an erasure select.
func (s leakStory) compareWithQuery(selection api.EventSelection) int {
	s.t.Helper()
	var queried, planned []string
	for m, err := range s.api.Query(s.t.Context(), selection.Query, api.QueryOptions{From: selection.From, To: selection.To}) {
		s.check(err)
		queried = append(queried, m.ID)
	}
	plan, err := s.api.PlanEventErasure(s.t.Context(), selection, 100)
	s.check(err)
	for _, m := range plan.Matches {
		planned = append(planned, m.ID)
	}
	slices.Sort(queried)
	slices.Sort(planned)
	if !slices.Equal(queried, planned) {
		s.t.Errorf("%.60s from %s to %s: a query finds %v, and an erasure %v", selection.Query, selection.From, selection.To, queried, planned)
	}
	return len(planned)
}

// TestEraseMatchesLikeAQuery has bounds inside the 100 ns of an id, and labels that are too long for a name.
func TestEraseMatchesLikeAQuery(t *testing.T) {
	runLeakStory(t, 1, everyday, func(s leakStory) {
		second := time.Now().Add(-time.Hour).Truncate(time.Second)
		offsets := []time.Duration{-1, 0, 1, 50, 99, 100, 150}
		long := strings.Repeat("x", 2000)
		for _, offset := range offsets {
			at := second.Add(offset)
			s.pushLine(at, long+s.password, "token=a=b", "trace")
			s.pushLine(at, long, "token=a=c", "trace")
			s.append("all", api.Event{Stream: leakStream, ID: event.KeyID(at, []byte(offset.String())).String(), Data: []byte(`"token"`)})
		}
		byMovedLabel := fmt.Sprintf(`{namespace="shop", note=~"x+%s"}`, s.password)
		for range 2 {
			for query, streams := range map[string]int{
				byMovedLabel: 1,
				`{namespace="shop"} | logfmt | token="a=b"`:         1,
				`{stream=~".+"} |= "token"`:                         3,
				fmt.Sprintf(`{stream=~".+"} |= %q`, s.password):     1,
				fmt.Sprintf(`{namespace="shop"} |= %q`, s.password): 0,
			} {
				if found := s.compareWithQuery(api.EventSelection{Query: query}); found != streams*len(offsets) {
					s.t.Errorf("%s finds %d events", query, found)
				}
				for _, offset := range offsets {
					s.compareWithQuery(api.EventSelection{Query: query, From: second.Add(offset)})
					s.compareWithQuery(api.EventSelection{Query: query, To: second.Add(offset)})
				}
			}
			time.Sleep(time.Minute) // the rows are sealed
		}
		s.requireOnDisk("any file", func(remains.Find) bool { return true })
		plan, err := s.api.PlanEventErasure(s.t.Context(), api.EventSelection{Query: byMovedLabel}, len(offsets))
		s.check(err)
		s.awaitErasure(customer{stream: "the label", kind: s.password}, s.erase(plan))
		if left := s.compareWithQuery(api.EventSelection{Query: `{namespace="shop"}`}); left != len(offsets) {
			s.t.Errorf("%d lines are left", left)
		}
	})
}

// backUpAndCount makes a backup, and counts the matches that the location then shows.
func (s leakStory) backUpAndCount(b *backups, text string, from time.Time) (count int) {
	s.t.Helper()
	ctx := s.t.Context()
	_, err := b.create(ctx)
	s.check(err)
	query, err := logql.Parse(text)
	s.check(err)
	a, err := archive.Open(ctx, b.repo)
	s.check(err)
	q := archive.LogsRequest{Program: query.Programs()[0], Span: coverage.Span{From: from.UnixNano(), To: time.Now().UnixNano()}}
	s.check(a.Logs(ctx, q, archive.Options{Now: time.Now()}, func(round.Event) error {
		count++
		return nil
	}))
	return count
}

// TestEraseMatchesWithOldTombstones: the tombstones' timestamps precede the GC horizon, the last backup
// and the replicas' baselines. One replica misses the tombstones, and gets no hints.
func TestEraseMatchesWithOldTombstones(t *testing.T) {
	m := mechanisms{antiEntropy: true}.with(func(c *node.Config) { c.EventsWindow = time.Hour })
	runLeakStory(t, 3, m, func(s leakStory) {
		const pairs, shop = 100, `{namespace="shop"}`
		first := time.Now().Add(-5 * time.Hour)
		for i := range pairs {
			at := first.Add(time.Duration(i) * 2 * time.Minute)
			s.pushLine(at, "a", "login "+s.password, "key_"+s.password) // a synopsis has the names of metadata
			s.pushLine(at, "a", "logout", "trace")
		}
		c := s.write("user/ada", 100, 1, 0, "all")
		s.awaitErasure(c, s.delete(c)) // so the horizon has passed the lines
		s.requireOnDisk("any file", func(remains.Find) bool { return true })

		admin := &administrator{c: s.c, client: s.client, login: s.admin}
		b := &backups{t: s.t, source: admin, repo: backup.Open(objstore.Dir(s.t.TempDir()))}
		expectLines := func(when string, want int) {
			for range 6 { // any replica may lead
				series, err := s.api.QueryMetric(s.t.Context(), "sum(count_over_time("+shop+"[1d]))", api.QueryOptions{})
				if err != nil || len(series) != 1 || series[0].Points[0].Value != float64(want) {
					s.t.Fatalf("%s, a query counts %v, want %d: %v", when, series, want, err)
				}
			}
			if got := s.backUpAndCount(b, shop, first); got != want {
				s.t.Fatalf("%s, the archive has %d lines, want %d", when, got, want)
			}
		}
		expectLines("at first", 2*pairs)

		plan, err := s.api.PlanEventErasure(s.t.Context(), api.EventSelection{Query: fmt.Sprintf("%s |= %q", shop, s.password)}, pairs)
		s.check(err)
		s.c.Stop(2)
		ask := s.erase(plan)
		expectLines("after the deletes", pairs)
		time.Sleep(30 * time.Minute) // a tombstone GC that went by timestamps would run now
		s.c.Start(2)
		for range 3 {
			time.Sleep(time.Second)
			expectLines("beside a stale replica", pairs)
		}
		s.awaitErasure(customer{stream: "the password", kind: s.password}, ask)
		expectLines("at last", pairs)
	})
}
