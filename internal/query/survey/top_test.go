package survey

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hotspot"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// withSamplers stops the clock, so that each count is a rate.
func withSamplers(t *testing.T, test func(t *testing.T, nodes []*node)) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newNodes(t)
		for _, n := range nodes {
			n.env.Reads, n.env.Writes = hotspot.New(1), hotspot.New(1)
		}
		test(t, nodes)
	})
}

func useStream(s *hotspot.Sampler, name string, count, bytes int) {
	s.Shard(0).Add(schema.EventsTable, []byte(name), count, bytes)
}

func stream(name string, count, bytes float64) client.TopPartition {
	return client.TopPartition{Table: "dunlin.events", Stream: name, Count: count, Bytes: bytes}
}

func expectTop(t *testing.T, n *node, table string, by Measure, missing []string, want ...client.TopPartition) {
	t.Helper()
	got, err := n.Top(t.Context(), table, by, 2)
	if err != nil || !slices.Equal(got.Partitions, want) || !slices.Equal(got.Missing, missing) {
		t.Errorf("%q by %s: %+v, %v; want %+v without %v", table, by, got, err, want, missing)
	}
}

func TestReadsAreAddedUpAndWritesCountOnce(t *testing.T) {
	withSamplers(t, func(t *testing.T, nodes []*node) {
		for i, n := range nodes {
			for _, s := range []*hotspot.Sampler{n.env.Reads, n.env.Writes} {
				useStream(s, "everywhere", 5+i, 10)
				s.Shard(0).Add(99, []byte("of a dropped table"), 1000, 1000)
			}
		}
		for _, s := range []*hotspot.Sampler{nodes[1].env.Reads, nodes[1].env.Writes} {
			useStream(s, "here", 8, 1)
			useStream(s, "large", 1, 500)
		}
		nodes[2].down = true
		missing := []string{kit.Node(3).String()}
		expectTop(t, nodes[0], "", Reads, missing, stream("everywhere", 11, 20), stream("here", 8, 1))
		expectTop(t, nodes[0], "", Writes, missing, stream("here", 8, 1), stream("everywhere", 6, 10))
		expectTop(t, nodes[0], "dunlin.kv", Writes, missing)
		if got, _ := nodes[0].Top(t.Context(), "dunlin.events", WrittenBytes, 1); len(got.Partitions) != 1 || got.Partitions[0].Stream != "large" {
			t.Errorf("by bytes: %+v", got)
		}
		if _, err := nodes[0].Top(t.Context(), "no.such", Reads, 1); !errors.As(err, new(*schema.NotFoundError)) {
			t.Errorf("an unknown table: %v", err)
		}
	})
}

// answerAsRelease08 has the stream "old", with one row for a question about writes, and two for one about sizes.
func answerAsRelease08(_ context.Context, _ ring.NodeID, _ string, body []byte) ([]byte, error) {
	var q struct{ Heavy *struct{ Written bool } }
	switch err := json.Unmarshal(body, &q); {
	case err != nil || q.Heavy == nil:
		return nil, errors.New("survey: the request has an unsupported version")
	case q.Heavy.Written:
		return []byte(`[{"partition":"b2xk","rows":1,"bytes":7}]`), nil
	}
	return []byte(`[{"partition":"b2xk","rows":2,"bytes":7}]`), nil
}

func TestTopBesideRelease08(t *testing.T) {
	withSamplers(t, func(t *testing.T, nodes []*node) {
		n := nodes[0]
		n.env.Call = answerAsRelease08
		n.env.Largest = func(context.Context, uint32) ([]wire.Weight, error) { return nil, nil }
		old := []string{kit.Node(2).String(), kit.Node(3).String()}
		expectTop(t, n, "dunlin.events", WrittenBytes, nil, stream("old", 1, 7))
		expectTop(t, n, "dunlin.events", Size, nil, stream("old", 2, 7))
		expectTop(t, n, "dunlin.events", Reads, old)
		expectTop(t, n, "dunlin.kv", Writes, old)
		expectTop(t, n, "", Size, old)

		useStream(n.env.Writes, "new", 3, 4)
		got, err := n.Answer(t.Context(), []byte(`{"heavy":{"table":1,"written":true,"most":20}}`))
		if want := `[{"table":1,"partition":"bmV3","rows":3,"bytes":4}]`; err != nil || string(got) != want {
			t.Errorf("the answer to release 0.8: %s, %v", got, err)
		}
	})
}

func TestAnErasureDropsItsNamesFromReads(t *testing.T) {
	withSamplers(t, func(t *testing.T, nodes []*node) {
		for _, n := range nodes {
			useStream(n.env.Reads, "ada", 5, 0)
			useStream(n.env.Reads, "adam", 1, 0)
		}
		useStream(nodes[0].env.Reads, "users/bob", 9, 0)
		if _, err := nodes[0].Erased(t.Context(), Deleted{Table: schema.EventsTable, Partition: []byte("ada"), At: 1}); err != nil {
			t.Fatal(err)
		}
		nodes[0].lookAtPrefix(DeletedPrefix{Table: schema.EventsTable, Prefix: []byte("users/"), At: 1})
		expectTop(t, nodes[0], "", Reads, nil, stream("adam", 3, 0))
	})
}

func TestPartitionsAreNamedInTheUsersTerms(t *testing.T) {
	view := kit.Cluster(t, kit.Members(1), 1, kit.Rows).View()
	kv, rows := view.Builtin(schema.KVTable), view.Table(kit.Rows.ID)
	orders := &schema.TableView{Table: &schema.Table{Keyspace: "shop", Name: "orders", Columns: []schema.Column{
		{Name: "id", Type: types.Int, Role: schema.Partition},
		{Name: "Town", Type: types.Text, Role: schema.Partition, Position: 1},
	}}}
	composite := func(a, b string) string { return string(record.AppendCompositeKey(nil, []byte(a), []byte(b))) }
	for _, tc := range []struct {
		table *schema.TableView
		key   string
		want  client.TopPartition
	}{
		{kv, composite("carts", "17"), client.TopPartition{Bucket: "carts", Key: "17"}},
		{kv, composite("", "17"), client.TopPartition{Where: "bucket = '' AND key = '17'"}},
		{kv, "\x00", client.TopPartition{Where: "0x00"}},
		{orders, composite("\x00\x00\x00\x11", "it's"), client.TopPartition{Where: `id = 17 AND "Town" = 'it''s'`}},
		{orders, composite("\x11", ""), client.TopPartition{Where: "0x00011100000000"}},
		{rows, strings.Repeat("é", 2000), client.TopPartition{Where: "p = '" + strings.Repeat("é", 511) + "…"}},
	} {
		tc.want.Table = tc.table.FullName()
		if got := describe(tc.table, wire.Weight{Partition: []byte(tc.key)}); got != tc.want {
			t.Errorf("%.40q: %+v, want %+v", tc.key, got, tc.want)
		}
	}
}
