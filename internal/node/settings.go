package node

import (
	"cmp"
	"net"
	"runtime"
	"slices"

	"github.com/dunlindb/dunlin/antientropy"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/membership"
	"github.com/dunlindb/dunlin/internal/cluster/rebalance"
	"github.com/dunlindb/dunlin/internal/frontend/cql"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/replica/scrub"
	"github.com/dunlindb/dunlin/storage"
)

// The memory budget in sixteenths: stores live off the Go heap (with cgo), most of
// the rest is for the heap: frames, requests in flight, gossip, what is compared.
const (
	budgetParts   = 16
	storageParts  = 8 // memtables and block cache
	inFlightParts = 1 // writes admitted and not answered; as much again for stragglers
	bodiesParts   = 2 // bodies on their way in, and answers until clients have read them: for each frontend
	otherParts    = 1 // what neither knows of: stacks, the C heap's own
)

// programBytes is about how much of the executable is resident in a node at work.
const programBytes = 40 << 20

// overshootBytes is about how far a small heap passes its limit under full load, when the collector
// raises the limit so as not to run all the time. The stores leave room for that.
const overshootBytes = 12 << 20

// dataBudget is what the executable leaves of the memory budget, for the stores and the heap.
// Both have to work in the smallest budget too, so it is at least three quarters.
func (c Config) dataBudget() int64 {
	return c.Storage.MemoryBudget - min(programBytes, c.Storage.MemoryBudget/4)
}

// HeapLimit is the part of the memory budget that the Go heap may use: what
// GOMEMLIMIT should be.
func (c Config) HeapLimit() int64 {
	return c.dataBudget() / budgetParts * (budgetParts - storageParts - otherParts)
}

func (c Config) storage() storage.Config {
	s := storage.DefaultConfig()
	s.Dir = c.DataDir
	s.Durability = storage.Durability(c.Storage.Durability)
	s.SyncInterval = c.Storage.SyncInterval
	s.Memory = c.dataBudget()/budgetParts*storageParts - min(overshootBytes, c.dataBudget()/10)
	if c.Storage.MachineMemory > 0 {
		s.PageCache = max(1, c.Storage.MachineMemory-c.Storage.MemoryBudget)
	}
	s.Committers = c.Storage.Committers
	if c.Storage.DiskReserve > 0 {
		s.DiskReserve = c.Storage.DiskReserve
		s.DiskReserveGrows = false
	}
	s.QueueBytes = int(c.inFlightBytes())
	return s
}

// budgetFor is the least memory budget, in steps of 32 MiB, that gives the stores so much memory.
func (c Config) budgetFor(stores int64) int64 {
	const step = 32 << 20
	c.Storage.MemoryBudget = stores / step * step
	for c.storage().Memory < stores {
		c.Storage.MemoryBudget += step
	}
	return c.Storage.MemoryBudget
}

// outgrown names the budget that the table files need. The node stays within that budget meanwhile,
// since only a part of it would be for the files.
func (n *Node) outgrown(files, stores int64) {
	n.log.Warn("the store has too many files for memory.budget, so the node may use more, up to needed_budget: raise memory.budget to that",
		"files", files, "budget", units.FormatSize(n.cfg.Storage.MemoryBudget), "needed_budget", units.FormatSize(n.cfg.budgetFor(stores)))
}

// inFlightMax keeps what may be queued for one peer within the transport's 1 GiB. More would
// only wait longer than any timeout.
const inFlightMax = 320 << 20

func (c Config) inFlightBytes() int64 {
	return min(c.Storage.MemoryBudget/budgetParts*inFlightParts, inFlightMax)
}

func (c Config) replica() replica.Config {
	// A slot takes 8 bytes. A budget of 160 MiB has enough for a quarter of a million active streams.
	// Further slots are borrowed from the block cache.
	const budgetPerSlot, slotsMax = 512, 16 << 20
	s := replica.DefaultConfig()
	s.QueryCPUPercent = c.QueryCPUPercent
	s.NameSlots = int(min(c.Storage.MemoryBudget/budgetPerSlot, slotsMax))
	return s
}

func (c Config) coordinator() coordinator.Config {
	s := coordinator.DefaultConfig()
	s.Pace.Factor = float64(c.Rebalance.LatencyPercent) / 100
	s.WriteTimeout, s.ReadTimeout = c.Timeouts.Write, c.Timeouts.Read
	s.InFlightBytes, s.StragglerBytes = c.inFlightBytes(), c.inFlightBytes()
	s.RowBytes = c.rowBytes()
	s.MutationBytes = max(s.MutationBytes, s.RowBytes+1<<10)
	s.DrainTimeout = c.StopTimeout
	return s
}

// rowBytes bounds one row: the largest event or value, with its key and names.
func (c Config) rowBytes() int {
	return max(c.Limits.EventBytes, c.Limits.ValueBytes) + 2*c.Limits.KeyBytes + 64<<10
}

// cqlBytes limits a row, statement or batch over CQL, with its keys and encoding.
func (c Config) cqlBytes() int {
	return cmp.Or(c.Limits.CQLRowBytes, defaultCQLRowBytes) + bulk.Overhead
}

func (c Config) transport() transport.Config {
	s := transport.DefaultConfig()
	// What peers may send does not depend on this node's limits: theirs may be higher.
	s.RequestBytes = bulk.MutationMax + 63<<10
	s.ControlBytes = bulk.MutationMax + 1<<20                // anti-entropy's pieces
	s.QueueBytes = int(3*c.inFlightBytes()) + s.RequestBytes // in flight, stragglers, and bulk writes
	s.LargeBytes = max(s.LargeBytes, int(2*c.inFlightBytes()))
	// Each distant peer may have that many times the sessions of anti-entropy, whatever this node's budget.
	s.ControlCalls *= antientropy.DefaultConfig().FarSessions
	return scaleTransport(s, runtime.GOMAXPROCS(0), c.Storage.MemoryBudget)
}

// scaleTransport raises the readers and the connections to each peer as far as both the cores
// and the memory budget allow.
func scaleTransport(s transport.Config, cores int, budget int64) transport.Config {
	const (
		readersPerCore = 8 // a read that misses the caches waits for the disk
		readerBudget   = 5 << 20
		readersMax     = 1024

		coresPerConnection = 4
		connectionBudget   = 256 << 20
		connectionsMax     = 8
	)
	queuePerReader := s.ReadQueue / s.Readers
	s.Readers = max(s.Readers, int(min(int64(cores*readersPerCore), budget/readerBudget, readersMax)))
	s.ReadQueue = s.Readers * queuePerReader
	s.DataConnections = max(1, int(min(int64(cores/coresPerConnection), budget/connectionBudget, connectionsMax)))
	return s
}

// places divides the files that the process may open beside those of the stores: so
// many sixteenths are for the connections of a frontend. Half as many again may wait for
// a place, and one or two sixteenths stay for gossip and all else.
func places(sixteenths int) int { return max(8, storage.OpenFiles()/16*sixteenths) }

// connectionBytes is what an idle connection takes, with room to spare.
const connectionBytes = 64 << 10

func (c Config) catalog() catalog.Config {
	s := catalog.DefaultConfig()
	s.Name, s.ReplicationFactor = c.ClusterName, c.ReplicationFactor
	s.Zone, s.Datacenter, s.JoinBatchSize = c.Zone, c.Datacenter, c.JoinCount
	s.FormerZone, s.FormerDatacenter = c.FormerZone, c.FormerDatacenter
	s.CannotMoveRows = !c.AntiEntropy.Enabled
	s.Exposed = c.exposed()
	s.Addresses = c.addresses()
	return s
}

func (c Config) hints() hinted.Config {
	s := hinted.DefaultConfig()
	s.MaxAge, s.TargetBytes, s.TotalBytes, s.ReplayRate = c.Hints.MaxAge, c.Hints.TargetBytes, c.Hints.TotalBytes, c.Hints.ReplayRate
	s.FarReplayBytes = int(min(int64(s.FarReplayBytes), c.Storage.MemoryBudget/256))
	return s
}

// coreBytes is about what a core reads and hashes in a second.
const coreBytes = 256 << 20

// cpuPercent is the setting, or by default 3 % of one core for every two cores.
func (a AntiEntropy) cpuPercent(cores int) int {
	if a.CPUPercent > 0 {
		return a.CPUPercent
	}
	return min(3*max(cores/2, 1), 100)
}

func (c Config) antientropy() antientropy.Config {
	s := antientropy.DefaultConfig()
	s.BackgroundBytes, s.UrgentBytes = c.AntiEntropy.cpuPercent(runtime.GOMAXPROCS(0))*(coreBytes/100), int(c.Rebalance.BytesPerSecond)
	s.Purge.Lag, s.Purge.Pace, s.Purge.Skew = c.AntiEntropy.PurgeLag, c.AntiEntropy.PurgePace, c.Clock.MaxSkew
	s.MutationBytes = max(c.cqlBytes(), defaultCQLRowBytes+bulk.Overhead)
	const budgetOfSessions = 128 << 20 // Config.Sessions of them hold about a tenth of that
	s.FarSessions = int(min(c.Storage.MemoryBudget/budgetOfSessions, int64(s.FarSessions)))
	s.Purge.Every = min(s.Purge.Every, s.Purge.Lag/5)
	return s
}

func (c Config) scrub() scrub.Config {
	s := scrub.DefaultConfig()
	s.Pass = c.AntiEntropy.ScrubPass
	return s
}

func (c Config) rebalance() rebalance.Config {
	s := rebalance.DefaultConfig()
	s.GiveUp = c.Rebalance.GiveUp
	return s
}

func (c Config) membership() membership.Config {
	s := membership.DefaultConfig()
	s.Listen = c.listenAddress(c.Listen.GossipPort)
	s.Advertise = c.addresses().Gossip
	return s
}

func (c Config) cql() cql.Config {
	s := cql.DefaultConfig()
	s.Connections = min(places(2), int(c.Storage.MemoryBudget/connectionBytes))
	s.MemoryBytes = c.Storage.MemoryBudget / budgetParts * bodiesParts
	s.Statements = max(s.Statements, int(c.Storage.MemoryBudget>>20))
	s.FrameBytes = max(c.cqlBytes(), c.rowBytes())
	s.StatementTimeout, s.ReplicaTimeout = c.Timeouts.CQLStatement, c.Timeouts.CQL
	s.StopTimeout = c.StopTimeout
	return s
}

func (c Config) httpapi() httpapi.Config {
	s := httpapi.DefaultConfig()
	s.Version = c.Version
	s.Hosts = append(slices.Compact([]string{c.advertiseHost(), c.clientHost()}), c.HTTPHosts...)
	if net.ParseIP(c.Listen.Host) == nil { // 0.0.0.0 is no name of this node, unless http.hosts has it
		s.Hosts = append(s.Hosts, c.Listen.Host)
	}
	s.EventBytes, s.ValueBytes, s.KeyBytes = c.Limits.EventBytes, c.Limits.ValueBytes, c.Limits.KeyBytes
	s.MaxFuture, s.WriteTimeout, s.StopTimeout = c.Limits.EventsMaxFuture, c.Timeouts.Write, c.StopTimeout
	s.MaxSeries = c.QueryMaxSeries
	s.Connections = min(places(4), int(c.Storage.MemoryBudget/connectionBytes))
	s.MemoryBytes = c.Storage.MemoryBudget / budgetParts * bodiesParts
	// A replica's write queue has inFlightBytes, and takes the large batches of three coordinators.
	s.Bulk.GrowthBytes = int(min(c.inFlightBytes()/4, int64(s.Bulk.Batches*s.Bulk.BatchBytes)))
	s.Tail.KeptBytes = min(s.Tail.KeptBytes, c.Storage.MemoryBudget/budgetParts/2)
	s.Tail.FarPageBytes = int(min(int64(s.Tail.FarPageBytes), c.Storage.MemoryBudget/1024))
	return s
}
