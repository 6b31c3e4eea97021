package node

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/cluster/certs"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/frontend/console"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/query"
)

// frontends are the ports for clients and operators: taken by Open, served by
// Run.
type frontends struct {
	api           *httpapi.API
	admin         *admin.Server
	console       *console.Console
	httpListener  net.Listener
	adminListener net.Listener
	keeper        *certs.Keeper
	key           string // of the admin port, for this start
}

func (n *Node) openFrontends() (*frontends, error) {
	adminListener, err := n.listen(n.cfg.Listen.AdminPort, "listen.admin_port")
	if err != nil {
		return nil, err
	}
	httpListener, err := n.upgrade.listenForClients(n.cfg.Listen.HTTPPort, "listen.http_port")
	if err != nil {
		return nil, err
	}
	cfg := n.cfg.httpapi()
	short, _, _ := strings.Cut(n.env.Hostname, ".")
	cfg.Hosts = append(cfg.Hosts, n.env.Hostname, short)
	keeper, err := n.openProtection(cfg.Hosts)
	if err != nil {
		return nil, err
	}
	n.Backups = BackupLog{catalog: n.catalog, unfit: n.Readiness.unfit, now: n.wall.Now}
	n.Backups.export(n.env.Registry)
	api, err := n.openHTTP(cfg)
	if err != nil {
		return nil, err
	}
	guard := httpapi.NewGuard(cfg.Hosts)
	web := n.newConsole(api, guard)
	connections := bounds.New("connections", int64(places(1)), bounds.Patience)
	restoreMemory := newRestoreMemory(n.cfg.Storage.MemoryBudget)
	limiters := bounds.Collector("dunlin_admin", connections, web.Statements, n.backupSource.Permits, restoreMemory)
	if err := n.env.Registry.Register(limiters); err != nil {
		return nil, fmt.Errorf("node: register metrics: %w", err)
	}
	key, _ := access.Generate()
	ops, err := admin.New(admin.Env{
		Node: n, Readiness: n.Readiness, Healing: n.Healing, Topology: n.Topology, Joining: n.Credentials, Access: n.Credentials,
		Logins: n.logins, Key: key, Gatherer: n.env.Registry, Guard: guard, Connections: connections, PublicMetrics: n.cfg.MetricsPublic,
		Data: n.Healing, Tables: n, Undo: n.Undo, BackupSource: n.backupSource, Backups: n.Backups, Examiner: n.Reporter, Staleness: n.Reporter,
		Restores: n.newRestores(), RestoreMemory: restoreMemory, Retention: n.expirer, Catalog: n.catalog,
		Console: web, ServesData: web.ServesData, Traffic: n.Reporter, Queries: n.Reporter, Synopses: n.survey, Clocks: &clockConfirmer{n.fitness, n.catalog, n.survey}, Panics: n.panics,
	})
	if err != nil {
		return nil, err
	}
	return &frontends{api: api, admin: ops, console: web, httpListener: keeper.Listen(httpListener, "http/1.1", "h2"), adminListener: keeper.Listen(adminListener), keeper: keeper, key: key}, nil
}

// openProtection builds what all frontends share: logins, and a certificate for some names.
func (n *Node) openProtection(hosts []string) (_ *certs.Keeper, err error) {
	n.logins, err = login.New(login.Env{
		Policy: n.catalog.Policy, Joined: func() bool { return n.View() != nil }, Plain: n.cfg.Insecure,
		Audit: cmp.Or(n.env.Audit, n.env.Logger), Registerer: n.env.Registry,
	})
	if err != nil {
		return nil, err
	}
	hosts = append([]string{n.cfg.Listen.Host, n.cfg.advertiseHost(), "localhost", "127.0.0.1", "::1"}, hosts...)
	slices.Sort(hosts)
	return certs.New(certs.Config{Hosts: slices.Compact(hosts), CertFile: n.cfg.TLS.CertFile, KeyFile: n.cfg.TLS.KeyFile},
		certs.Env{Authorities: n.catalog.Authorities, Now: n.wall.Now, Machine: n.env.Physical, Logger: n.log, Registerer: n.diskRegisterer()})
}

func (n *Node) openHTTP(cfg httpapi.Config) (*httpapi.API, error) {
	var incarnation [4]byte
	if _, err := io.ReadFull(n.env.Entropy, incarnation[:]); err != nil {
		return nil, fmt.Errorf("node: generate an incarnation id: %w", err)
	}
	n.ids = event.NewIDs(uint32(incarnation[0])<<24 | uint32(incarnation[1])<<16 | uint32(incarnation[2])<<8 | uint32(incarnation[3]))
	return httpapi.New(cfg, httpapi.Env{
		Groups:      n.consumers.Store,
		SortSpace:   n.sortSpace,
		Matches:     n.survey,
		Finisher:    n.erasures,
		RequestLog:  n.requestLog,
		Coordinator: n.coordinator, Changes: n.coordinator, Self: n.Self(), Erasure: n.survey, Prefixes: n.survey, View: n.catalog.View, Physical: n.wall.Now,
		Logins: n.logins, IDs: n.ids, Logger: n.log, Registerer: n.env.Registry, Panics: n.panics,
		Queries: &query.Engine{
			Coordinator: n.coordinator, View: n.catalog.View, Panics: n.panics,
			Permits: n.replica.QueryPermits(), MemoryBudget: n.cfg.Storage.MemoryBudget, MaxSeries: cfg.MaxSeries,
			ReadAhead: query.NewReadAhead(n.sortSpace, n.wall.Now, n.log), WindowBytes: n.engine.Estimator.WindowBytes,
		},
		Running: &n.Reporter.Running, Unready: n.Readiness.Unready, Rejects: n.rejects, Rejections: n.Reporter,
		Cluster: func() client.Cluster {
			doc := n.catalog.Document()
			if doc == nil {
				return client.Cluster{}
			}
			return client.Cluster{Name: doc.Name, ID: doc.Cluster.String()}
		},
	})
}

func (d *frontends) runAdmin(ctx context.Context) error {
	return d.admin.Run(ctx, d.adminListener)
}

func (d *frontends) runHTTP(ctx context.Context) error {
	return d.api.Run(ctx, d.httpListener)
}
