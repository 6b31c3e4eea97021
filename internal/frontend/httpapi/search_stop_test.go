package httpapi

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	engine "github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/running"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// Seven of the user's queries run, and two wait for a permit. Another user's query goes on.
func TestQueriesEndSoonAfterTheirRight(t *testing.T) {
	for _, c := range []struct {
		change access.Change
		status int
	}{
		{access.Change{Kind: access.RevokeGrants, Name: "team", Grants: kit.Grants(t, "read b*")}, http.StatusForbidden},
		{access.Change{Kind: access.DropUser, Name: "team"}, http.StatusUnauthorized},
	} {
		inVirtualTime(t, taking(20*time.Second), func(t *testing.T, f *front) {
			team := f.startQueries(t.Context(), 9, f.users.Add("team", "read a", "read b*"))
			other := f.startQueries(t.Context(), 1, f.users.Add("other", "read b*"))
			time.Sleep(3500 * time.Millisecond)
			f.users.Change(c.change)
			changed := time.Now()
			if got := team(); got[c.status] != 9 || time.Since(changed) > time.Second {
				t.Errorf("%s: statuses %v after %s", c.change.Kind, got, time.Since(changed))
			}
			if got := other(); got[http.StatusOK] != 1 {
				t.Errorf("%s: the other user has the statuses %v", c.change.Kind, got)
			}
		})
	}
}

func TestRunningAndWaitingQueriesAreListedAndCanceled(t *testing.T) {
	inVirtualTime(t, taking(10*time.Second), func(t *testing.T, f *front) {
		registry := f.api.searches.listed
		wait := f.startQueries(t.Context(), 9, f.users.Add("team", "read *"))
		time.Sleep(2 * time.Second)
		byState := map[bool][]string{}
		for _, q := range registry.Queries() {
			byState[q.Waiting] = append(byState[q.Waiting], q.ID)
			if q.User != "team" || q.From != "127.0.0.1:1" || q.Text != "vector(1)" || q.Seconds != 2 {
				t.Errorf("listed as %+v", q)
			}
		}
		if len(byState[false]) != 7 || len(byState[true]) != 2 {
			t.Fatalf("by whether they wait: %v", byState)
		}
		canceled := slices.Concat(registry.Cancel(byState[true][0]), registry.Cancel(byState[false][0]), registry.Cancel("unknown"))
		synctest.Wait()
		if left := registry.Queries(); len(canceled) != 2 || len(left) != 7 {
			t.Errorf("%d queries were canceled, and %d are left", len(canceled), len(left))
		}
		if got := wait(); got[http.StatusConflict] != 2 || got[http.StatusOK] != 7 {
			t.Errorf("statuses %v", got)
		}
		f.wantMetric(2, "dunlin_query_requests_total", "canceled")
	})
}

func TestClientDoesNotRepeatACanceledQuery(t *testing.T) {
	var registry atomic.Pointer[running.Registry]
	var runs atomic.Int64
	f, _ := startScripted(t, func(ctx context.Context, _ engine.Options) error {
		runs.Add(1)
		q := registry.Load().Queries()[0]
		if len(q.Text) > 2100 || !utf8.ValidString(q.Text) {
			t.Errorf("a long query is listed as %q", q.Text)
		}
		registry.Load().Cancel(q.ID)
		return ctx.Err()
	})
	registry.Store(f.api.searches.listed)
	c, err := client.New(client.Config{Nodes: []string{f.url}, HTTP: f.client, Attempts: 3})
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.QueryMetric(t.Context(), `count_over_time({stream="`+strings.Repeat("ü", 1500)+`"}[1m])`, client.QueryOptions{})
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Detail != running.ErrCanceled.Error() || runs.Load() != 1 {
		t.Errorf("%v, after %d runs", err, runs.Load())
	}
}
