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
	return report.New(report.Env{
		Cluster: n.cluster, Facts: n.facts, Started: n.started, Physical: n.env.Physical, Now: n.wall.Now, Panics: n.panics,
		Catalog: n.catalog, Roster: n.peers, Transport: n.transport, Consumers: n.consumers, Topology: n.Topology, Erasures: n.runningErasures,
		Disk: reportedDisk{n}, Engine: n.engine, Replica: n.replica, Labels: diskwatch.NewFigure[doctor.Label](n.diskWatch, n.panics),
		Samples: n.staleness, Tables: n.metrics.tables, Traffic: n.metrics.traffic, Rejects: n.rejects,
		Hints: n.Healing.hints, AntiEntropy: n.Healing.antientropy, Rebalance: n.rebalance,
	})
}

func (n *Node) facts() report.Facts {
	// These two read files. They come first, so that DiskSpeed shows it if the disk holds them up.
	certificate := n.certificateReport()
	crash := n.crashes.Last()
	return report.Facts{
		Version:      n.cfg.Version,
		DataDir:      n.dataDir,
		EventsWindow: n.cfg.EventsWindow,
		Settings:     n.cfg.sharedSettings(),
		Unready:      n.Readiness.Unready(),
		Stalled:      n.ceiling.Stalled(),
		Insecurity:   n.insecurity(),
		Clock:        n.fitness.Report(),
		Certificate:  certificate,
		LastCrash:    crash,
		LostWrites:   n.admission.LostWrites(),
		DiskSpeed:    n.diskWatch.State(),
		Retention:    n.retentionReport(),
	}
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
