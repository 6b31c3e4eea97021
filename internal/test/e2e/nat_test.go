//go:build linux

package e2e

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dunlindb/dunlin/internal/test/loopback"
)

const (
	// natHost is the source address of all that the forwarders pass on.
	natHost = "127.0.77.120"
	// privateCQLPort is not the one that drivers assume.
	privateCQLPort = 19042
)

// TestThroughPortMappings puts every port of every node behind socat: peers come through one
// address, and clients through others. A node restarts and another joins while drivers work.
func TestThroughPortMappings(t *testing.T) {
	proxyPath(t, "")
	loopback.Reserve(t, natHost) // it stands for the public addresses too
	t.Run("an address for each node", func(t *testing.T) {
		throughMappings(t, startPrograms(t), func(i int) (string, int) { return fmt.Sprintf("127.0.77.%d", 131+i), 9042 })
	})
	t.Run("a port for each node", func(t *testing.T) {
		// gocql and Node's driver tell nodes apart by their IP addresses alone.
		apps := slices.DeleteFunc(startPrograms(t), func(p *program) bool { return p.name == "go" || p.name == "node" })
		throughMappings(t, apps, func(i int) (string, int) { return "127.0.77.131", 9042 + i })
	})
}

func throughMappings(t *testing.T, apps programs, public func(node int) (host string, cqlPort int)) {
	t.Setenv("DUNLIN_REBALANCE_LATENCY_PERCENT", "0")
	nodes := newCluster(t, 4, "--listen-cql-port", fmt.Sprint(privateCQLPort), "--shutdown-delay", "3s")
	for i, n := range nodes {
		host, cqlPort := public(i)
		mapPorts(t, n, i, host, cqlPort)
	}
	h := &harbour{apps: apps, nodes: nodes[:3]}
	for _, n := range h.nodes {
		n.start()
	}
	h.awaitMembers(t)
	contact, _ := public(0)
	prints(t, exec.Command(binary, "node", "invite", "--data-dir", nodes[0].dir), "--join "+natHost+":17000")
	prints(t, exec.Command(binary, "status", "--admin", "http://"+contact+":17200"), contact+":17300")
	prints(t, exec.Command(binary, "kv", "put", "tugs", "knot", "moored", "--http", "http://"+contact+":17300"))

	apps.each(func(p *program) { p.must(t, "connect "+contact) })
	apps[0].must(t, "do CREATE KEYSPACE harbour WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3}")
	apps[0].must(t, "do CREATE TABLE harbour.tugs (id int PRIMARY KEY, name text, pull int)")
	awaitForwarded(t, h)
	for _, n := range h.nodes {
		h.underLoad(t, func() {
			n.signal(syscall.SIGTERM)
			n.awaitEnd(readyDeadline)
			n.start()
			h.awaitMembers(t)
		})
		awaitForwarded(t, h)
	}
	h.underLoad(t, func() {
		h.nodes = nodes
		nodes[3].start()
		h.awaitMembers(t)
	})
	for _, p := range apps {
		if p.name == "node" { // it reads tokens only when it starts
			p.must(t, "connect "+contact)
		}
	}
	awaitForwarded(t, h)
	h.allThere(t)
}

// mapPorts starts the forwarders of the ith node, and has the node advertise them.
func mapPorts(t *testing.T, n *node, i int, clientHost string, cqlPort int) {
	n.args = append(n.args, "--advertise-host", natHost, "--advertise-client-host", clientHost)
	if at := slices.Index(n.args, "--join"); at >= 0 {
		n.args[at+1] = natHost + ":17000"
	}
	for _, m := range []struct {
		name, host      string
		public, private int
	}{
		{"internode", natHost, 17000 + i, 7481},
		{"gossip", natHost, 17100 + i, 7482},
		{"admin", clientHost, 17200 + i, 7483},
		{"http", clientHost, 17300 + i, 7480},
		{"cql", clientHost, cqlPort, privateCQLPort},
	} {
		n.args = append(n.args, "--advertise-"+m.name+"-port", fmt.Sprint(m.public))
		from := fmt.Sprintf("%d,bind=%s,reuseaddr", m.public, m.host)
		to := fmt.Sprintf("%s:%d,bind=%s", n.host, m.private, natHost)
		startProxy(t, "usr/bin/socat", "TCP4-LISTEN:"+from+",fork,nodelay,backlog=64", "TCP4:"+to+",nodelay")
		if m.name == "gossip" {
			startProxy(t, "usr/bin/socat", "-u", "UDP4-RECV:"+from, "UDP4-SENDTO:"+to)
		}
	}
}

// awaitForwarded waits until each driver sends requests to every node, and checks that no driver
// has gone around the forwarders.
func awaitForwarded(t *testing.T, h *harbour) {
	t.Helper()
	for _, p := range h.apps {
		await(t, noticeDeadline, p.name+" to use all nodes", func() bool {
			requests, _ := h.routed(t, p, 1)
			return t.Failed() || slices.Min(requests) > 0
		})
	}
	for _, n := range h.nodes {
		clients := prints(t, exec.Command(binary, "cql", "--host", fmt.Sprintf("%s:%d", n.host, privateCQLPort), "-e", "SELECT address FROM system_views.clients"))
		if direct := strings.Count(clients, "127.") - strings.Count(clients, natHost); direct != 1 {
			t.Errorf("%s has clients besides this one that did not come from %s:\n%s", n.host, natHost, clients)
		}
		await(t, readyDeadline, n.host+" to hear all nodes by gossip", func() bool {
			_, metrics := get(n.admin() + "/metrics")
			return strings.Contains(metrics, fmt.Sprintf("\ndunlin_membership_alive_nodes %d\n", len(h.nodes)))
		})
	}
}
