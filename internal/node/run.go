package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/hinted/batchlog"
	"github.com/dunlindb/dunlin/internal/cluster/membership"
	"github.com/dunlindb/dunlin/internal/consumers/groupstore"
	"github.com/dunlindb/dunlin/internal/diagnose/nospace"
	"github.com/dunlindb/dunlin/internal/erasures"
	"github.com/dunlindb/dunlin/internal/node/expiry"
	"github.com/dunlindb/dunlin/internal/node/fitness"
	"github.com/dunlindb/dunlin/internal/node/reopen"
	"github.com/dunlindb/dunlin/internal/node/report"
	"github.com/dunlindb/dunlin/internal/node/roster"
	"github.com/dunlindb/dunlin/internal/node/sizelimit"
	"github.com/dunlindb/dunlin/internal/node/undo"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/ring"
)

// Run starts the parts in the order of the diagram in doc.go, serves until ctx
// ends or a part fails, stops them in reverse, and closes the stores.
func (n *Node) Run(ctx context.Context) error {
	g := newGroup()
	watch := n.newStopWatch()
	defer watch.end()
	unwatch := context.AfterFunc(ctx, watch.begin) // the start, too, can wait for the disk
	err := n.start(g.until(ctx), g)
	interrupted := !unwatch()
	switch {
	case interrupted:
		n.Readiness.serving.Store(false)
	case err == nil:
		n.log.Info("ready", "node", n.Self(), "http", n.cfg.listenAddress(n.cfg.Listen.HTTPPort), "cql", n.cfg.listenAddress(n.cfg.Listen.CQLPort), "took", time.Since(n.started).Round(time.Millisecond))
		g.wait(ctx)
		n.Readiness.serving.Store(false)
		n.drain(g)
	}
	if errors.Is(err, context.Canceled) && (ctx.Err() != nil || g.hasFailed()) {
		err = nil // stopped while starting, or by a part whose error follows
	}
	watch.begin()
	n.log.Info("stopping")
	began := time.Now()
	err = errors.Join(err, g.stop(watch.await))
	watch.await("storage")
	_ = n.Credentials.WithdrawKey() // if it stays, it opens nothing
	err = errors.Join(err, n.closeStores())
	n.log.Info("stopped", "took", time.Since(began).Round(time.Millisecond))
	return err
}

// start brings the parts up; ctx bounds it.
func (n *Node) start(ctx context.Context, g *group) error {
	n.log.Info("starting", "node", n.Self(), "version", n.cfg.Version, "data", n.cfg.DataDir, "boot", n.engine.Identity().Boot)
	err := n.Credentials.PublishKey(n.cfg.Listen.Host, n.cfg.Listen.AdminPort, n.frontends.key)
	if err != nil { // a full disk must not keep the node from serving
		n.log.Error("could not write the admin key file: commands on this machine will need credentials", "error", err)
	}
	g.start("admin", n.frontends.runAdmin)
	g.start("space", n.job(job{name: "space", every: nospace.Every, step: n.space.Step}))
	g.start("ca", n.job(job{name: "ca", every: time.Minute, wake: n.republish, step: n.Credentials.PublishCA}))
	n.fitness.AwaitReserve(ctx)
	g.start("batch log", n.batches.Run)
	n.awaitLookups(ctx)
	g.start("transport", n.transport.Run)
	if err := n.awaitAdmission(ctx, g); err != nil {
		return err
	}
	g.start("catalog", n.catalog.Run)
	g.start("membership of the cluster", n.awaitGone)
	if n.View() != nil && len(n.cfg.Join) > 0 {
		// A member of another cluster must not serve here: the node stops then.
		g.start("seeds", func(ctx context.Context) error { return n.catalog.Joiner.Join(ctx, n.cfg.seeds()) })
	}
	if err := n.enter(ctx); err != nil {
		return err
	}
	g.start("search", n.job(job{name: "search", every: roster.SearchEvery, step: n.peers.Search}))
	if err := n.upgrade.await(ctx); err != nil {
		return err
	}
	logEventsWindow(n.log, n.View(), n.cfg.EventsWindow)
	if lost := n.insecurity(); lost != "" {
		n.log.Warn(lost)
	}
	if err := n.startGossip(g); err != nil {
		return err
	}
	n.fitness.Boot(ctx)
	if err := ctx.Err(); err != nil {
		return err // it may have been found to be a copy meanwhile
	}
	// Not before: what a wrong clock reserves, the node goes on from for ever.
	if _, err := n.ceiling.Reserve(ctx); err != nil {
		return err
	}
	n.startFitness(g)
	n.startRetention(g)
	n.startHealing(g)
	n.startUpkeep(g)
	g.start("history", n.job(job{name: "history", every: report.HistoryEvery, step: n.Reporter.SampleHistory}))
	g.start("convergence", n.job(job{name: "convergence", every: report.ConvergenceEvery, step: n.Reporter.CheckConvergence}))
	n.startCoordinator(g)
	g.start("consumer groups", n.jobAfterHold(job{name: "consumer groups", every: groupstore.MonitorEvery, step: n.consumers.Step}))
	g.start("http", n.frontends.runHTTP)
	g.start("console", n.frontends.console.Open())
	n.cql.start(g)
	n.Readiness.serving.Store(true)
	v := n.View()
	n.metrics.info.WithLabelValues(n.Self().String(), v.Cluster.String(), n.cfg.Version).Set(1)
	return nil
}

// startHealing starts the jobs that make replicas equal, and those that move ranges.
func (n *Node) startHealing(g *group) {
	if n.Healing.hints != nil {
		g.start("hints", n.afterHold(n.Healing.hints.Run))
	}
	g.start("late", n.jobAfterHold(job{name: "late", every: replica.LateEvery, wake: n.wakeLate, step: n.late.Step}))
	g.start("returns", n.job(job{name: "returns", every: returnsEvery, step: n.Healing.noticeReturns}))
	if n.Healing.antientropy != nil {
		g.start("antientropy", n.afterHold(n.Healing.antientropy.Run))
		g.start("purge", n.jobAfterHold(job{name: "purge", every: n.cfg.antientropy().Purge.Every, step: n.Healing.antientropy.Purge}))
		g.start("recovery loss", n.afterHold(func(ctx context.Context) error {
			return n.Topology.CountRecoveryLoss(ctx, n.Healing.antientropy.CountRecoveryLoss)
		}))
	}
	if n.rebalance != nil {
		g.start("pace", n.job(job{name: "pace", every: n.cfg.coordinator().Pace.Window, step: n.keepPace}))
		g.start("rebalance", n.jobAfterHold(job{name: "rebalance", every: rebalanceEvery, wake: n.adopted, throttle: n.rebalance.Pause, step: n.rebalance.Step}))
	}
}

// startUpkeep starts the jobs that check and tidy this node's own files.
func (n *Node) startUpkeep(g *group) {
	g.start("scrub", n.job(job{name: "scrub", every: time.Minute, throttle: n.Healing.scrub.Pause, step: n.Healing.scrub.Step}))
	g.start("unreadable files", n.job(n.unreadableJob()))
	g.start("erasure", n.job(job{name: "erasure", every: time.Minute, wake: n.survey.Wake(), step: n.survey.Step}))
	g.start("names", n.job(job{name: "names", every: time.Minute, throttle: n.replica.Directory.Pause, step: n.replica.Directory.Tidy}))
	g.start("indexes", n.job(n.indexJob()))
	g.start("future timestamps", n.job(job{name: "future timestamps", every: replica.FutureEvery, step: n.watchFuture}))
}

// startFitness starts the jobs that decide whether this node may coordinate requests.
func (n *Node) startFitness(g *group) {
	g.start("clock", n.job(job{name: "clock", every: n.clock.ReserveAhead() / 8, wake: n.clock.Needed(), step: n.ceiling.Reserve}))
	g.start("disk comparison", n.job(job{name: "disk comparison", every: fitness.CompareEvery, step: n.Readiness.outlier.Compare}))
	g.start("skew", n.job(job{name: "skew", every: fitness.Every, wake: n.fitness.Wake(), step: n.fitness.Check}))
	g.start("refused", n.job(job{name: "refused", every: fitness.Every, step: n.Readiness.checkRefused}))
	g.start("first quorum", n.job(job{name: "first quorum", every: fitness.Every, step: n.Readiness.watchForQuorum}))
	g.start("confirmed time", n.job(job{name: "confirmed time", every: fitness.Every, step: n.fitness.Confirm}))
}

// startRetention starts the jobs that decide how long windows and dropped tables are kept.
func (n *Node) startRetention(g *group) {
	g.start("floors", n.jobAfterHold(job{name: "floors", every: time.Minute, step: n.advanceFloors}))
	g.start("reopen", n.jobAfterHold(job{name: "reopen", every: reopen.Every, step: n.reopener.Step}))
	g.start("undo windows", n.jobAfterHold(job{name: "undo windows", every: undo.Every, step: n.Undo.Expire}))
	g.start("disk relief", n.jobAfterHold(job{name: "disk relief", every: undo.Every, step: n.Undo.Relieve}))
}

// startCoordinator starts it, and the jobs that write through it.
func (n *Node) startCoordinator(g *group) {
	g.start("coordinator", n.coordinator.Run)
	g.start("batches", n.jobAfterHold(job{name: "batches", every: batchlog.Grace, step: n.batches.Step}))
	g.start("stream retention", n.jobAfterHold(job{name: "stream retention", every: expiry.Every, throttle: n.expirer.Pause, step: n.expirer.Step}))
	g.start("erasure steps", n.jobAfterHold(job{name: "erasure steps", every: erasures.Every, step: n.erasures.Step}))
	g.start("size limits", n.jobAfterHold(job{name: "size limits", every: sizelimit.Every, step: n.sizeLimiter.Step}))
	g.start("proposals", n.job(job{name: "proposals", every: proposalsEvery, step: n.tendProposals}))
}

func (n *Node) job(j job) func(context.Context) error {
	return func(ctx context.Context) error { return runJob(ctx, j, n.metrics, n.log) }
}

// enter makes the node a member: a restart is one already, unless it was only joining.
func (n *Node) enter(ctx context.Context) error {
	if n.View() != nil {
		return nil
	}
	if err := n.foundOrJoin(ctx); err != nil {
		return err
	}
	return n.admission.Joined(hlc.FromTime(n.wall.Now()))
}

func (n *Node) foundOrJoin(ctx context.Context) error {
	switch {
	case n.cfg.Bootstrap && !n.catalog.Rejoining():
		invitation, err := n.Credentials.Found(ctx, nil, n.env.Founded != nil)
		switch {
		case err != nil:
			return err
		case n.env.Founded != nil:
			n.env.Founded(invitation)
		case invitation.Token == "" && invitation.TokenFile == "":
			n.log.Info("other nodes need a token to join; create one with this command", "command", "dunlin node invite --data-dir "+n.cfg.DataDir)
		}
		return nil
	case n.Healing.antientropy == nil:
		return errNoJoin
	default:
		return n.catalog.Joiner.Join(ctx, n.cfg.seeds())
	}
}

// seeds completes the addresses of Join with the default port.
func (c Config) seeds() []string {
	var all []string
	for _, s := range c.Join {
		if _, _, err := net.SplitHostPort(s); err != nil {
			s = net.JoinHostPort(s, strconv.Itoa(DefaultConfig().Listen.InternodePort))
		}
		all = append(all, s)
	}
	return all
}

// startGossip begins only now: gossip is encrypted with the catalog's key.
func (n *Node) startGossip(g *group) error {
	doc := n.catalog.Document()
	m, err := membership.New(n.cfg.membership(), membership.Env{
		Self: n.Self(), Cluster: doc.Cluster, Key: doc.GossipKey, Since: doc.Version, Network: n.env.Network, Resolver: n.resolver,
		OnNotice: func(id ring.NodeID, f membership.Notice) {
			n.catalog.Learner.LearnOf(id, f.Version, f.Hash)
			n.transport.Heard(id, f.Internode)
		},
		Logger: n.log, Registerer: n.env.Registry,
	})
	if err != nil {
		return fmt.Errorf("node: gossip (listen.gossip_port): %w", err)
	}
	n.peers.UseGossip(m)
	g.start("membership", m.Run)
	return nil
}
