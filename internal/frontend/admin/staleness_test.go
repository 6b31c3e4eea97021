package admin

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// idleCluster has three members that are up, and report nothing.
type idleCluster struct{ view *schema.View }

func (c idleCluster) Staleness(_ context.Context, table string, window time.Duration) (*staleness.Cluster, error) {
	keyspace, name, _ := strings.Cut(table, ".")
	t := c.view.TableNamed(keyspace, name)
	if t == nil {
		return nil, &schema.NotFoundError{Table: table}
	}
	return &staleness.Cluster{View: c.view, Table: t, Window: window, Members: []staleness.Member{{Up: true}, {Up: true}, {Up: true}}}, nil
}

func TestStalenessRoute(t *testing.T) {
	s := newServer(t, &fakeNode{}, nil)
	s.env.Staleness = idleCluster{kit.Cluster(t, kit.Members(3), 3).View()}
	for _, c := range []struct {
		query  string
		status int
		want   string
	}{
		{"", 200, `"window_seconds":300,"percentile":99.9,"stale_seconds":0,"survive":1`},
		{"", 200, `"advice":{"w":"quorum","r":"quorum"`},
		{"table=dunlin.kv", 200, `"table":"dunlin.kv"`},
		{"stale=50ms&percentile=99&survive=0&window=1m", 200, `"window_seconds":60,"percentile":99,"stale_seconds":0.05,"survive":0`},
		{"table=dunlin.none", 404, `"field":"table"`},
		{"stale=50", 400, `"field":"stale"`},
		{"stale=-1s", 400, `"field":"stale"`},
		{"percentile=100", 400, `"field":"percentile"`},
		{"percentile=NaN", 400, `"field":"percentile"`},
		{"survive=-1", 400, `"field":"survive"`},
		{"window=1h", 400, `"field":"window"`},
		{"w=one", 400, `"field":"w"`},
	} {
		if w := do(s, "GET /v1/staleness?"+c.query, ""); w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%q: %d %s", c.query, w.Code, w.Body)
		}
	}
}
