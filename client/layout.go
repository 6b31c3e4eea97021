package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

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
	// AcceptDataLoss lets remove and replace give up ranges of which no replica survives.
	AcceptDataLoss bool `json:"accept_data_loss,omitempty"`
	// Strategy is the keyspace's new one, SimpleStrategy or NetworkTopologyStrategy; empty: it stays.
	Strategy string `json:"strategy,omitempty"`
	// Queue lets a change of replication wait for its turn, and take several topology changes. It is
	// then complete when the status no longer lists it, not when LayoutPlan.Change ends. It has no
	// effect below feature level 6. Release 0.3 refuses this field and Strategy.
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
	// Replication is nil for other kinds. It is a pointer, so that Aborted stays comparable.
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

// Plan returns what a change would move, as JSON; nothing happens.
func (a *Admin) Plan(ctx context.Context, r ChangeRequest) (json.RawMessage, error) {
	return a.send(ctx, "/v1/layout/plan", r)
}

// Change begins a change, or finds that it has begun or is done, and returns its
// plan.
func (a *Admin) Change(ctx context.Context, r ChangeRequest) (json.RawMessage, error) {
	return a.send(ctx, "/v1/layout/changes", r)
}

// Progress returns how far the change on its way is, as JSON; nil if there is none.
func (a *Admin) Progress(ctx context.Context) (json.RawMessage, error) {
	raw, err := a.call(ctx, http.MethodGet, "/v1/layout/change", nil)
	if len(raw) == 0 {
		return nil, err
	}
	return raw, err
}

// Abort drops the change on its way, and returns as JSON what it was, if there was one.
func (a *Admin) Abort(ctx context.Context) (json.RawMessage, error) {
	return a.call(ctx, http.MethodDelete, "/v1/layout/change", nil)
}

// Recover makes the survivors the only members, of a cluster that has lost its
// majority for good.
func (a *Admin) Recover(ctx context.Context, r RecoverRequest) error {
	_, err := a.send(ctx, "/v1/recover", r)
	return err
}

func (a *Admin) send(ctx context.Context, path string, request any) (json.RawMessage, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	return a.call(ctx, http.MethodPost, path, body)
}
