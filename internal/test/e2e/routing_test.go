//go:build linux

package e2e

import (
	"context"
	"fmt"
	"net"
	osexec "os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/frontend/cql"
	"github.com/dunlindb/dunlin/internal/frontend/cql/exec"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/internal/test/loopback"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// topology is a cluster that has nothing but its catalog and its CQL ports.
type topology struct {
	nodes, zones, datacenters int
	phase                     ring.Phase // how far the last node has joined; empty: all the way
}

var (
	topologies = []topology{
		{2, 1, 1, ""}, {3, 1, 1, ""}, {5, 3, 1, ""}, {7, 2, 2, ""}, {12, 5, 1, ""}, {50, 3, 2, ""},
		{5, 2, 1, ring.Streaming}, {5, 2, 1, ring.Flipped},
	}
	// routed are keyspaces, by strategy and factor: SimpleStrategy, all datacenters, or the first.
	routed = []string{"simple1", "simple2", "simple3", "all1", "all2", "all3", "all5", "first3"}
)

// TestDriversComputeReplicas has drivers read the system tables, and say for a key of each range
// whom they would ask. gocql and Python find too few replicas where zones are fewer than the
// factor, as they do with Cassandra. That costs no hop.
func TestDriversComputeReplicas(t *testing.T) {
	commands := map[string]*osexec.Cmd{
		"go":     osexec.Command(fetched(t, "go/replicas")),
		"python": withDriver(t, driverScripts+"python/replicas.py"),
		"java":   withDriver(t, driverScripts+"java/Replicas.java"),
	}
	var hosts []string
	var views []*schema.View
	for _, top := range topologies {
		v := top.view(t)
		for m := range v.Ring.Members() {
			serveCatalog(t, v, v.Ring.Member(uint16(m)))
		}
		hosts, views = append(hosts, cqlHost(v, 0)), append(views, v)
	}
	for name, cmd := range commands {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			cmd.Args = append(cmd.Args, strings.Join(hosts, " "), strings.Join(routed, " "), strings.Join(keyOfEachRange(), " "))
			cmd.Stderr, cmd.SysProcAttr = &log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
			out, err := cmd.Output()
			lines := slices.Collect(strings.Lines(string(out)))
			if want := len(views) * len(routed) * token.Ranges; err != nil || len(lines) != want {
				t.Fatalf("%d lines of %d: %v\n%s", len(lines), want, err, &log)
			}
			checkComputed(t, views, lines, name == "java")
		})
	}
}

func checkComputed(t *testing.T, views []*schema.View, lines []string, findsAll bool) {
	whole := 0
	for i, line := range lines {
		id, keyspace, cluster := token.RangeID(i%token.Ranges), routed[i/token.Ranges%len(routed)], i/token.Ranges/len(routed)
		v := views[cluster]
		placement, _ := v.PlacementOf(keyspace)
		var replicas []string
		for _, m := range v.Ring.Replicas(placement, id) {
			replicas = append(replicas, cqlHost(v, m))
		}
		computed := slices.Compact(slices.Sorted(strings.FieldsSeq(line)))
		wrong := len(computed) == 0 || slices.ContainsFunc(computed, func(host string) bool { return !slices.Contains(replicas, host) })
		if len(computed) == len(replicas) {
			whole++
		} else if findsAll || strings.HasPrefix(keyspace, "simple") {
			wrong = true
		}
		if wrong {
			t.Fatalf("%+v, keyspace %s, range %d: it would ask %v, but the replicas are %v", topologies[cluster], keyspace, id, computed, replicas)
		}
	}
	t.Logf("only replicas for all %d keys, and every replica for %d", len(lines), whole)
}

func cqlHost(v *schema.View, member uint16) string {
	return strings.TrimSuffix(v.Ring.Member(member).CQL, ":9042")
}

func keyOfEachRange() []string {
	keys := make([]string, token.Ranges)
	for n := 0; slices.Contains(keys, ""); n++ {
		keys[token.Of(fmt.Append(nil, n)).Range()] = fmt.Sprint(n)
	}
	return keys
}

func (top topology) view(t *testing.T) *schema.View {
	members, hosts := kit.Members(top.nodes), loopback.Hosts(t, top.nodes)
	for i := range members {
		m := &members[i]
		m.Datacenter, m.Zone = fmt.Sprint("dc", 1+i%top.datacenters), fmt.Sprint("z", i/top.datacenters%top.zones)
		m.CQL = hosts[i] + ":9042"
	}
	joined := len(members)
	if top.phase != "" {
		joined--
	}
	c := kit.Cluster(t, members[:joined], 3)
	for _, name := range routed {
		where, factor := name[:len(name)-1], int(name[len(name)-1]-'0')
		p := ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{"dc1": factor}}
		switch where {
		case "simple":
			p = ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": factor}}
		case "all":
			p.Factors[members[1].Datacenter] = factor
		}
		c = c.WithSchema(schema.CreateKeyspace(name, p)(c.Schema))
	}
	if top.phase != "" {
		for c = c.Announce(ring.Plan{Join: members[joined:]}); c.Layout.Change.Phase != top.phase; {
			c = c.Advance()
		}
	}
	return c.View()
}

// fixedCatalog has one version.
type fixedCatalog struct {
	exec.Catalog
	view *schema.View
}

func (c fixedCatalog) View() *schema.View            { return c.view }
func (c fixedCatalog) Refresh(context.Context) error { return nil }

// serveCatalog opens the CQL port of a member, which has only the system tables.
func serveCatalog(t *testing.T, v *schema.View, m *ring.Member) {
	registry := prometheus.NewRegistry()
	executor, err := exec.New(exec.Env{
		Timeout: time.Minute, Self: m.ID, Catalog: fixedCatalog{view: v}, Logger: kit.Logger(), Registerer: registry,
		System: system.New(system.Env{Self: m.ID, Cluster: func() string { return "routed" }}), Clock: hlc.New(time.Now, 0, time.Minute),
	})
	if err != nil {
		t.Fatal(err)
	}
	server, err := cql.New(cql.DefaultConfig(), cql.Env{
		Executor: executor, Logins: kit.NewUsers(t).Logins, Logger: kit.Logger(), Registerer: registry,
	})
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", m.CQL)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Run(t.Context(), listener) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
