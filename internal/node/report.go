package node

import (
	"crypto/tls"
	"path/filepath"

	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/node/report"
)

// newReporter builds what describes this node and its cluster to operators.
func (n *Node) newReporter() *report.Reporter {
	env := report.Env{
		Self: n.Self(), Version: n.cfg.Version, DataDir: absolute(n.cfg.DataDir), Started: n.started,
		Physical: n.env.Physical, Now: n.wall.Now, View: n.View, Document: n.catalog.Document, Panics: n.panics,
		Call: n.transport.ControlTo, Peers: n.transport.Status, Gossip: n.peers.Gossiped,
		Reachable: n.peers.Reachable, Alive: n.peers.AliveOrSelf, Progress: n.Topology.Progress,
		Unready: n.Readiness.Unready, Stalled: n.ceiling.Stalled, Insecurity: n.insecurity, Clock: n.fitness.Report, Certificate: n.certificateReport, LastCrash: n.crashes.Last,
		Disk: reportedDisk{n.engine.Repairer, n.engine.Disk, n.figures.volume}, DiskSpeed: n.diskWatch.State,
		Stored: n.rowBytes, Quarantined: n.Healing.quarantined, Abstains: n.replica.Abstentions.Until, Retention: n.retentionReport,
		Samples: n.staleness, Traffic: n.metrics.traffic, Groups: n.consumers.Groups, Moved: n.catalog.Moved, Cursor: n.engine.Cursor,
		Rejects:    n.rejects,
		Future:     n.replica.Future.Findings,
		LostWrites: n.admission.LostWrites,
		Labels:     diskwatch.NewFigure[doctor.Label](n.diskWatch, n.panics),
		Settings:   n.cfg.sharedSettings(), EventsWindow: n.cfg.EventsWindow,
	}
	if n.Healing.hints != nil {
		env.Hints = n.Healing.hints.Status
	}
	if n.Healing.antientropy != nil {
		env.AntiEntropy = n.Healing.antientropy.Status
		env.Move = n.rebalance.State
	}
	return report.New(env)
}

func (n *Node) certificateReport() *doctor.Certificate {
	if n.cfg.TLS.CertFile == "" {
		return nil
	}
	c, _, err := n.figures.certificate.Get(func() (*tls.Certificate, error) {
		defer n.diskWatch.Begin(&diskwatch.Operation{Kind: "read", Path: n.cfg.TLS.CertFile}).End()
		return n.frontends.keeper.Certificate()
	})
	if err != nil || c == nil {
		return nil // the node would not have started, and keeps the last good files
	}
	return &doctor.Certificate{File: absolute(n.cfg.TLS.CertFile), Left: c.Leaf.NotAfter.Sub(n.wall.Now())}
}

// absolute makes a path usable in a command that runs in another directory.
func absolute(path string) string {
	if whole, err := filepath.Abs(path); err == nil {
		return whole
	}
	return path
}
