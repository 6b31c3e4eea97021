package report

import (
	"time"

	"github.com/dunlindb/dunlin/antientropy"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator/tablemetrics"
	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/cluster/copyguard"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/membership"
	"github.com/dunlindb/dunlin/internal/cluster/rebalance"
	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/diagnose/rejects"
	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/diagnose/traffic"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/node/topology"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// Env is what a Reporter reads of the node around it.
type Env struct {
	members.Cluster
	// Facts is called once for each report of this node, since it may wait briefly for the disk.
	Facts    func() Facts
	Started  time.Time
	Physical func() time.Time // the system time
	Now      func() time.Time // the time that the node trusts
	Panics   *panics.Guard

	Catalog   Catalog
	Roster    Roster
	Transport Transport
	Consumers Consumers
	Topology  *topology.Manager
	Erasures  func() doctor.Erasures

	Disk    Disk
	Engine  *storage.Engine
	Replica *replica.Replica
	Labels  *diskwatch.Figure[doctor.Label] // keeps the count of labels, which reads the disk
	Samples *staleness.Recorder
	Tables  *tablemetrics.Set
	Traffic *traffic.Meter
	Rejects *rejects.Recorder

	// These are nil if the part is turned off.
	Hints       *hinted.Handoff
	AntiEntropy *antientropy.AntiEntropy
	Rebalance   *rebalance.Driver
}

// Facts is what a node says of itself at one moment.
type Facts struct {
	Version, DataDir string
	EventsWindow     time.Duration     // the setting events.window
	Settings         map[string]string // that should be equal on all members

	Unready     []string
	Stalled     error
	Insecurity  string
	Clock       doctor.Clock
	Certificate *doctor.Certificate
	LastCrash   *panics.Crash // nil: there is none to report
	LostWrites  copyguard.LostWrites
	DiskSpeed   diskwatch.State
	Retention   doctor.Retention
}

// Disk is this node's volume. Its methods give the last figures if the disk holds them up.
type Disk interface {
	Usage() (storage.DiskUsage, error)
	Stored() uint64
	Quarantined() []admin.Quarantined
}

// Catalog is *catalog.Catalog.
type Catalog interface {
	Document() *document.Document
	Moved() *document.Moved
}

// Roster is *roster.Roster.
type Roster interface {
	Reachable(ring.NodeID) bool
	Gossiped(ring.NodeID) membership.Status
}

// Transport is *transport.Transport.
type Transport interface {
	Status() []transport.PeerStatus
}

// Consumers is *groupstore.Monitor.
type Consumers interface {
	Groups() []client.Group
}
