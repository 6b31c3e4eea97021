package node

import (
	"crypto/tls"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/storage"
)

// figures are all that the scrape, the status and the report say of this node and that the disk can
// hold up, but for the collectors of diskRegisterer. The rest comes from memory, under mutexes that
// no disk operation holds.
type figures struct {
	volume      *diskwatch.Figure[storage.DiskUsage]
	stored      *diskwatch.Figure[uint64]
	status      *diskwatch.Figure[statusSizes]
	tables      *diskwatch.Figure[storage.Stats] // for the scrape, which also has offline tables
	certificate *diskwatch.Figure[*tls.Certificate]
}

func newFigures(w *diskwatch.Watch, guard *panics.Guard) figures {
	return figures{
		volume:      diskwatch.NewFigure[storage.DiskUsage](w, guard),
		stored:      diskwatch.NewFigure[uint64](w, guard),
		status:      diskwatch.NewFigure[statusSizes](w, guard),
		tables:      diskwatch.NewFigure[storage.Stats](w, guard),
		certificate: diskwatch.NewFigure[*tls.Certificate](w, guard),
	}
}

// diskRegisterer is for packages whose collectors ask a store, or read a file.
func (n *Node) diskRegisterer() prometheus.Registerer {
	return n.diskWatch.Registerer(n.env.Registry, n.panics)
}

// reportedDisk is the disk as the node's report sees it.
type reportedDisk struct{ n *Node }

// Usage is the last known state of the volume. Its Total is 0 if there is none.
func (d reportedDisk) Usage() (storage.DiskUsage, error) {
	usage, _, err := d.n.figures.volume.Get(d.n.engine.Disk.Usage)
	return usage, err
}

// Stored is about how many bytes the rows take.
func (d reportedDisk) Stored() uint64 { return d.n.rowBytes() }

// Quarantined lists the ranges of which something could not be read.
func (d reportedDisk) Quarantined() []admin.Quarantined { return d.n.Healing.quarantined() }

// rowBytes is about how much is stored; 0 if that is not known.
func (n *Node) rowBytes() uint64 {
	bytes, _, _ := n.figures.stored.Get(func() (uint64, error) {
		s, err := n.engine.Estimator.Stats(nil)
		return s.Bytes, err
	})
	return bytes
}
