package protocol

import (
	"fmt"
	"math"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// The routes of a restore. All take POST, and the cluster's id as the parameter cluster.
// RowsPath takes a batch, with the parameters table and base, and the others JSON.
const (
	PlanPath     = "/v1/restore/plan"
	BeginPath    = "/v1/restore/begin"
	RowsPath     = "/v1/restore/rows"
	ErasePath    = "/v1/restore/erase"
	ProbePath    = "/v1/restore/probe"
	ChecksumPath = "/v1/restore/checksum"
	FinishPath   = "/v1/restore/finish"
	AbortPath    = "/v1/restore/abort"
)

// Limits of the bodies of a restore's requests.
const (
	MaxRestoreBytes = 4 * schema.BytesMax // a schema, and the users
	MaxBatchBytes   = bulk.MutationMax + 2<<20
)

// RestoreRequest describes a restore. It is the same for Plan, Begin and Finish.
type RestoreRequest struct {
	Backup string `json:"backup"` // its id
	// Cluster is the one of which the backup was made, for Finish. With it, tails find their positions in its events.
	Cluster uuid.UUID `json:"cluster,omitzero"`
	// Keyspaces are created if they are missing.
	Keyspaces []schema.Keyspace `json:"keyspaces"`
	// Replication replaces the factors of the keyspaces that are created, by datacenter. The
	// empty name stands for the only datacenter of the cluster.
	Replication map[string]int `json:"replication,omitempty"`
	// Types are created if they are missing. Those that the tables use need not be listed.
	Types   []*types.Type  `json:"types,omitempty"`
	Tables  []RestoreTable `json:"tables"`
	Users   []access.User  `json:"users,omitempty"`
	Replace bool           `json:"replace,omitempty"` // tables that have rows may be displaced
	// RequireUndo refuses to displace rows without an undo window. The restore itself may fill a
	// disk, and so end the window that its plan has promised.
	RequireUndo bool `json:"require_undo,omitempty"`
	// IntactErasures has the ids of the erasures of which the restore brings back no event. If it fills a
	// table of events, Begin and Finish mark all other listed erasures as incomplete.
	IntactErasures []string `json:"intact_erasures,omitempty"`
}

// RestoreTable is a table to restore.
type RestoreTable struct {
	Source     string       `json:"source"`     // its name in the backup
	Definition schema.Table `json:"definition"` // under the name that it is to get
	Rows       int64        `json:"rows"`       // in the backup

	// Keep leaves a table that was restored before as it is, even with RestoreRequest.Replace.
	Keep bool `json:"keep,omitempty"`
	// Verified is the id of the table whose checksum has matched. Finish names no other.
	Verified uint32 `json:"verified,omitempty"`
	// OldestWindow is the first time window with rows in it, for Finish; nil: there is none.
	OldestWindow *uint32 `json:"oldest_window,omitempty"`
}

// String describes a request for the audit log, without the hashes of passwords.
func (r *RestoreRequest) String() string {
	var tables, users []string
	for i := range r.Tables {
		tables = append(tables, r.Tables[i].Definition.FullName())
	}
	for _, u := range r.Users {
		users = append(users, u.Name)
	}
	return fmt.Sprintf("backup %s, tables %v, users %v, replace %t", r.Backup, tables, users, r.Replace)
}

// RestorePlan says what a restore does to a cluster.
type RestorePlan struct {
	Now time.Time `json:"now"` // by most clocks of the cluster
	// UndoSeconds is for how long a replaced table can be undropped.
	UndoSeconds  int64          `json:"undo_seconds"`
	NewKeyspaces []KeyspacePlan `json:"new_keyspaces"`
	Tables       []TablePlan    `json:"tables"` // in the order of the request
	NewUsers     []string       `json:"new_users,omitempty"`
	KeptUsers    []string       `json:"kept_users,omitempty"` // they exist, and are not changed
	Notes        []string       `json:"notes,omitempty"`
	// TakesCluster is always true. The command of release 0.8 sends RestoreRequest.Cluster only then.
	TakesCluster bool `json:"takes_cluster,omitempty"`
	// Erasures is nil unless the request has a table of events. A node of release 0.8 never sets it.
	Erasures *ErasureList `json:"erasures,omitempty"`
}

// KeyspacePlan is a keyspace that a restore creates.
type KeyspacePlan struct {
	Name        string         `json:"name"`
	Replication ring.Placement `json:"replication"`
}

// State is how far the restore of a table has come.
type State string

// The states. Package target explains them.
const (
	Absent   State = "absent"
	Filling  State = "filling"
	Named    State = "named"
	Restored State = "restored"
)

// TablePlan is what a restore finds of a table.
type TablePlan struct {
	State State  `json:"state"`
	ID    uint32 `json:"id,omitempty"` // of the table with the backup's rows, unless Absent
	// Replaces: the name belongs to a table with rows, or with another definition.
	Replaces bool `json:"replaces,omitempty"`
	// Earlier is the id of that table, if it was restored from the same backup and not altered.
	Earlier uint32 `json:"earlier,omitempty"`
	// Window is the width of the restored table's time windows, if the backup has another width.
	Window schema.Seconds `json:"window_seconds,omitempty"`
}

// RestoreResult is what Finish has left in the cluster.
type RestoreResult struct {
	Tables []TableResult `json:"tables"` // in the order of the request
	Notes  []string      `json:"notes,omitempty"`
}

// TableResult is a table that has its name.
type TableResult struct {
	Retention schema.Seconds `json:"retention_seconds"`
	// SuspendedRetention is the period if it is suspended; Retention is then 0.
	SuspendedRetention schema.Seconds `json:"suspended_retention_seconds,omitempty"`
	// UndoUntil is when the table that it has replaced is deleted; zero: none is kept.
	UndoUntil time.Time `json:"undo_until,omitzero"`
}

// AbortRequest names what a restore has created and gives up.
type AbortRequest struct {
	Tables    []uint32 `json:"tables"`
	Keyspaces []string `json:"keyspaces"` // each goes only if nothing else is in it
}

// ProbeRequest asks for the checksum of one row.
type ProbeRequest struct {
	Table      uint32   `json:"table"`
	Base       int64    `json:"base"` // of the checksum
	Partition  [][]byte `json:"partition"`
	Clustering [][]byte `json:"clustering"`
	Static     bool     `json:"static,omitempty"`
}

// ChecksumRequest asks for the checksum of the rows in a span of tokens.
type ChecksumRequest struct {
	Table uint32      `json:"table"`
	Base  int64       `json:"base"` // of the checksum
	First token.Token `json:"first"`
	Last  token.Token `json:"last"`
	// Windows narrows a table with time windows down to some of them; nil: all.
	Windows *Windows             `json:"windows,omitempty"`
	After   coordinator.Position `json:"after"`
}

// Windows is a range of time windows, inclusive. A First of 0, or a Last of LastWindow, is open.
type Windows struct {
	First uint32 `json:"first"`
	Last  uint32 `json:"last"`
}

// LastWindow is beyond all windows.
const LastWindow = math.MaxUint32

// ChecksumResponse covers some rows, as they were read at each_quorum.
type ChecksumResponse struct {
	Checksum Checksum `json:"checksum"`
	// ReadAt is not before the time of any of the reads, in Unix seconds by the node's clock.
	ReadAt       int64   `json:"read_at"`
	OldestWindow *uint32 `json:"oldest_window,omitempty"`
	// Next is the request's After for the remaining rows; nil: there are none.
	Next *coordinator.Position `json:"next,omitempty"`
}
