package define_test

import (
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/frontend/cql/define"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

func TestWarningsOfTheQueue(t *testing.T) {
	c := newCluster(t)
	must(c.do("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}", c.view))
	queued := c.catalog.Schema.Clone()
	queued.Keyspace("ks").Queued = &schema.QueuedReplication{To: ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{"dc1": 2}}}
	c.adopt(queued)
	const cancelled = "The queued change of keyspace ks to the replication dc1=2 is cancelled"
	for text, want := range map[string]string{
		"ALTER KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 2}":                "dc1=2 of keyspace ks is not yet in effect",
		"ALTER KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 1}": "dc1=2,dc2=1 of keyspace ks is not yet in effect",
		"ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}":          cancelled,
		"DROP KEYSPACE ks": cancelled,
	} {
		stmt, _, err := parse.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		d, after := must(define.Plan(stmt, "", c.view)), c
		if next, err := d.Change(c.catalog.Schema); err == nil {
			after.adopt(next)
		}
		got := strings.Join(append(d.Warnings, d.QueueWarnings(after.view)...), "\n")
		if !strings.Contains(got, want) || want == cancelled && strings.Contains(got, "not yet") {
			t.Errorf("%s warns:\n%s", text, got)
		}
	}
}
