// Package querycheck checks queries with programs that others have written. "make queries" installs
// those programs and runs these tests.
package querycheck

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/chdb"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

const root = "../../.."

// The events cover one hour.
var (
	start = time.Date(2026, 3, 14, 6, 0, 0, 0, time.UTC)
	end   = start.Add(time.Hour)
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// testEvents are generated logs, one of them on each whole second, and a few with unusual data.
func testEvents() []chdb.Event {
	var events []chdb.Event
	for i, data := range []string{`"a \u0074imeout in \"gr\u00f6ße\"\n<b>"`, `"TIMEOUT"`, `"{\"status\":503}"`} {
		events = append(events, chdb.Event{Stream: "odd/text", Time: start.Add(time.Duration(i+1) * time.Minute), Type: "WARN", Data: data})
	}
	for i, data := range []string{`17`, `["timeout"]`, `{}`, `{"status": "502", "a": {"b": "größe"}}`, `{"m":"\u0074imeout"}`} {
		events = append(events, chdb.Event{Stream: "odd/json", Time: start.Add(time.Duration(i+10) * time.Minute), Data: data})
	}
	logs := eventgen.Logs{Seed: 1, Streams: 200, Run: 20}
	for n := range int64(36_000) {
		data, kind := logs.AppendData(nil, n)
		stream := eventgen.AppendStreamName(nil, logs.Stream(n))
		events = append(events, chdb.Event{Stream: string(stream), Time: start.Add(time.Duration(n) * 100 * time.Millisecond), Type: kind, Data: string(data)})
	}
	return events
}

func TestCluster(t *testing.T) {
	events := testEvents()
	db, err := chdb.Open(t.Context(), root, t.TempDir()+"/clickhouse")
	must(t, err)
	defer func() { must(t, db.Close()) }()
	own := pushedLines(1, 3000)
	visible := slices.Clone(events)
	for _, l := range own {
		visible = append(visible, l.stored(t, tenant))
	}
	must(t, db.Load(slices.Values(visible)))

	cluster, err := servers.Cluster{
		Binary: root + "/bin/dunlin", Dir: t.TempDir(), Hosts: servers.Hosts(83, 1, 3), Flags: []string{servers.SmallBudget},
	}.Start(t.Context())
	must(t, err)
	defer cluster.Kill()
	c, err := client.New(client.Config{Nodes: cluster.URLs()})
	must(t, err)
	for chunk := range slices.Chunk(events, 1000) {
		var batch []client.Event
		for _, e := range chunk {
			batch = append(batch, client.Event{Stream: e.Stream, Time: client.FormatTime(e.Time), Type: e.Type, Data: []byte(e.Data)})
		}
		_, err := c.AppendBatch(t.Context(), batch, "all")
		must(t, err)
	}
	push(t, cluster.URLs()[0], tenant, own)
	foreign := pushedLines(2, 300)
	push(t, cluster.URLs()[1], "other", foreign)
	written := time.Now()

	t.Run("ClickHouse, fresh events", oracle{db, c, "quorum"}.compare)
	t.Run("Perses", func(t *testing.T) { runNode(t, nil, "perses.test.mjs", cluster.URLs()[0]) })
	t.Run("Prometheus", func(t *testing.T) { readAsPrometheus(t, cluster.URLs()[1]) })
	must(t, cluster.AwaitSealed(t.Context()))
	must(t, cluster.AwaitSettled(t.Context(), written)) // interim packs have no synopses
	t.Run("ClickHouse, sealed events", oracle{db, c, "one"}.compare)
	requireTotal(t, c, len(visible)+len(foreign))
	requireShortcuts(t, cluster)
	cluster.Group[2:].Kill()
	t.Run("ClickHouse, a node down", oracle{db, c, "quorum"}.compare)
}

// requireTotal counts all streams at one point. Without a tenant, synopses alone can answer that.
func requireTotal(t *testing.T, c *client.Client, want int) {
	at := end.Add(time.Hour)
	result, err := c.QueryMetric(t.Context(), `sum(count_over_time({stream=~".+"}[1d]))`, client.QueryOptions{From: at, To: at, Step: time.Hour, Level: "one"})
	must(t, err)
	if len(result) != 1 || len(result[0].Points) != 1 || result[0].Points[0].Value != float64(want) {
		t.Errorf("the total is %v, want %d", result, want)
	}
}

// requireShortcuts checks that the queries have read sealed events in each way that avoids rows.
func requireShortcuts(t *testing.T, cluster *servers.Dunlin) {
	var metrics []byte
	for node := range cluster.URLs() {
		own, err := cluster.Admin(t.Context(), node, "/metrics")
		must(t, err)
		metrics = append(metrics, own...)
	}
	for _, way := range []string{"filter", "synopsis", "columns"} {
		if !bytes.Contains(metrics, []byte(`dunlin_storage_searched_rows_total{way="`+way+`"}`)) {
			t.Errorf("no query has read events in the way %q", way)
		}
	}
}
