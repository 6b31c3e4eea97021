package node

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/cluster/certs"
	"github.com/dunlindb/dunlin/internal/frontend/cql"
	"github.com/dunlindb/dunlin/internal/frontend/cql/exec"
	"github.com/dunlindb/dunlin/internal/frontend/cql/roles"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// cqlFrontend is the port for Cassandra's drivers, and what tells them of the cluster.
type cqlFrontend struct {
	n        *Node
	server   *cql.Server
	executor *exec.Executor
	tables   *system.Tables
	listener net.Listener
	ports    *cqlPorts

	// These belong to tellNodes.
	view  *schema.View
	peers []system.Peer // of view
	told  []cql.Node
}

const (
	nodesEvery = time.Second // between two looks at who is alive
	// downAhead is how long before the port closes drivers are told so.
	downAhead = 100 * time.Millisecond
)

func (n *Node) openCQL(keeper *certs.Keeper) (*cqlFrontend, error) {
	listener, err := n.upgrade.listenForClients(n.cfg.Listen.CQLPort, "listen.cql_port")
	if err != nil {
		return nil, err
	}
	d := &cqlFrontend{n: n, listener: keeper.Listen(listener), ports: newCQLPorts(n.transport)}
	d.tables = n.systemTables(func() []system.Client { return d.server.Clients() })
	d.executor, err = n.openExecutor(d.tables)
	if err != nil {
		return nil, err
	}
	d.server, err = cql.New(n.cfg.cql(), cql.Env{
		Executor: d.executor, Logins: n.logins, Clock: n.clock, Logger: n.log, Registerer: n.env.Registry,
		Panics: n.panics,
	})
	return d, err
}

func (n *Node) openExecutor(tables *system.Tables) (*exec.Executor, error) {
	limits := n.cfg.Limits
	env := exec.Env{
		Timeout: n.cfg.Timeouts.CQL, Budget: n.cfg.Storage.MemoryBudget, MaxSkew: n.cfg.Clock.MaxSkew, MutationBytes: n.cfg.cqlBytes(),
		Limits: rows.Limits{EventBytes: limits.EventBytes, KeyBytes: limits.KeyBytes, MaxFuture: limits.EventsMaxFuture},
		Self:   n.Self(), Coordinator: n.coordinator, Catalog: n.catalog, System: tables, Roles: roles.New(n.catalog),
		Clock: n.clock, IDs: n.ids, Logger: n.log, Registerer: n.env.Registry, Undo: n.Undo, Untold: n.catalog, Panics: n.panics,
		RequestLog: n.requestLog,
	}
	if _, err := io.ReadFull(n.env.Entropy, env.Seed[:]); err != nil {
		return nil, fmt.Errorf("node: generate a seed for UUIDs: %w", err)
	}
	return exec.New(env)
}

// start serves the port, and only then says that it accepts. The parts stop in reverse order.
func (d *cqlFrontend) start(g *group) {
	n, view := d.n, d.n.View()
	g.start("cql", func(ctx context.Context) error { return d.server.Run(ctx, d.listener) })
	g.stopBeside("http")
	g.start("cql schema", func(ctx context.Context) error { return d.tellSchema(ctx, view) })
	g.start("cql farewell", d.farewell)
	g.start("cql nodes", n.job(job{name: "cql nodes", every: nodesEvery, wake: d.ports.Changed(), step: d.tellNodes}))
	g.start("cql port", n.job(job{name: "cql port", every: nodesEvery, step: d.ports.TellAccepts}))
}

// tellSchema tells drivers of each version of the catalog once the node serves by it: they ask at once.
func (d *cqlFrontend) tellSchema(ctx context.Context, told *schema.View) error {
	for d.n.catalog.AwaitOther(ctx, told) {
		v := d.n.View()
		d.server.CatalogChanged(told, v)
		d.ports.Wake()
		told = v
	}
	return nil
}

// tellNodes is a job that tells drivers which nodes have come, gone, died and returned.
func (d *cqlFrontend) tellNodes(ctx context.Context) (idle bool, err error) {
	n, first := d.n, d.view == nil
	if v := n.View(); v != d.view {
		d.view, d.peers = v, system.Peers(v)
	}
	starts := d.ports.Accepting()
	var nodes []cql.Node
	for _, p := range d.peers {
		node := cql.Node{ID: p.ID, Address: d.tables.Locate(ctx, p.CQL), Tokens: p.Tokens}
		if p.ID == n.Self() {
			node.Up = n.catalog.Hello().Start
		} else if n.peers.Reachable(p.ID) {
			node.Up = starts[p.ID]
		}
		if node.Address.IsValid() {
			nodes = append(nodes, node)
		}
	}
	if !first {
		d.server.NodesChanged(d.told, nodes)
	}
	d.told = nodes
	return true, nil
}

// farewell waits until the node stops, and has all drivers told that it is down while it still serves.
func (d *cqlFrontend) farewell(ctx context.Context) error {
	<-ctx.Done()
	nodes := slices.Clone(d.told) // tellNodes has stopped
	for i := range nodes {
		if nodes[i].ID == d.n.Self() {
			nodes[i].Up = uuid.Nil
		}
	}
	d.server.NodesChanged(d.told, nodes)
	d.ports.TellCloses(context.WithoutCancel(ctx))
	time.Sleep(downAhead)
	return nil
}
