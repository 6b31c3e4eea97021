package system

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/cql/define"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/process/resolver"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

func members(n int) []ring.Member {
	all := kit.Members(n)
	for i := range all {
		all[i].CQL = fmt.Sprintf("10.0.0.%d:9042", i+1)
	}
	return all
}

func testEnv(t *testing.T) Env {
	_, hash := access.Generate()
	return Env{
		Self: kit.Node(1), Cluster: func() string { return "harbour" },
		Users: func() access.Users {
			return access.Users{{Name: "ann", Secrets: []access.Hash{hash}, Roles: []string{"crew"}, Grants: kit.Grants(t, "write ships/*", "read ships/*")}}
		},
		Size: func(context.Context, *schema.View, *schema.TableView) (Size, error) { return Size{0.125, 12.5}, nil },
		Clients: func() []Client {
			return []Client{{Address: netip.MustParseAddrPort("[::ffff:10.1.1.1]:5"), Options: map[string]string{"DRIVER_NAME": "\xff"}}}
		},
		Hints:  func() []Hints { return []Hints{{Target: kit.Node(2), Oldest: kit.Day(1)}} },
		Repair: func() []Repair { return []Repair{{Keyspace: "dunlin", Table: "kv"}} },

		IndexProgress: func(*schema.TableView, schema.Index) float64 { return 1 },
	}
}

// shown lists some columns of all rows of a table.
func shown(t *testing.T, tables *Tables, v *schema.View, name string, columns ...string) (lines []string) {
	t.Helper()
	keyspace, name, _ := strings.Cut(name, ".")
	table := Table(keyspace, name)
	rows, err := tables.Rows(t.Context(), v, table, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range rows {
		var line []byte
		for _, name := range columns {
			c := table.ColumnNamed(name)
			line = c.Type.AppendLiteral(append(line, ' '), row[c.ID-1])
		}
		lines = append(lines, strings.ReplaceAll(string(line[1:]), "'", ""))
	}
	return lines
}

func same(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRowsFitTheirTables(t *testing.T) {
	c := kit.Cluster(t, members(3), 2, kit.Rows)
	c = c.WithSchema(schema.CreateIndex("dunlin", kit.Rows.Name, schema.Index{Name: "i", Column: kit.Column})(c.Schema))
	v := c.WithSchema(schema.CreateType(types.UserType("dunlin", "u", []string{"a"}, []*types.Type{types.Int}))(c.Schema)).View()
	tables := New(testEnv(t))
	for _, table := range declared() {
		rows, err := tables.Rows(t.Context(), v, table, nil)
		if empty := strings.HasPrefix(table.Options["comment"], "empty"); err != nil || empty != (len(rows) == 0) || !schema.Reserved(table.Keyspace) {
			t.Fatalf("%s: %d rows, %v", table.FullName(), len(rows), err)
		}
		keys, partitions := map[string]bool{}, map[string][][][]byte{"none such": nil}
		for _, row := range rows {
			key := fmt.Sprintf("%q", row[:1+len(table.Shape.Clustering)])
			if len(row) != len(table.Columns) || keys[key] {
				t.Fatalf("%s: row %s is short, or there twice", table.FullName(), key)
			}
			keys[key], partitions[string(row[0])] = true, append(partitions[string(row[0])], row)
			for i, c := range table.Columns {
				if row[i] == nil && (!Public(table) || c.Name == "truncated_at" || table.Name == "IndexInfo" && c.Name == "value") {
					continue
				}
				if normal, err := c.Type.Normalize(row[i]); row[i] == nil || err != nil || !bytes.Equal(normal, row[i]) {
					t.Fatalf("%s: %s is %#v: %v", table.FullName(), c.Name, row[i], err)
				}
			}
		}
		for key, want := range partitions {
			if got, _ := tables.Rows(t.Context(), v, table, []byte(key)); !reflect.DeepEqual(got, want) {
				t.Errorf("%s: partition %q alone has %d rows, else %d", table.FullName(), key, len(got), len(want))
			}
		}
	}
}

func TestTokensAreOfTheOwnersThatReadsUse(t *testing.T) {
	all := members(4)
	c := kit.Cluster(t, all[:3], 1).Announce(ring.Plan{Join: all[3:]})
	for _, listed := range []int{3, 3, 4, 4} { // announced, streaming, flipped, over
		v := c.View()
		peers, owners := Peers(v), map[token.Token]ring.NodeID{}
		if len(peers) != listed {
			t.Fatalf("version %s: %d peers, want %d", v.Version, len(peers), listed)
		}
		for _, p := range peers {
			for _, at := range p.Tokens {
				owners[at] = p.ID
			}
		}
		var next ring.NodeID // who has the next token
		for id := token.RangeID(token.Ranges - 1); id < token.Ranges; id-- {
			if o, ok := owners[id.Last()]; ok && o == next {
				t.Fatalf("version %s: range %d has a token within a run", v.Version, id)
			} else if ok {
				next = o
			}
			if read := v.Ring.Member(v.Ring.Replicas(0, id)[0]).ID; read != next {
				t.Fatalf("version %s: range %d is read from %s, but drivers ask %s", v.Version, id, read, next)
			}
		}
		if c.Layout.Change != nil {
			c = c.Advance()
		}
	}
}

func TestZonesAndReplicationChangeWithTheFlip(t *testing.T) {
	c := kit.Cluster(t, members(2), 1)
	two := ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{"dc1": 2}}
	c = c.WithSchema(schema.AlterKeyspace("dunlin", schema.KeyspaceSettings{Replication: &two})(c.Schema))
	c = c.Announce(ring.Plan{Zones: map[ring.NodeID]string{kit.Node(2): "z2"}})
	var got []string
	for before := c.View(); c.Layout.Change != nil; before = c.View() {
		c = c.Advance()
		v := c.View()
		got = append(got, fmt.Sprintf("%s %s %v", Peers(v)[1].Zone, define.Replication(v, v.Keyspace("dunlin"))["dc1"], define.Changes(before, v)))
	}
	same(t, got, "z1 1 []", "z2 2 [{UPDATED KEYSPACE dunlin }]", "z2 2 []")
}

func TestHostNames(t *testing.T) {
	all := members(3)
	all[0].CQL, all[1].CQL, all[2].CQL = "one:9042", "two:9043", "three:9044"
	all[0].Internode, all[1].Internode, all[2].Internode = "one:7481", "two:7491", "three:7501"
	v := kit.Cluster(t, all, 1).View()
	synctest.Test(t, func(t *testing.T) {
		var dns atomic.Pointer[map[string]string]
		dns.Store(&map[string]string{"two": "::1 10.0.0.9 0.0.0.0 ::ffff:10.0.0.2"})
		env := testEnv(t)
		names := resolver.New(func(ctx context.Context, host string) (found []netip.Addr, _ error) {
			record := (*dns.Load())[host]
			time.Sleep(5 * time.Second) // the first name server is down
			if record == "" {
				return nil, errors.New("no answer")
			}
			for _, ip := range strings.Fields(record) {
				found = append(found, netip.MustParseAddr(ip))
			}
			return found, nil
		})
		defer names.Close()
		env.LastFound = names.LastFound
		tables := New(env)
		// The first query starts the lookups, which may outlast it.
		peers := func() []string {
			time.Sleep(time.Minute)
			shown(t, tables, v, "system.peers_v2", "native_address")
			time.Sleep(time.Minute)
			return shown(t, tables, v, "system.peers_v2", "native_address", "native_port")
		}
		same(t, peers(), "10.0.0.2 9043")
		if _, err := tables.Rows(t.Context(), v, Table("system", "local"), nil); !strings.Contains(fmt.Sprint(err), "advertise.host") {
			t.Errorf("without an address of its own: %v", err)
		}

		dns.Store(&map[string]string{"one": "10.0.0.1", "three": "10.0.0.3"})
		same(t, peers(), "10.0.0.2 9043", "10.0.0.3 9044")
		tables.Locate(t.Context(), all[0].CQL) // as the job that tells drivers of changes does
		time.Sleep(time.Minute)
		same(t, shown(t, tables, v, "system.local", "rpc_address", "broadcast_address"), "10.0.0.1 10.0.0.1")

		dns.Store(&map[string]string{"two": "10.0.0.3", "three": "10.0.0.3"})
		same(t, peers(), "10.0.0.3 9043", "10.0.0.3 9044")
		same(t, shown(t, tables, v, "system.peers", "peer"), "10.0.0.3")
	})
}

// TestClientAddresses: clients reach all nodes at one address, and nodes each other at their own.
func TestClientAddresses(t *testing.T) {
	all := members(3)
	for i := range all {
		all[i].Internode = fmt.Sprintf("10.1.0.%d:7481", i+1)
		all[i].CQL = fmt.Sprintf("203.0.113.7:%d", 19041+i)
	}
	v := kit.Cluster(t, all, 1).View()
	tables := New(testEnv(t))
	same(t, shown(t, tables, v, "system.local", "broadcast_address", "broadcast_port", "rpc_address", "rpc_port"), "10.1.0.1 7481 203.0.113.7 19041")
	same(t, shown(t, tables, v, "system.peers_v2", "peer", "peer_port", "native_address", "native_port"),
		"10.1.0.2 7481 203.0.113.7 19042", "10.1.0.3 7481 203.0.113.7 19043")
	same(t, shown(t, tables, v, "system.peers", "peer", "rpc_address"), "10.1.0.2 203.0.113.7")
}

// TestLocalHasOwnAddress: a node that has moved needs a majority to record that in the catalog.
func TestLocalHasOwnAddress(t *testing.T) {
	all := members(3)
	env := testEnv(t)
	env.Self = all[0].ID
	env.CQL = "10.9.9.9:9042"
	same(t, shown(t, New(env), kit.Cluster(t, all, 2).View(), "system.local", "rpc_address"), "10.9.9.9")
}

func TestEstimatesOfAllNodesCoverTheRing(t *testing.T) {
	all := members(3)
	all[2].Datacenter = "far"
	v := kit.Cluster(t, all, 2).View()
	coverTheRing(t, v, all, "system.size_estimates", "keyspace_name", "dunlin")
	coverTheRing(t, v, all, "system.table_estimates", "range_type", "primary")
	coverTheRing(t, v, all[:2], "system.table_estimates", "range_type", "local_primary")
	coverTheRing(t, v, all[2:], "system.table_estimates", "range_type", "local_primary")
}

// coverTheRing looks at the estimates of some nodes in which a column has a value.
func coverTheRing(t *testing.T, v *schema.View, nodes []ring.Member, table, column, value string) {
	t.Helper()
	ends, sum := map[token.Token]token.Token{}, 0
	for _, m := range nodes {
		env := testEnv(t)
		env.Self = m.ID
		for _, line := range shown(t, New(env), v, table, column, "table_name", "mean_partition_size", "range_start", "range_end", "partitions_count") {
			var start, end token.Token
			var count int
			if _, err := fmt.Sscanf(line, value+" kv 100 %d %d %d", &start, &end, &count); err == nil {
				ends[start], sum = end, sum+count
			}
		}
	}
	at := token.Min
	for range len(ends) {
		at = ends[at]
	}
	if at != token.Max || sum < 127 || sum > 129 {
		t.Errorf("%d partitions up to token %d, want 128 up to the last", sum, at)
	}
}

func TestDescribeClusterTellsWhoHoldsTheKeyspace(t *testing.T) {
	rows, err := New(testEnv(t)).Describe(&parse.Describe{What: parse.DescribeCluster}, "dunlin", kit.Cluster(t, members(1), 1).View())
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for i, c := range rows.Columns {
		got = append(got, string(c.Type.AppendLiteral([]byte(c.Name+" "), rows.Values[i])))
	}
	same(t, got, "cluster 'harbour'", "partitioner 'Murmur3Partitioner'", "snitch 'GossipingPropertyFileSnitch'",
		"range_ownership {'9223372036854775807': ['10.0.0.1:7481']}")
}

// withTables has so many of ten columns.
func withTables(tb testing.TB, n int) *schema.View {
	c := kit.Cluster(tb, members(1), 1)
	for i := range n {
		t, err := declare(fmt.Sprintf("CREATE TABLE dunlin.t%d (k int PRIMARY KEY, a int, b int, c int, d int, e text, f text, g text, h text, i set<text>)", i))
		if err != nil {
			tb.Fatal(err)
		}
		c = c.WithSchema(schema.CreateTable(*t)(c.Schema))
	}
	return c.View()
}

func TestWhatIsLarge(t *testing.T) {
	large := func(v *schema.View) (names []string) {
		for _, table := range declared() {
			if Public(table) && Large(v, table) {
				names = append(names, table.Name)
			}
		}
		return names
	}
	same(t, large(withTables(t, 100)), "size_estimates", "table_estimates")
	same(t, large(withTables(t, 200)), "size_estimates", "table_estimates", "keyspaces", "tables", "columns", "types", "indexes")
}

// BenchmarkLargeSchema makes what a driver reads when it connects.
func BenchmarkLargeSchema(b *testing.B) {
	v, tables := withTables(b, 1000), New(Env{})
	for _, name := range []string{"tables", "columns"} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := tables.Rows(b.Context(), v, Table("system_schema", name), nil); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
