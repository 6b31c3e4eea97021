package client

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/input/literal"
)

// InviteRequest asks for a join token.
type InviteRequest struct {
	Seconds float64 `json:"seconds"` // for how long it is good
}

// Invitation is what a new node needs to join.
type Invitation struct {
	Cluster string `json:"cluster"` // its name
	// Founded: the node that was asked has founded the cluster just now.
	Founded bool   `json:"founded,omitempty"`
	Join    string `json:"join"` // where the new node asks, host:port
	// Token is shown once. It is empty if nodes are given the file TokenFile, or if nobody
	// has asked for one.
	Token     string    `json:"token,omitempty"`
	TokenFile string    `json:"token_file,omitempty"`
	Expires   time.Time `json:"expires,omitzero"` // of Token
	// Insecure: the cluster is open to its network, which a new node has to agree to.
	Insecure bool `json:"insecure,omitempty"`
	// Replaces is set while a dead member waits for its replacement, which the next new node is.
	Replaces *ReplacedMember `json:"replaces,omitempty"`
	// Locations is set if a new node has to be told its zone or datacenter.
	Locations *Locations `json:"locations,omitempty"`
	// First is there if a protected cluster was founded.
	First *FirstLogin `json:"first_login,omitempty"`
}

// ReplacedMember is a dead member. Its replacement must be in the same zone and datacenter.
type ReplacedMember struct {
	Node       string `json:"node"`
	Zone       string `json:"zone"`
	Datacenter string `json:"datacenter"`
}

// Locations are the zones and datacenters of a cluster's members. A list is empty if it would have
// only the name that a new node gets by default.
type Locations struct {
	Zones       []string `json:"zones,omitempty"`
	Datacenters []string `json:"datacenters,omitempty"`
}

// FirstLogin is the administrator that a protected cluster begins with.
type FirstLogin struct {
	User   string `json:"user"`
	Secret string `json:"secret"`
	File   string `json:"file"`    // on the founder's machine, which has all this
	CAFile string `json:"ca_file"` // there too
}

// command gives the login to the dunlin commands and the clients that a shell starts afterwards.
func (l *FirstLogin) command() string {
	return fmt.Sprintf("export %s=%s %s=%s %s=%s", UserVariable, l.User, PasswordVariable, l.Secret, CAVariable, literal.ShellQuote(l.CAFile))
}

// command starts another node.
func (i *Invitation) command() string {
	join := i.Join
	if host, port, _ := net.SplitHostPort(join); port == "7481" {
		join = host
	}
	location, _ := i.location()
	command := "dunlin serve --join " + join + " --listen-host ADDRESS" + location
	if i.Insecure {
		command += " --insecure"
	}
	if i.TokenFile != "" {
		return command + " --join-token-file " + i.TokenFile
	}
	return "DUNLIN_JOIN_TOKEN=" + i.Token + " " + command
}

// location returns the flags that place the new node, and the lines that explain their placeholders.
// The zone is never filled in, except for a replacement: only the operator knows where a machine is.
func (i *Invitation) location() (flags, legend string) {
	if r := i.Replaces; r != nil {
		return " --zone " + literal.ShellQuote(r.Zone) + " --datacenter " + literal.ShellQuote(r.Datacenter), ""
	}
	l := i.Locations
	if l == nil {
		return "", ""
	}
	if len(l.Zones) > 0 {
		flags = " --zone ZONE"
		legend = "Replace ZONE with the new node's zone. The cluster has: " + strings.Join(l.Zones, ", ") + ".\n"
	}
	switch {
	case len(l.Datacenters) == 1:
		flags += " --datacenter " + literal.ShellQuote(l.Datacenters[0])
	case len(l.Datacenters) > 1:
		flags += " --datacenter DATACENTER"
		legend += "Replace DATACENTER with the new node's datacenter. The cluster has: " + strings.Join(l.Datacenters, ", ") + ".\n"
	}
	return flags, legend
}

// Text tells a person what to do with it. It has the secrets.
func (i *Invitation) Text() (text string) {
	if i.Founded {
		text = fmt.Sprintf("Cluster %q is bootstrapped. ", i.Cluster)
	}
	switch {
	case i.First != nil:
		text += fmt.Sprintf("Authentication is on. Shown once; also in %s, which only you can read:\n  administrator   %s  %s\n  other nodes     %s\n  CA for clients  %s\n  to log in       %s\n",
			i.First.File, i.First.User, i.First.Secret, i.command(), i.First.CAFile, i.First.command())
	case i.TokenFile != "":
		text += "Other nodes join with the same token file:\n  " + i.command() + "\n"
	case i.Replaces != nil:
		text += "Start the replacement for node " + i.Replaces.Node + ", with an empty data directory, with\n  " + i.command() + "\n"
	case i.Token != "":
		text += "Start another node, on its own machine, with\n  " + i.command() + "\n"
	default:
		return text + fmt.Sprintf("This node is already a member of cluster %q: there is nothing to bootstrap.\n", i.Cluster)
	}
	_, legend := i.location()
	text += legend
	if i.Token != "" {
		text += "The token is valid until " + i.Expires.UTC().Format("2006-01-02 15:04Z") + ", and is not shown again.\n"
	}
	return text
}

// Kinds of changes of the layout.
const (
	KindDecommission = "decommission" // Node hands over what it holds, and leaves
	KindRemove       = "remove"       // Node, and Nodes, are dead: the others fill up what they held
	KindReplace      = "replace"      // Node is dead: the next node that joins takes its ranges
	KindZone         = "zone"         // Node goes to Zone
	KindReplication  = "replication"  // Keyspace gets Factors
	KindJoin         = "join"         // by a node that is started; asked for only to plan: Add and Remove
	KindRecover      = "recover"      // by RecoverRequest
)

// ChangeRequest asks for a change of the layout.
type ChangeRequest struct {
	Kind     string         `json:"kind"`
	Node     string         `json:"node,omitempty"`  // a member's id
	Nodes    []string       `json:"nodes,omitempty"` // remove: more members that are dead
	Zone     string         `json:"zone,omitempty"`
	Keyspace string         `json:"keyspace,omitempty"`
	Factors  map[string]int `json:"factors,omitempty"` // by datacenter
	Add      []string       `json:"add,omitempty"`     // zones of nodes that would join
	Remove   []string       `json:"remove,omitempty"`  // ids of members that would leave
	// AcceptDataLoss lets remove and replace give up ranges of which the dead nodes hold a quorum, or all replicas.
	AcceptDataLoss bool `json:"accept_data_loss,omitempty"`
	// Strategy is the keyspace's new one, SimpleStrategy or NetworkTopologyStrategy; empty: it stays.
	Strategy string `json:"strategy,omitempty"`
	// Queue lets a change of replication wait for its turn, and take several topology changes. It is
	// then complete when the status no longer lists it, not when LayoutPlan.Change ends.
	Queue bool `json:"queue,omitempty"`
}

// LayoutPlan is what a change would move, or moves.
type LayoutPlan struct {
	Kind          string     `json:"kind"`
	Started       bool       `json:"started"`
	Done          bool       `json:"done"` // there is nothing to do
	Change        uint64     `json:"change,omitempty"`
	Ranges        int        `json:"ranges"` // whose replicas change
	Nodes         []NodePlan `json:"nodes"`
	BytesEstimate uint64     `json:"bytes_estimate"`
	Warnings      []string   `json:"warnings,omitempty"`
	// GivesUp: another change is on its way, and only waits for the node no more; ask
	// again when that has finished.
	GivesUp bool `json:"gives_up,omitempty"`
	// Losses is the data that goes with the nodes, if the request accepts that.
	Losses []Loss `json:"losses,omitempty"`
	// QuorumLosses are the ranges in which the lost nodes alone can have acknowledged a quorum write.
	// Warnings has their sum.
	QuorumLosses []QuorumLoss `json:"quorum_losses,omitempty"`
	// Steps are the replications that a keyspace is expected to pass through, if there are several.
	Steps []Replication `json:"steps,omitempty"`
	// Queued says that the change, or a later step of it, waits in the queue.
	Queued bool `json:"queued,omitempty"`
	// DroppedDatacenters have replicas of the keyspace, which a change of replication deletes.
	DroppedDatacenters []string `json:"dropped_datacenters,omitempty"`
}

// Loss is the part of a keyspace of which only lost nodes have replicas.
type Loss struct {
	Keyspace string   `json:"keyspace"`
	Tables   []string `json:"tables"` // each loses its rows in those ranges
	Ranges   int      `json:"ranges"`
	Share    float64  `json:"share"` // of all ranges, 0 to 1
}

// String describes the loss in one line.
func (l Loss) String() string {
	tables := "no tables"
	if len(l.Tables) > 0 {
		tables = "tables " + strings.Join(l.Tables, ", ")
	}
	return fmt.Sprintf("keyspace %s: %d ranges, %.1f %% of its partitions (%s)", l.Keyspace, l.Ranges, 100*l.Share, tables)
}

// QuorumLoss is the part of a keyspace in which lost nodes hold a quorum of the replicas.
type QuorumLoss struct {
	Keyspace   string `json:"keyspace"`
	Datacenter string `json:"datacenter,omitempty"` // of a local quorum; empty: a majority of all replicas
	Ranges     int    `json:"ranges"`               // of 1024
}

// NodePlan is a node's part of a plan. Replicas are of all keyspaces.
type NodePlan struct {
	ID             string `json:"id"`
	Zone           string `json:"zone"`
	New            bool   `json:"new,omitempty"`
	Leaves         bool   `json:"leaves,omitempty"`
	Gains          int    `json:"gains"`
	Loses          int    `json:"loses"`
	BytesIn        uint64 `json:"bytes_in"`
	ReplicasBefore int    `json:"replicas_before"`
	ReplicasAfter  int    `json:"replicas_after"`
}

// Aborted is what was dropped.
type Aborted struct {
	Aborted bool   `json:"aborted"` // false: there was nothing to drop
	Kind    string `json:"kind,omitempty"`
	Change  uint64 `json:"change,omitempty"` // 0: it was only prepared, or queued
	// Replication is nil for other kinds.
	Replication *AbortedReplication `json:"replication,omitempty"`
}

// AbortedReplication lists the changes of replication that will not be completed.
type AbortedReplication struct {
	Changes []ReplicationChange `json:"changes"`
}

// ReplicationChanges returns the changes of replication that will not be completed.
func (a Aborted) ReplicationChanges() []ReplicationChange {
	if a.Replication == nil {
		return nil
	}
	return a.Replication.Changes
}

// ChangeProgress is how far the change on its way is.
type ChangeProgress struct {
	ID               uint64         `json:"id"`
	Kind             string         `json:"kind"`
	Phase            string         `json:"phase"` // announced, streaming or flipped
	Since            time.Time      `json:"since"`
	Driver           string         `json:"driver,omitempty"` // the node that takes it on
	Ranges           int            `json:"ranges"`           // replicas to fill
	Done             int            `json:"done"`             // of them complete
	BytesTotal       uint64         `json:"bytes_total"`      // about
	BytesDone        uint64         `json:"bytes_done"`
	RowsDone         uint64         `json:"rows_done"`
	BytesPerSecond   float64        `json:"bytes_per_second,omitempty"`
	RemainingSeconds float64        `json:"remaining_seconds,omitempty"` // an estimate; 0: unknown
	Nodes            []NodeProgress `json:"nodes,omitempty"`
	Waiting          []string       `json:"waiting,omitempty"` // who holds it up, and what can be done
}

// NodeProgress is a node's part of a change's progress.
type NodeProgress struct {
	ID        string `json:"id"`
	State     string `json:"state"`
	Ranges    int    `json:"ranges"`
	Done      int    `json:"done"`
	BytesDone uint64 `json:"bytes_done"`
}

// RecoverRequest gives up a majority for lost.
type RecoverRequest struct {
	Survivors   []string `json:"survivors"`    // ids of members
	ClusterName string   `json:"cluster_name"` // must be the cluster's: a confirmation
	Reason      string   `json:"reason"`       // is kept in the catalog
	DryRun      bool     `json:"dry_run,omitempty"`
}

// Missing is the field that a request lacks or has too much, and what to do about
// it; empty: none. Whether nodes exist is for the node to say.
func (r *ChangeRequest) Missing(planned bool) (field, detail string) {
	if len(r.Nodes) > 0 && r.Kind != KindRemove {
		return "nodes", "only remove takes several nodes"
	}
	if r.AcceptDataLoss && r.Kind != KindRemove && r.Kind != KindReplace {
		return "accept_data_loss", "only remove and replace can lose data"
	}
	if r.Strategy != "" && r.Kind != KindReplication {
		return "strategy", "only replication takes a strategy"
	}
	if r.Queue && r.Kind != KindReplication {
		return "queue", "only replication can be queued"
	}
	switch r.Kind {
	case KindDecommission, KindRemove, KindReplace, KindZone:
		if r.Node == "" {
			return "node", "give the node's id"
		}
		if r.Kind == KindZone && r.Zone == "" {
			return "zone", "give the node's new zone"
		}
	case KindReplication:
		if r.Keyspace == "" {
			return "keyspace", "give the keyspace"
		}
		if len(r.Factors) == 0 {
			return "factors", `give replicas by datacenter, such as {"datacenter1": 3}`
		}
		for _, factor := range r.Factors {
			if factor < 1 {
				return "factors", "each datacenter needs at least 1 replica"
			}
		}
	case KindJoin:
		if !planned {
			return "kind", "a node joins by being started with --join; join can only be planned"
		}
		if len(r.Add)+len(r.Remove) == 0 {
			return "add", "give the zones of nodes that would join, or in remove the ids of members that would leave"
		}
		if slices.Contains(r.Add, "") {
			return "add", "a zone's name cannot be empty"
		}
		return "", ""
	default:
		return "kind", "give decommission, remove, replace, zone or replication; to plan also join"
	}
	if len(r.Add)+len(r.Remove) > 0 {
		return "add", "add and remove are valid only with kind join"
	}
	return "", ""
}

// RecoveryPlan is what a recovery would lose and suspend.
type RecoveryPlan struct {
	// LostRanges counts the token ranges, of 1024, that have no surviving replica in some keyspace.
	LostRanges int    `json:"lost_ranges"`
	Losses     []Loss `json:"losses,omitempty"`
	// QuorumLostRanges counts the token ranges that keep a replica, but of which the lost nodes hold a quorum.
	QuorumLostRanges int          `json:"quorum_lost_ranges"`
	QuorumLosses     []QuorumLoss `json:"quorum_losses,omitempty"`
	// RetentionCommands set the suspended retention periods and rules again, one each.
	RetentionCommands []string `json:"retention_commands,omitempty"`
	// Warnings are reasons to doubt that a recovery is needed.
	Warnings []string `json:"warnings,omitempty"`
}

// ClearedLoss is the record of a recovery's loss that was cleared.
type ClearedLoss struct {
	Ranges int `json:"ranges"` // 0: there was no record
}

// Replication says how many replicas a keyspace has, and where.
type Replication struct {
	Strategy string         `json:"strategy"`
	Factors  map[string]int `json:"factors"` // by datacenter; SimpleStrategy has one, under ""
}

// String is "SimpleStrategy 3", or the factors as "dunlin keyspace replication" takes them.
func (r Replication) String() string {
	if factor, anywhere := r.Factors[""]; anywhere {
		return fmt.Sprint(r.Strategy, " ", factor)
	}
	var parts []string
	for _, datacenter := range slices.Sorted(maps.Keys(r.Factors)) {
		parts = append(parts, fmt.Sprint(datacenter, "=", r.Factors[datacenter]))
	}
	return strings.Join(parts, ",")
}

// The states of a ReplicationChange.
const (
	ReplicationCopying = "copying" // the topology change in progress is a step of it
	ReplicationQueued  = "queued"  // it goes on by itself when its turn comes
	ReplicationBlocked = "blocked" // its next step was refused; it is tried again after each topology change
)

// ReplicationChange is a change of a keyspace's replication that is not complete.
type ReplicationChange struct {
	Keyspace string       `json:"keyspace"`
	State    string       `json:"state"`
	From     Replication  `json:"from"`             // as it is now, or was before the step that is copying
	To       Replication  `json:"to"`               // as it was asked for
	Step     *Replication `json:"step,omitempty"`   // what is copying, if further steps follow
	Detail   string       `json:"detail,omitempty"` // why it is blocked, or which node it waits for
}

// String describes the change in one line.
func (c ReplicationChange) String() string {
	line := fmt.Sprintf("keyspace %s, from %s to %s: %s", c.Keyspace, c.From, c.To, c.State)
	if c.Step != nil {
		line += fmt.Sprintf(" for the intermediate step %s", c.Step)
	}
	if c.Detail != "" {
		line += ": " + c.Detail
	}
	return line
}

// InLastStep reports whether the change is complete once the topology change in progress is.
func (c ReplicationChange) InLastStep() bool { return c.State == ReplicationCopying && c.Step == nil }
