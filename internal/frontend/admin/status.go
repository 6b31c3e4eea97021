package admin

import (
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
)

// Status is what a node knows of itself and its cluster.
type Status struct {
	Cluster        string   `json:"cluster"`
	ClusterID      string   `json:"cluster_id"`
	Generation     uint64   `json:"generation"`
	CatalogVersion uint64   `json:"catalog_version"`
	Node           string   `json:"node"` // this node
	Version        string   `json:"version"`
	Boot           uint64   `json:"boot"` // number of this start
	UptimeSeconds  float64  `json:"uptime_seconds"`
	Protected      bool     `json:"protected"` // clients have to log in
	Ready          bool     `json:"ready"`
	Unready        []string `json:"unready,omitempty"` // why not
	// Unconfirmed says that this node reaches no majority of the voters, so it may have missed changes.
	// A node notices that only after seconds: to be sure, ask with ?confirmed=true.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// FeatureLevel is the cluster's. It is below SupportedFeatureLevel, which is this node's,
	// until all members have been upgraded.
	FeatureLevel          int `json:"feature_level"`
	SupportedFeatureLevel int `json:"supported_feature_level"`
	// RangesWithoutQuorum: in at least one keyspace, as this node reaches their replicas.
	RangesWithoutQuorum int `json:"ranges_without_quorum,omitempty"`
	// Warnings are what an operator should do something about, such as keyspaces that want
	// more replicas than there are nodes, each with what can be done.
	Warnings  []string   `json:"warnings,omitempty"`
	Members   []Member   `json:"members"`
	Keyspaces []Keyspace `json:"keyspaces,omitempty"`
	// Availability is set only with members=all, and only while a member is down, or refuses reads or writes.
	Availability *doctor.Availability `json:"availability,omitempty"`
	// Convergence is set only with members=all.
	Convergence *staleness.Convergence `json:"convergence,omitempty"`
	// Change is the change of the layout on its way.
	Change *client.ChangeProgress `json:"change,omitempty"`
	// ReplicationChanges are those that are copying, and then the queue in its order.
	ReplicationChanges []client.ReplicationChange `json:"replication_changes,omitempty"`
	// Replacing is the member whose ranges the next node that joins takes.
	Replacing  string     `json:"replacing,omitempty"`
	Removed    []Removed  `json:"removed,omitempty"` // they cannot come back
	Recoveries []Recovery `json:"recoveries,omitempty"`
	Storage    Storage    `json:"storage"`
	Tables     []Table    `json:"tables"`
	// LastBackup is the last backup of the whole cluster, if one was recorded.
	LastBackup *client.LastBackup `json:"last_backup,omitempty"`
	// NextCA is when a new CA takes over, if a rotation is pending.
	NextCA *time.Time `json:"next_ca,omitempty"`
}

// Keyspace says where the replicas of a keyspace are now. Replicas that are still being copied do not count.
type Keyspace struct {
	Name     string               `json:"name"`
	Strategy string               `json:"strategy"`
	Replicas []DatacenterReplicas `json:"replicas"` // for every datacenter, by name
}

// DatacenterReplicas is how many replicas of a range a datacenter holds. Min and Max differ under
// SimpleStrategy, which places replicas without regard to datacenters.
type DatacenterReplicas struct {
	Datacenter string `json:"datacenter"`
	Min        int    `json:"min"`
	Max        int    `json:"max"`
}

// Removed is a node that was a member.
type Removed struct {
	ID             string `json:"id"`
	Kind           string `json:"kind"` // of the change that took it out
	CatalogVersion uint64 `json:"catalog_version"`
}

// Recovery is a time when a majority of the members was given up for lost.
type Recovery struct {
	Generation uint64    `json:"generation"` // since then
	At         time.Time `json:"at"`
	By         string    `json:"by"` // the node that was asked for it
	Survivors  []string  `json:"survivors"`
	Reason     string    `json:"reason"`
}

// Member is one node of the cluster as this node sees it.
type Member struct {
	ID         string     `json:"id"`
	HTTP       string     `json:"http"`
	Internode  string     `json:"internode"`
	Gossip     string     `json:"gossip"`
	Admin      string     `json:"admin"`
	Zone       string     `json:"zone"`
	Datacenter string     `json:"datacenter"`
	State      string     `json:"state"`
	Voter      bool       `json:"voter"`
	Self       bool       `json:"self,omitempty"`
	Alive      bool       `json:"alive"`
	Since      *time.Time `json:"since,omitempty"` // of the last change of Alive, as gossip saw it
	Detail     string     `json:"detail,omitempty"`
	// The ranges that the member owns, and the ranges of which it holds a replica in any keyspace.
	RangesOwned  int `json:"ranges_owned"`
	ReplicasHeld int `json:"replicas_held"`

	// The fields below are set only with members=all, and as far as the member reports them.
	Version       string     `json:"version,omitempty"`
	UptimeSeconds float64    `json:"uptime_seconds,omitempty"`
	Ready         *bool      `json:"ready,omitempty"`
	Disk          *Disk      `json:"disk,omitempty"`
	HintsHeld     *HintCount `json:"hints_held,omitempty"`    // by it, for others
	HintsPending  *HintCount `json:"hints_pending,omitempty"` // for it, on the members that report
	// LostSyncedWrites is absent unless it has come back without synced writes that it had acknowledged.
	LostSyncedWrites *LostSyncedWrites `json:"lost_synced_writes,omitempty"`
}

// LostSyncedWrites counts the starts at which a member's disk had lost synced writes.
type LostSyncedWrites struct {
	Count      int64   `json:"count"`
	AgeSeconds float64 `json:"age_seconds"` // of the last one
}

// Disk is a member's data and volume. TotalBytes is 0 if the volume is unknown.
type Disk struct {
	StoredBytes uint64 `json:"stored_bytes"`
	FreeBytes   uint64 `json:"free_bytes"`
	TotalBytes  uint64 `json:"total_bytes"`
}

// HintCount is a number of hints, and their size.
type HintCount struct {
	Hints int64 `json:"hints"`
	Bytes int64 `json:"bytes"`
}

// Storage is what this node keeps on disk.
type Storage struct {
	Bytes        uint64 `json:"bytes"`
	RowsEstimate uint64 `json:"rows_estimate"`
}

// Table is one table, with this node's share of it.
type Table struct {
	Name             string     `json:"name"`
	Bytes            uint64     `json:"bytes"` // on this node's disk, with rows that are only in the log
	Windows          int        `json:"windows,omitempty"`
	WindowSeconds    int64      `json:"window_seconds,omitempty"`
	RetentionSeconds int64      `json:"retention_seconds,omitempty"` // 0: unlimited
	Floor            *time.Time `json:"floor,omitempty"`             // nothing from before is kept
	Sloppy           bool       `json:"sloppy"`                      // other nodes may stand in for replicas that are not alive
	ReadRepair       string     `json:"read_repair"`                 // blocking, async or off
	// Coordinated counts the rows of the requests that this node has coordinated.
	Coordinated RowCounts `json:"coordinated_rows"`
	// Reopening says that the retention period was lengthened or lifted, and Floor has yet to move back.
	Reopening bool `json:"reopening,omitempty"`
	// ReopeningWaitsFor names what holds that up; it is empty if the node knows of nothing.
	ReopeningWaitsFor string `json:"reopening_waits_for,omitempty"`
	// RetentionSuspended says that the period deletes nothing until it is set again, since a recovery or a node restore.
	RetentionSuspended bool `json:"retention_suspended,omitempty"`
	// SizeLimit is nil if the table has none.
	SizeLimit *client.SizeLimit `json:"size_limit,omitempty"`
}

// RowCounts are the rows of a table that a node has written and read as coordinator, since it started.
type RowCounts struct {
	Written uint64 `json:"written"`
	Read    uint64 `json:"read"`
}

// Hints is what a node keeps for others that missed writes.
type Hints struct {
	Enabled bool         `json:"enabled"`
	Targets []HintTarget `json:"targets"`
}

// HintTarget is what is kept for one node. Counted hints made an acknowledgement
// true (levels any and sloppy) and are never dropped.
type HintTarget struct {
	Node    string    `json:"node"`
	Alive   bool      `json:"alive"`
	Plain   HintQueue `json:"plain"`
	Counted HintQueue `json:"counted"`
}

// HintQueue is one queue of hints.
type HintQueue struct {
	Hints            int64      `json:"hints"`
	Rows             int64      `json:"rows"`
	Bytes            int64      `json:"bytes"`
	Oldest           *time.Time `json:"oldest,omitempty"` // when it was kept
	Replaying        bool       `json:"replaying"`
	Replayed         int64      `json:"replayed"` // hints, since the start of this node
	BytesPerSecond   float64    `json:"bytes_per_second,omitempty"`
	RemainingSeconds float64    `json:"remaining_seconds,omitempty"` // at that rate; 0: unknown
	DamagedHints     int64      `json:"damaged_hints,omitempty"`     // of the hints: they cannot be read
	LastError        string     `json:"last_error,omitempty"`        // why the last replay stopped
}

// Repair is what anti-entropy has done on this node, and has before it.
type Repair struct {
	Enabled bool `json:"enabled"`
	// Round counts the times that every range was verified with every peer. Of the
	// present one Verified of Ranges (by keyspace and peer) are done.
	Round            uint64        `json:"round"`
	Started          *time.Time    `json:"started,omitempty"` // of the present round
	Verified         int           `json:"verified"`
	Ranges           int           `json:"ranges"`
	RemainingSeconds float64       `json:"remaining_seconds,omitempty"` // an estimate; 0: unknown
	Tables           []TableRepair `json:"tables"`
	Purge            Purge         `json:"purge"`
	Quarantined      []Quarantined `json:"quarantined,omitempty"`
	Scrub            Scrub         `json:"scrub"`
	// Requested is absent until POST /v1/repair has been called since the node's start.
	Requested *RequestedRepair `json:"requested,omitempty"`
}

// RequestedRepair is what is left of the comparisons that POST /v1/repair has started. They are complete
// when Starting is false, and no peer has ranges left.
type RequestedRepair struct {
	// First is the time of the first request since the node's start. A restart forgets all requests.
	First    time.Time    `json:"first"`
	Starting bool         `json:"starting,omitempty"` // Peers does not show the latest request yet
	Peers    []RepairPeer `json:"peers"`
}

// RepairPeer is a node that shares ranges with this one.
type RepairPeer struct {
	Node       string `json:"node"`
	Address    string `json:"address"`
	Alive      bool   `json:"alive"`
	RangesLeft int    `json:"ranges_left"`        // by keyspace
	Failures   int    `json:"failures,omitempty"` // of requests, in a row
	// FailedSessions counts the comparisons of single ranges that have failed in a row.
	FailedSessions int `json:"failed_sessions,omitempty"`
}

// Quarantined is a range of which something cannot be read: it takes writes, and refuses reads of
// the rows in doubt. Phase: waiting (for another replica to read them), checking (against it),
// filling (from all others), lost (see PhaseLost), or kept (for a version that can decode them).
type Quarantined struct {
	Range  int       `json:"range"`
	Since  time.Time `json:"since"`
	Phase  string    `json:"phase"`
	Reason string    `json:"reason"`
}

// Scrub is how far the reading of everything is, which finds data that rots.
type Scrub struct {
	Started       time.Time  `json:"started"` // of this pass
	BytesRead     uint64     `json:"bytes_read"`
	BytesTotal    uint64     `json:"bytes_total"`      // about
	Passed        *time.Time `json:"passed,omitempty"` // when the last pass ended, since the start of this node
	DamagedLeaves uint64     `json:"damaged_leaves"`
}

// Purge is how far deletions and expired data were dropped on this node.
type Purge struct {
	// Fence: writes that were accepted until then are refused; null: none are.
	Fence *time.Time `json:"fence,omitempty"`
	// Horizon: deletions made and data expired until then may be dropped; null: none may.
	Horizon *time.Time `json:"horizon,omitempty"`
	// Waiting is when the oldest deletion was made, or data expired, that is still
	// stored; null: there is none.
	Waiting *time.Time     `json:"waiting,omitempty"`
	Blocked []PurgeBlocked `json:"blocked,omitempty"`
}

// PurgeBlocked is a node for which purging waits, on all nodes.
type PurgeBlocked struct {
	Node   string    `json:"node"`
	Since  time.Time `json:"since"`
	Reason string    `json:"reason"`
}

// TableRepair is one table's part of Repair.
type TableRepair struct {
	Name string `json:"name"`
	// OldestUnverifiedSeconds is how long ago any of its ranges was last seen equal
	// with any peer; NeverVerified counts those that never were.
	OldestUnverifiedSeconds float64 `json:"oldest_unverified_seconds"`
	NeverVerified           int     `json:"never_verified"`
	CleanLeaves             int     `json:"clean_leaves"`
	DirtyLeaves             int     `json:"dirty_leaves"`
	RowsRepaired            uint64  `json:"rows_repaired"` // pulled from peers since the start
	BytesRepaired           uint64  `json:"bytes_repaired"`
}

// Layout sums up the owner table, by keyspace.
type Layout struct {
	CatalogVersion uint64           `json:"catalog_version"`
	Ranges         int              `json:"ranges"`
	Keyspaces      []KeyspaceLayout `json:"keyspaces"`
	// ReplicationChanges are as in Status.
	ReplicationChanges []client.ReplicationChange `json:"replication_changes,omitempty"`
}

// KeyspaceLayout is how one keyspace's replicas are spread.
type KeyspaceLayout struct {
	Keyspace          string       `json:"keyspace"`
	Strategy          string       `json:"strategy"`
	ReplicationFactor int          `json:"replication_factor"`
	ReplicaSets       int          `json:"replica_sets"` // distinct ones
	Balance           float64      `json:"balance"`      // most replicas on a node ÷ the mean, in the least even datacenter
	Nodes             []NodeLayout `json:"nodes"`
}

// NodeLayout is one node's share of a keyspace.
type NodeLayout struct {
	ID           string `json:"id"`
	Zone         string `json:"zone"`
	Datacenter   string `json:"datacenter"`
	RangesOwned  int    `json:"ranges_owned"`
	ReplicasHeld int    `json:"replicas_held"`
}
