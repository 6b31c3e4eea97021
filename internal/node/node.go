package node

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/hinted/batchlog"
	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/copyguard"
	"github.com/dunlindb/dunlin/internal/cluster/rebalance"
	"github.com/dunlindb/dunlin/internal/consumers/groupstore"
	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
	"github.com/dunlindb/dunlin/internal/diagnose/nospace"
	"github.com/dunlindb/dunlin/internal/diagnose/rejects"
	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/diagnose/traffic"
	"github.com/dunlindb/dunlin/internal/erasures"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/frontend/requestlog"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node/credentials"
	"github.com/dunlindb/dunlin/internal/node/custody"
	"github.com/dunlindb/dunlin/internal/node/expiry"
	"github.com/dunlindb/dunlin/internal/node/fitness"
	"github.com/dunlindb/dunlin/internal/node/packing"
	"github.com/dunlindb/dunlin/internal/node/reopen"
	"github.com/dunlindb/dunlin/internal/node/report"
	"github.com/dunlindb/dunlin/internal/node/roster"
	"github.com/dunlindb/dunlin/internal/node/sizelimit"
	"github.com/dunlindb/dunlin/internal/node/topology"
	"github.com/dunlindb/dunlin/internal/node/undo"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/process/resolver"
	"github.com/dunlindb/dunlin/internal/query/survey"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// Node is one running node. Make it with Open; Run serves until its context
// ends, and closes everything.
type Node struct {
	// These parts serve the admin port, and callers in the same process.
	Readiness   *Readiness
	Healing     *Healing
	Topology    *topology.Manager
	Credentials *credentials.Issuer
	Undo        *undo.Policy
	Reporter    *report.Reporter
	Backups     BackupLog

	cfg     Config
	env     Env
	log     *slog.Logger
	metrics *metrics
	panics  *panics.Guard
	started time.Time
	dataDir string // absolute
	crashes *crashRecord

	diskWatch    *diskwatch.Watch
	figures      figures
	space        *nospace.Watch
	engine       *storage.Engine
	key          ed25519.PrivateKey
	wall         *hlc.Wall
	clock        *hlc.Clock
	ceiling      *fitness.Ceiling
	fitness      *fitness.Monitor
	resolver     *resolver.Cache
	transport    *transport.Transport
	peers        *roster.Roster
	cluster      members.Cluster
	catalog      *catalog.Catalog
	admission    *copyguard.Guard
	replica      *replica.Replica
	coordinator  *coordinator.Coordinator
	batches      *batchlog.Log
	custody      *custody.Holder
	survey       *survey.Surveyor
	sortSpace    *extsort.Space
	erasures     *erasures.Finisher
	late         *replica.LateResolver
	reopener     *reopen.Reopener
	sizeLimiter  *sizelimit.Limiter
	expirer      *expiry.Expirer
	consumers    *groupstore.Monitor
	rejects      *rejects.Recorder
	staleness    *staleness.Recorder
	backupSource *backupSource
	rebalance    *rebalance.Driver // nil: anti-entropy is switched off
	logins       *login.Logins
	requestLog   *requestlog.Log
	ids          *event.IDs // of all frontends
	frontends    *frontends
	cql          *cqlFrontend
	upgrade      upgradeWait
	listeners    []net.Listener

	gone      chan error    // one slot: why this node is no member any more
	adopted   chan struct{} // one slot: the catalog has changed
	wakeLate  chan struct{} // the same, for the job that notes since when each range has had its replicas
	republish chan struct{} // the same, for the file of what clients trust
	early     atomic.Bool   // that retention waits for voters' clocks was said
}

// Open acquires the data directory and the listeners, and builds the node. It
// starts no goroutine of its own and serves nothing yet. Errors that an operator
// can mend are one clear line.
func Open(cfg Config, env Env) (*Node, error) {
	if err := errors.Join(cfg.Validate(), env.validate()); err != nil {
		return nil, err
	}
	watch := diskwatch.New()
	env.FS = watch.Wrap(env.FS)
	n := &Node{cfg: cfg, env: env, diskWatch: watch, metrics: newMetrics(env.Registry), started: time.Now(), gone: make(chan error, 1), adopted: make(chan struct{}, 1)}
	n.dataDir = absolute(cfg.DataDir)
	n.wakeLate = make(chan struct{}, 1)
	n.space = nospace.New(env.FS, cfg.DataDir, env.Logger)
	n.log = slog.New(n.space.Quiet(limitRepeats(env.Logger.Handler())))
	n.requestLog = requestlog.New(env.Logger, cfg.SlowRequest)
	n.republish = make(chan struct{}, 1)
	n.panics = panics.New(n.log)
	n.resolver = resolver.New(env.Lookup)
	n.figures = newFigures(watch, n.panics)
	err := errors.Join(env.Registry.Register(n.panics), watch.Export(env.Registry))
	if err != nil {
		return nil, fmt.Errorf("node: register metrics: %w", err)
	}
	n.engine, err = storage.OpenTentative(cfg.storage(), storage.Env{
		FS: env.FS, Logger: n.log, Registerer: n.diskRegisterer(), Fatal: env.Fatal, Yield: env.Yield, Simulated: env.Simulated,
		Outgrown: n.outgrown, AcceptDamagedLogs: env.AcceptDamagedLogs,
	})
	if err != nil {
		return nil, err
	}
	n.sortSpace = newSortSpace(n.engine.Disk, cfg.Storage.MemoryBudget)
	n.crashes = n.openCrashRecord()
	if err := n.build(); err != nil {
		return nil, errors.Join(err, n.closeStores())
	}
	return n, nil
}

// build makes the parts, in the order of the diagram in doc.go.
func (n *Node) build() error {
	found, err := n.openClock()
	if err != nil {
		return err
	}
	caller := &lateCaller{}
	if n.key, err = openKey(n.engine.Meta(), n.env.Entropy); err != nil {
		return err
	}
	if err := n.openCatalog(caller, found); err != nil {
		return err
	}
	if err := noteAcceptedLogs(n.engine); err != nil {
		return err
	}
	n.upgrade = upgradeWait{catalog: n.catalog, listen: n.listen}
	server := &server{}
	if err := n.openTransport(server); err != nil {
		return err
	}
	caller.Transport = n.transport
	n.peers = roster.New(roster.Env{
		Catalog: n.catalog, Transport: n.transport, Internode: n.cfg.addresses().Internode, Seeds: n.cfg.seeds(), Logger: n.log,
		Unmet: func(id ring.NodeID) bool { return n.admission.Unmet(id) }, // which is built later
	})
	n.cluster = members.Cluster{Self: n.Self(), View: n.catalog.View, Alive: n.peers.Alive, Call: n.transport.ControlTo}
	n.Readiness = &Readiness{
		catalog: n.catalog, transport: n.transport, peers: n.peers, fitness: n.fitness, ceiling: n.ceiling, diskWatch: n.diskWatch, log: n.log,
		outlier: fitness.NewOutlier(fitness.OutlierEnv{Ceiling: n.ceiling, Peers: n.peers.FailoverPeers, Call: n.transport.ControlTo, Panics: n.panics}),
	}
	n.Healing = &Healing{self: n.Self(), view: n.catalog.View, alive: n.peers.Alive, wasAlive: map[ring.NodeID]bool{}}
	n.replica, err = replica.New(n.cfg.replica(), replica.Env{
		Engine: n.engine, Self: n.catalog.Self(), View: n.catalog.View, CatchUp: n.catalog.Learner.CatchUp,
		Clock: n.clock, Stalled: n.ceiling.Stalled, StalledWrites: n.Readiness.stalledReplica, CPUQuota: n.env.CPUQuota,
		Horizon: n.Healing.Horizon, Discarded: n.countDiscards, Panics: n.panics, Logger: n.log, Registerer: n.env.Registry,
	})
	if err != nil {
		return err
	}
	if err := errors.Join(n.openAdmission(), n.openHealing()); err != nil {
		return err
	}
	n.openRebalance()
	if err := n.openCoordinator(); err != nil {
		return err
	}
	if n.rejects, err = rejects.NewRecorder(n.log, n.env.Registry); err != nil {
		return fmt.Errorf("node: register metrics: %w", err)
	}
	n.Topology = topology.New(topology.Env{Catalog: n.catalog, Driver: n.rebalance, Alive: n.peers.AliveOrSelf, Now: n.wall.Now})
	n.Credentials = n.newIssuer()
	n.late = replica.NewLateResolver(n.replica, replica.LatePeers{Alive: n.peers.Alive, Ask: n.transport.ControlTo, AppendAgain: n.coordinator.AppendAgain})
	n.reopener = n.newReopener()
	n.consumers = n.newConsumerGroups()
	if n.erasures, err = n.newFinisher(); err != nil {
		return err
	}
	n.Reporter = n.newReporter()
	n.backupSource = n.newBackupSource()
	n.sizeLimiter = n.newSizeLimiter()
	n.expirer = n.newExpirer()
	n.Undo = n.newUndo()
	n.watch()
	if n.frontends, err = n.openFrontends(); err != nil {
		return err
	}
	if n.cql, err = n.openCQL(n.frontends.keeper); err != nil {
		return err
	}
	*server = *n.newServer()
	return nil
}

func (n *Node) openCoordinator() (err error) {
	n.metrics.tables = n.newTableMetrics()
	n.metrics.traffic = traffic.NewMeter(n.env.Registry)
	n.staleness = staleness.NewRecorder(n.catalog.Self())
	if err := n.env.Registry.Register(n.staleness); err != nil {
		return fmt.Errorf("node: register metrics: %w", err)
	}
	env := coordinator.Env{
		Self: n.catalog.Self(), View: n.catalog.View, Peers: n.transport, Liveness: n.peers, Clock: n.clock,
		CatchUp: n.catalog.Learner.CatchUp, Unfit: n.Readiness.unfit, Stalled: n.Readiness.stalled, StalledReads: n.Readiness.stalledReads, Rand: n.env.random(2),
		Logger: n.log, Registerer: n.metrics.traffic, TableMetrics: n.metrics.tables, Samples: n.staleness, Panics: n.panics,
		Reads:        n.metrics.reads,
		StartRead:    n.transport.StartRead,
		ReadMany:     transport.Register(n.transport, readManyMethod, n.replica.ReadMany),
		Increment:    n.registerIncrement(),
		Query:        transport.Register(n.transport, queryMethod, n.replica.Query),
		IndexEntries: n.replica.IndexEntries,
		Blocks:       &packing.Builder{Storage: storage.BlockBuilder{Simulated: n.env.Simulated}},
	}
	env.Vote, env.MaxSkew = transport.Register(n.transport, voteMethod, n.replica.Vote), n.cfg.Clock.MaxSkew
	if n.Healing.hints != nil {
		env.Hints = n.Healing.hints
	}
	n.coordinator, err = coordinator.New(n.cfg.coordinator(), env)
	return err
}

func (n *Node) openCatalog(caller catalog.Caller, ceiling hlc.Timestamp) error {
	id := n.engine.Identity()
	var err error
	n.catalog, err = catalog.Open(n.cfg.catalog(), catalog.Env{
		Meta: n.engine.Meta(), Caller: caller, Store: id.Store, Boot: id.Boot, Ceiling: ceiling,
		Key:     ring.Key(n.key.Public().(ed25519.PublicKey)),
		Entropy: n.env.Entropy, Rand: n.env.random(1), OnAdopt: n.adopt, OnGone: n.onGone, OnJoin: n.auditJoin, Now: n.wall.Now,
		Passed: func(t hlc.Timestamp) bool { return !t.Time().After(n.wall.Now().Add(n.cfg.Clock.MaxSkew)) },
		Token:  n.cfg.joinToken(n.env.FS).Read, Space: n.space.Check, Stalled: n.ceiling.Stalled, Hold: n.fitness.Hold,
		Logger: n.log, Registerer: n.env.Registry, Panics: n.panics, MaxFeatureLevel: n.env.MaxFeatureLevel,
		Alive:           func(id ring.NodeID) bool { return n.peers.Reachable(id) }, // which is built later
		StalledAdoption: func() error { return n.Readiness.stalledReplica() },       // the same
	})
	if err != nil {
		return err
	}
	if n.catalog.View() == nil && !n.catalog.Rejoining() && !n.cfg.Bootstrap && len(n.cfg.Join) == 0 {
		return fmt.Errorf("node: %s belongs to no cluster yet: start with --bootstrap to create one, or with --join HOST to join one", n.cfg.DataDir)
	}
	return nil
}

func (n *Node) openTransport(server *server) error {
	listener, err := n.listen(n.cfg.Listen.InternodePort, "listen.internode_port")
	if err != nil {
		return err
	}
	handshake, err := n.handshake()
	if err != nil {
		return err
	}
	cfg := n.cfg.transport()
	if n.env.DataConnections != 0 {
		cfg.DataConnections = n.env.DataConnections
	}
	n.transport, err = transport.New(cfg, transport.Env{
		Self: n.catalog.Self(), Listener: listener, Dial: n.dial, Handshake: handshake, Handler: server,
		Member: n.catalog.MemberOf, Admit: server.admit, Transient: transientRefusal, Unavailable: server.unavailable, Screen: server.screen,
		Hello: server.hello, Clock: n.clock, Machine: n.env.Physical,
		Wall: n.wall.Now, CatalogVersion: n.catalog.Version, OnPeerVersion: n.catalog.Learner.Learn, Compresses: n.compresses,
		Synced: n.engine.LogPosition().Synced,
		Rand:   n.env.random(3), Logger: n.log, Registerer: n.env.Registry, Panics: n.panics,
	})
	return err
}

func (n *Node) handshake() (transport.Handshake, error) {
	if n.env.Handshake != nil {
		return n.env.Handshake(n.key)
	}
	return transport.NewTLS(n.key)
}

// lateCaller breaks the circle between catalog, which calls through transport,
// and transport, which needs to know who the catalog says this node is.
type lateCaller struct{ *transport.Transport }

// Where is the address at which a member is to be reached.
func (c *lateCaller) Where(m ring.Member) string {
	return c.Transport.Where(transport.Peer{ID: m.ID, Address: m.Internode})
}

// adoptDeadline bounds how long the committers may take to switch to a version.
const adoptDeadline = 30 * time.Second

// adopt makes the node serve by a new catalog version.
func (n *Node) adopt(v *schema.View) error {
	ctx, cancel := context.WithTimeout(context.Background(), adoptDeadline)
	defer cancel()
	if err := n.replica.Adopt(ctx, v); err != nil {
		return err
	}
	n.peers.Set(v)
	if n.Healing.antientropy != nil {
		n.Healing.antientropy.Wake()
	}
	for _, job := range []chan struct{}{n.adopted, n.wakeLate, n.republish} {
		conc.Signal(job)
	}
	return nil
}

// Coordinator is the node's coordinator, for callers in the same process.
func (n *Node) Coordinator() *coordinator.Coordinator { return n.coordinator }

// Replica is this node as a replica, for callers in the same process.
func (n *Node) Replica() *replica.Replica { return n.replica }

// Catalog is this node's copy of the catalog, for callers in the same process.
func (n *Node) Catalog() *catalog.Catalog { return n.catalog }

// View is the catalog version that the node serves by; nil before it is a member.
func (n *Node) View() *schema.View { return n.catalog.View() }

// Self is the node's id.
func (n *Node) Self() ring.NodeID { return n.catalog.Self() }

// closeStores closes what Open acquired and no part owns.
func (n *Node) closeStores() error {
	var errs []error
	if n.replica != nil {
		n.replica.Close()
	}
	for _, l := range n.listeners {
		if err := l.Close(); err != nil && !errors.Is(err, net.ErrClosed) { // its server may have closed it
			errs = append(errs, err)
		}
	}
	n.resolver.Close()
	n.sortSpace.Wipe()
	return errors.Join(append(errs, n.engine.Close())...)
}

// listen opens a listener that closeStores will close.
func (n *Node) listen(port int, key string) (net.Listener, error) {
	l, err := n.env.Network.Listen(n.cfg.listenAddress(port))
	if err != nil {
		return nil, fmt.Errorf("node: %s: %w", key, err)
	}
	n.listeners = append(n.listeners, l)
	return l, nil
}
