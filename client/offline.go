package client

import (
	"context"
	"net/http"
	"time"
)

// OfflineTable is a table that clients do not see, and whose rows the cluster keeps.
type OfflineTable struct {
	ID    uint32 `json:"id"`
	Table string `json:"table"` // keyspace.table: the name that it had, or is to get
	// Reason is "drop", "drop_keyspace", "truncate", "replace", or "restore" while a restore fills it.
	Reason string    `json:"reason"`
	Label  string    `json:"label,omitempty"` // of the restore
	Since  time.Time `json:"since"`
	Until  time.Time `json:"until,omitzero"` // the end of the undo window; a restore has none
	Bytes  uint64    `json:"bytes"`          // about, on all replicas together
}

// OfflineTables lists offline tables, the newest first.
type OfflineTables struct {
	Tables []OfflineTable `json:"tables"`
	// MembersMissing is how many members are not counted in the sizes.
	MembersMissing int `json:"members_missing,omitempty"`
}

// UndropOptions say what to bring back, and where.
type UndropOptions struct {
	// ID chooses among offline tables of one name; 0: the newest that has rows.
	ID uint32 `json:"id,omitempty"`
	// As is another name: keyspace.table for a table, and a keyspace for a keyspace.
	As string `json:"as,omitempty"`
	// Replace allows taking the name from a table that has rows. That one goes offline.
	Replace bool `json:"replace,omitempty"`
}

// Undropped is the result of Undrop.
type Undropped struct {
	Tables []UndroppedTable `json:"tables"`
}

// UndroppedTable is a table that has come back.
type UndroppedTable struct {
	ID       uint32         `json:"id"`
	Table    string         `json:"table"` // its name from now on
	Reason   string         `json:"reason"`
	Since    time.Time      `json:"since"` // when it went offline
	Replaced *ReplacedTable `json:"replaced,omitempty"`
}

// ReplacedTable is the table from which an undropped one has taken the name.
type ReplacedTable struct {
	ID    uint32    `json:"id"`
	Empty bool      `json:"empty"`          // a read at quorum has found no rows in it
	Until time.Time `json:"until,omitzero"` // it is offline until then; zero: it is dropped for good
}

// OfflineTables lists what can be undropped, and the tables that restores fill.
func (a *Admin) OfflineTables(ctx context.Context) (OfflineTables, error) {
	return decoded[OfflineTables](a.call(ctx, http.MethodGet, "/v1/offline-tables", nil))
}

// Undrop undoes the DROP TABLE or TRUNCATE of "keyspace.table", or the DROP KEYSPACE of "keyspace".
func (a *Admin) Undrop(ctx context.Context, name string, options UndropOptions) (Undropped, error) {
	return decoded[Undropped](a.send(ctx, tablePath(name)+"/undrop", options))
}

// ForgetOptions say which offline tables of a name to drop for good.
type ForgetOptions struct {
	// ID chooses one; 0: all but those that restores fill.
	ID uint32 `json:"id,omitempty"`
	// DryRun only lists them.
	DryRun bool `json:"dry_run,omitempty"`
}

// Forget drops the offline tables of "keyspace.table" or "keyspace" for good, and lists them.
func (a *Admin) Forget(ctx context.Context, name string, options ForgetOptions) (OfflineTables, error) {
	return decoded[OfflineTables](a.send(ctx, tablePath(name)+"/forget", options))
}
