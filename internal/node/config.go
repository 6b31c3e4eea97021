package node

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/invite"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/ring"
)

// Config is everything that a node's operator can choose. Package config
// fills it from a file, the environment and flags.
type Config struct {
	ClusterName       string        // given at bootstrap; a label, the UUID is the identity
	DataDir           string        // holds the three stores
	Zone              string        // failure zone (rack, availability zone); empty: as before, or rack1
	Datacenter        string        // datacenter of NetworkTopologyStrategy; empty: as before, or datacenter1
	Bootstrap         bool          // found a new cluster when the data directory is empty
	Join              []string      // members to ask for membership, host[:7481]
	JoinToken         string        // proves that this node may join; of the founder: the first invitation
	JoinTokenFile     string        // has it instead, and is good at all members that are given the file too
	JoinCount         int           // nodes that join in one step, this one included
	ReplicationFactor int           // of the built-in keyspace; used at bootstrap only
	Insecure          bool          // serve clients on the network without TLS; found a cluster without logins
	InsecureInDoubt   bool          // Insecure comes from a variable that may be meant for clients
	StopTimeout       time.Duration // how long a graceful stop may drain
	ShutdownDelay     time.Duration // how long a graceful stop serves on, not ready, before that
	SlowRequest       time.Duration // a request that takes longer is logged; 0: none is

	Listen      Listen
	Advertise   Advertise
	TLS         TLS
	Storage     Storage
	Clock       Clock
	Hints       Hints
	AntiEntropy AntiEntropy
	Rebalance   Rebalance
	Limits      Limits
	Timeouts    Timeouts
	HTTPHosts   []string // names by which clients may call this node, beside its own

	// InternodeCompression compresses the rows that this node sends to other nodes.
	InternodeCompression bool

	// ConsoleData serves the data API and CQL on the admin port.
	ConsoleData bool
	// ConsoleRemoteData lets other machines use the data API and CQL on the admin port of an open cluster.
	ConsoleRemoteData bool

	// QueryCPUPercent is the share of the cores that this node's replica gives to queries; 0 is the default.
	QueryCPUPercent int
	// QueryMaxSeries limits the result of a metric query that this node coordinates.
	QueryMaxSeries int

	// EventsWindow is the width of the time windows of dunlin.events in a cluster that this node
	// bootstraps; 0: schema.EventsWindow. A member uses its cluster's width.
	EventsWindow time.Duration

	// UndoWindow is how long a table that is dropped or truncated through this node can be undropped; 0: it cannot.
	UndoWindow time.Duration

	// MetricsMaxTables is how many tables get their own series in metrics. The rest share one set.
	MetricsMaxTables int
	// MetricsPublic serves the metrics of a protected cluster without a login.
	MetricsPublic bool

	// FormerZone and FormerDatacenter are what release 0.2 read where the settings file has Zone
	// and Datacenter; empty: the same. A member that was placed there stays there.
	FormerZone, FormerDatacenter string

	Version string // of the binary, for /v1/status
}

// Listen is where a node listens: one host, five ports.
type Listen struct {
	Host          string
	HTTPPort      int
	InternodePort int
	GossipPort    int // TCP and UDP
	AdminPort     int
	CQLPort       int
}

// TLS is a certificate of one's own for clients, in the place of one by the cluster's authority.
type TLS struct {
	CertFile, KeyFile string
}

// Storage chooses durability and memory.
type Storage struct {
	Durability    string        // "sync": acknowledged means fsynced; "periodic": synced every SyncInterval
	SyncInterval  time.Duration // for periodic
	MemoryBudget  int64         // bytes for the whole node
	MachineMemory int64         // bytes of the machine or cgroup; 0: unknown
	Committers    int           // 0: one per four cores
	DiskReserve   int64         // bytes kept free for compactions; 0: it grows with the store
}

// Clock bounds how far clocks may differ.
type Clock struct {
	MaxSkew time.Duration
	Trust   bool // any time that most machines have is taken at once, also for deletion
}

// Hints is what is kept for replicas that missed writes.
type Hints struct {
	Enabled     bool
	MaxAge      time.Duration // of hints that only help convergence
	TargetBytes int64         // of them, for one node
	TotalBytes  int64         // of them, for all nodes
	ReplayRate  int64         // bytes a second
}

// Rebalance is how data is moved when nodes come and go.
type Rebalance struct {
	GiveUp         time.Duration // after a node that joins has not answered for so long, its change is aborted
	BytesPerSecond int64         // most that a node which takes ranges over is filled with
	// LatencyPercent is how long the p99 of requests may be meanwhile, in
	// percent of what is usual; 0: however long.
	LatencyPercent int
}

// AntiEntropy is how hard replicas are kept equal in the background.
type AntiEntropy struct {
	Enabled    bool
	CPUPercent int // of one core, at most; more while something is urgent. 0: by the number of cores
	// PurgeLag is how long writes may be under way: deletions and expired data are
	// kept for more than twice as long. PurgePace is the least time between two
	// purges of a range.
	PurgeLag, PurgePace time.Duration
	// ScrubPass is how long reading everything once takes, to find data that rots.
	ScrubPass time.Duration
}

// Limits bounds what clients may send.
type Limits struct {
	EventBytes      int
	ValueBytes      int
	KeyBytes        int
	CQLRowBytes     int           // a row, statement or batch over CQL; 0: the default
	EventsMaxFuture time.Duration // how far ahead an event's time may lie
}

// Timeouts are the deadlines of requests that name none.
type Timeouts struct {
	Write time.Duration
	Read  time.Duration
	CQL   time.Duration // of replicas, each time that a statement asks them
	// CQLStatement is for all of a statement; 0: a little less than its driver waits.
	CQLStatement time.Duration
}

// defaultCQLRowBytes is what Cassandra accepts by default.
const defaultCQLRowBytes = 16 << 20

// DefaultConfig returns the settings of a node that is told nothing else.
func DefaultConfig() Config {
	return Config{
		ClusterName:       "dunlin",
		DataDir:           "./dunlin-data",
		ReplicationFactor: 3,
		JoinCount:         1,
		MetricsMaxTables:  50,
		ConsoleData:       true,
		UndoWindow:        24 * time.Hour,
		StopTimeout:       15 * time.Second,
		SlowRequest:       time.Second,
		Listen: Listen{
			Host: "127.0.0.1", HTTPPort: 7480, InternodePort: 7481, GossipPort: 7482, AdminPort: 7483, CQLPort: 9042,
		},
		Storage: Storage{Durability: "sync", SyncInterval: 5 * time.Millisecond, MemoryBudget: 160 << 20},
		Clock:   Clock{MaxSkew: 5 * time.Second},

		QueryCPUPercent: 25,
		QueryMaxSeries:  query.DefaultMaxSeries,

		InternodeCompression: true,

		Hints:       Hints{Enabled: true, MaxAge: 3 * time.Hour, TargetBytes: 2 << 30, TotalBytes: 8 << 30, ReplayRate: 16 << 20},
		Rebalance:   Rebalance{GiveUp: 10 * time.Minute, BytesPerSecond: 64 << 20, LatencyPercent: 200},
		AntiEntropy: AntiEntropy{Enabled: true, PurgeLag: 5 * time.Minute, PurgePace: 10 * time.Minute, ScrubPass: 7 * 24 * time.Hour},
		Limits:      Limits{EventBytes: 1 << 20, ValueBytes: 1 << 20, KeyBytes: 1 << 10, CQLRowBytes: defaultCQLRowBytes, EventsMaxFuture: time.Hour},
		Timeouts:    Timeouts{Write: 5 * time.Second, Read: 10 * time.Second, CQL: 1800 * time.Millisecond},
	}
}

// FieldError is a setting with a bad value. Field is the setting's key as in
// the configuration file.
type FieldError struct {
	Field  string
	Reason string
}

func (e *FieldError) Error() string {
	return e.Field + ": " + e.Reason
}

// Validate reports every bad setting by its key (each a *FieldError, joined).
func (c Config) Validate() error {
	var errs []error
	bad := func(field, format string, args ...any) {
		errs = append(errs, &FieldError{Field: field, Reason: fmt.Sprintf(format, args...)})
	}
	if c.DataDir == "" {
		bad("data_dir", "is empty: name a directory")
	}
	if c.ClusterName == "" {
		bad("cluster_name", "is empty")
	}
	if c.Bootstrap && len(c.Join) > 0 {
		bad("bootstrap", "give either bootstrap (create a new cluster) or join (join an existing one), not both")
	}
	for _, address := range c.Join {
		if address == "" || strings.ContainsAny(address, "/ ") {
			bad("join", "has %q: give a host, or host:port with the internode port", address)
		}
	}
	if c.JoinToken != "" {
		if _, err := invite.ReadToken(c.JoinToken); err != nil {
			bad("join_token", "cannot be used: %v", err)
		}
		if c.JoinTokenFile != "" {
			bad("join_token_file", "give either join_token (DUNLIN_JOIN_TOKEN) or join_token_file, not both")
		}
	}
	if r := c.Rebalance.BytesPerSecond; r < 64<<10 || r > 1<<40 {
		bad("rebalance.bytes_per_second", "is %d: give 64KiB to 1TiB", r)
	}
	if p := c.Rebalance.LatencyPercent; p != 0 && (p < 120 || p > 10_000) {
		bad("rebalance.latency_percent", "is %d: give 120 to 10000, or 0 to turn the throttle off", p)
	}
	if p := c.QueryCPUPercent; p < 0 || p > 100 {
		bad("query.cpu_percent", "is %d: give 1 to 100, percent of all cores", p)
	}
	if n := c.QueryMaxSeries; n < 1 || n > logql.MaxCells {
		bad("query.max_series", "is %d: give 1 to %d", n, logql.MaxCells)
	}
	if c.JoinCount < 1 || c.JoinCount > 64 {
		bad("join_count", "is %d: give 1 to 64", c.JoinCount)
	}
	if c.ReplicationFactor < 1 || c.ReplicationFactor > ring.FactorMax {
		bad("replication_factor", "is %d: give 1 to %d", c.ReplicationFactor, ring.FactorMax)
	}
	if n := c.Limits.CQLRowBytes; n != 0 && (n < 64<<10 || n > bulk.RowMax) {
		bad("limits.cql_row_bytes", "is %d bytes: give 64KiB to %dMiB", n, bulk.RowMax>>20)
	}
	if d := c.ShutdownDelay; d < 0 || d > 10*time.Minute {
		bad("shutdown.delay", "is %s: give 0s to 10m", units.FormatDuration(d))
	}
	if d := c.SlowRequest; d < 0 || d > time.Hour {
		bad("log.slow_request", "is %s: give 0s to 1h", units.FormatDuration(d))
	}
	if c.MetricsMaxTables < 0 {
		bad("metrics.max_tables", "is %d: give 0 or more", c.MetricsMaxTables)
	}
	c.validateNames(bad)
	c.validateListen(bad)
	c.validateAdvertise(bad)
	c.validateBounds(bad)
	c.validateTables(bad)
	if len(errs) == 0 {
		return c.validateComponents()
	}
	return errors.Join(errs...)
}

func (c Config) validateNames(bad func(string, string, ...any)) {
	for _, n := range []struct{ key, name string }{{"cluster_name", c.ClusterName}, {"zone", c.Zone}, {"datacenter", c.Datacenter}} {
		if len(n.name) > document.NameMax {
			bad(n.key, "has %d bytes: give 1 to %d", len(n.name), document.NameMax)
		}
	}
}

func (c Config) validateListen(bad func(string, string, ...any)) {
	if c.Listen.Host == "" {
		bad("listen.host", "is empty: give an address")
	}
	if err := checkHost(c.Listen.Host); err != nil {
		bad("listen.host", "%v", err)
	}
	if (c.TLS.CertFile == "") != (c.TLS.KeyFile == "") {
		bad("tls.cert_file", "must be set together with tls.key_file: give both, or neither")
	}
	ports := map[int]string{}
	for _, p := range []struct {
		key  string
		port int
	}{
		{"listen.http_port", c.Listen.HTTPPort}, {"listen.internode_port", c.Listen.InternodePort},
		{"listen.gossip_port", c.Listen.GossipPort}, {"listen.admin_port", c.Listen.AdminPort}, {"listen.cql_port", c.Listen.CQLPort},
	} {
		if p.port < 1 || p.port > 65535 {
			bad(p.key, "is %d: give 1 to 65535", p.port)
		}
		if other, taken := ports[p.port]; taken {
			bad(p.key, "is %d, which %s already uses", p.port, other)
		}
		ports[p.port] = p.key
	}
}

func (c Config) validateTables(bad func(string, string, ...any)) {
	if d := c.UndoWindow; d < 0 || d > 365*24*time.Hour {
		bad("tables.undo_window", "is %s: give at most 365d, or 0 to turn undo off", units.FormatDuration(d))
	}
	if err := checkEventsWindow(c.EventsWindow); err != nil {
		bad("events.window", "%v", err)
	}
}

func (c Config) validateBounds(bad func(string, string, ...any)) {
	if d := c.Storage.Durability; d != "sync" && d != "periodic" {
		bad("storage.durability", "is %q: give sync or periodic", d)
	}
	if r := c.Storage.DiskReserve; r != 0 && r < 16<<20 {
		bad("storage.disk_reserve", "is %d bytes: give at least 16MiB, or 0 for a reserve that grows with the data", r)
	}
	if c.Storage.MemoryBudget < 64<<20 {
		bad("memory.budget", "is %d bytes: give at least 64MiB", c.Storage.MemoryBudget)
	}
	for _, n := range []struct {
		key         string
		value, most int64
	}{
		{"hints.target_bytes", c.Hints.TargetBytes, 1 << 40},
		{"hints.total_bytes", c.Hints.TotalBytes, 1 << 42},
		{"hints.replay_rate", c.Hints.ReplayRate, 1 << 40},
	} {
		if n.value < 1<<20 || n.value > n.most {
			bad(n.key, "is %d bytes: give 1MiB to %d", n.value, n.most)
		}
	}
	if p := c.AntiEntropy.CPUPercent; p < 0 || p > 100 {
		bad("antientropy.cpu_percent", "is %d: give 1 to 100, percent of one core, or 0 to follow the number of cores", p)
	}
	if d := c.Timeouts.CQLStatement; d < 0 || d > time.Hour {
		bad("timeouts.cql_statement", "is %s: give at most 1h, or 0s to follow the default timeout of each client's driver", units.FormatDuration(d))
	}
	if lag, least := c.AntiEntropy.PurgeLag, max(2*c.Clock.MaxSkew, 2*c.Timeouts.Write, 2*c.Timeouts.CQL); lag < least || lag > 24*time.Hour {
		bad("antientropy.purge_lag", "is %s: give %s (twice clock.max_skew, timeouts.write and timeouts.cql) to 24h",
			units.FormatDuration(lag), units.FormatDuration(least))
	}
	if c.Storage.Committers < 0 || c.Storage.Committers > 64 {
		bad("storage.committers", "is %d: give 0 (one per four cores) to 64", c.Storage.Committers)
	}
	for _, d := range []struct {
		key   string
		value time.Duration
		most  time.Duration
	}{
		{"storage.sync_interval", c.Storage.SyncInterval, 10 * time.Second},
		{"clock.max_skew", c.Clock.MaxSkew, time.Hour},
		{"rebalance.give_up", c.Rebalance.GiveUp, 7 * 24 * time.Hour},
		{"antientropy.purge_pace", c.AntiEntropy.PurgePace, 30 * 24 * time.Hour},
		{"antientropy.scrub_pass", c.AntiEntropy.ScrubPass, 365 * 24 * time.Hour},
		{"hints.max_age", c.Hints.MaxAge, 30 * 24 * time.Hour},
		{"events.max_future", c.Limits.EventsMaxFuture, 365 * 24 * time.Hour},
		{"timeouts.write", c.Timeouts.Write, 10 * time.Minute},
		{"timeouts.read", c.Timeouts.Read, 10 * time.Minute},
		{"timeouts.cql", c.Timeouts.CQL, 10 * time.Minute},
		{"stop_timeout", c.StopTimeout, 10 * time.Minute},
	} {
		if d.value <= 0 || d.value > d.most {
			bad(d.key, "is %s: give more than 0 and at most %s", units.FormatDuration(d.value), units.FormatDuration(d.most))
		}
	}
	for _, n := range []struct {
		key         string
		value, most int
	}{
		{"limits.event_bytes", c.Limits.EventBytes, 16 << 20},
		{"limits.value_bytes", c.Limits.ValueBytes, 16 << 20},
		{"limits.key_bytes", c.Limits.KeyBytes, 32<<10 - 16}, // two keys and their lengths fit a partition key
	} {
		if n.value < 1 || n.value > n.most {
			bad(n.key, "is %d bytes: give 1 to %d", n.value, n.most)
		}
	}
}

// listenAddress joins the host that this node listens on with a port.
func (c Config) listenAddress(port int) string {
	return net.JoinHostPort(c.Listen.Host, strconv.Itoa(port))
}

// reachable names the setting by which other machines reach this node; empty: they do not.
func (c Config) reachable() string {
	switch {
	case !isLoopback(c.Listen.Host):
		return "listen.host is " + c.Listen.Host
	case !isLoopback(c.advertiseHost()):
		return "advertise.host is " + c.Advertise.Host
	case !isLoopback(c.clientHost()):
		return "advertise.client_host is " + c.Advertise.ClientHost
	}
	return ""
}

// exposed says why this node must not be a member of an open cluster; empty: it may be.
func (c Config) exposed() string {
	if c.Insecure {
		return ""
	}
	return c.reachable()
}

func isLoopback(host string) bool {
	if host == "localhost" {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}
