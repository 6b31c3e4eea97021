package client

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/internal/conc"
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
	// Merging says that an unfinished merge needs the table. No node deletes it then, whatever Until says.
	Merging bool `json:"merging,omitempty"`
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
	// Warnings name the nodes that may go on serving a replaced table, because they did not respond.
	Warnings []string `json:"warnings,omitempty"`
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
	// Mergeable says that Merge can copy its rows into the undropped table.
	Mergeable bool `json:"mergeable,omitempty"`
}

// OfflineTables lists what can be undropped, and the tables that restores fill.
func (a *Admin) OfflineTables(ctx context.Context) (OfflineTables, error) {
	return decoded[OfflineTables](a.call(ctx, http.MethodGet, "/v1/offline-tables", nil))
}

// Undrop undoes the DROP TABLE or TRUNCATE of "keyspace.table", or the DROP KEYSPACE of "keyspace".
func (a *Admin) Undrop(ctx context.Context, name string, options UndropOptions) (Undropped, error) {
	return decoded[Undropped](a.send(ctx, tablePath(name)+"/undrop", options))
}

// MergeOptions say which offline table to merge, and from where on.
type MergeOptions struct {
	// ID chooses among offline tables of one name; 0: the newest that has rows.
	ID uint32 `json:"id,omitempty"`
	// After is the Next of the previous step; empty: the merge begins.
	After string `json:"after,omitempty"`
}

// Merged is the result of a merge, or of one of its steps.
type Merged struct {
	ID    uint32    `json:"id"` // of the offline table
	Table string    `json:"table"`
	Since time.Time `json:"since"` // when it went offline
	Until time.Time `json:"until"` // it stays offline until then
	// Rows were stored on all replicas. Later writes and deletes may hide some of them.
	Rows int64 `json:"rows"`
	// PastRetention counts the rows that were left out, because they are older than Cutoff.
	PastRetention int64     `json:"past_retention,omitempty"`
	Cutoff        time.Time `json:"cutoff,omitzero"`
	// DroppedColumns were left out, because they have been dropped since.
	DroppedColumns []string `json:"dropped_columns,omitempty"`
	// RulesSuspended: the retention rules of stream prefixes delete nothing until they are set again.
	RulesSuspended bool `json:"rules_suspended,omitempty"`
	// SizeLimitSuspended: the table's size limit drops nothing until it is set again.
	SizeLimitSuspended bool `json:"size_limit_suspended,omitempty"`
	// Others are the ids of other offline tables of the name that can be merged.
	Others []uint32 `json:"others,omitempty"`
	// Next is empty when the merge is complete.
	Next string `json:"next,omitempty"`
}

// mergeRetries is how often a step of a running merge is repeated, over about a minute.
const mergeRetries = 10

// Merge copies the rows of a truncated "keyspace.table" into the table that has its name, with their
// timestamps and TTLs. Newer writes win, and what was deleted since stays deleted. progress, unless
// nil, is called with the totals after each step but the last.
//
// After an error the result says how far the merge has come, and the call can be repeated. The
// offline table of an unfinished merge is kept until it is merged, undropped or forgotten. A merge for
// which a member lacks the disk space is refused with status 507.
func (a *Admin) Merge(ctx context.Context, name string, options MergeOptions, progress func(Merged)) (total Merged, _ error) {
	for retries := 0; ; {
		step, err := decoded[Merged](a.send(ctx, tablePath(name)+"/merge", options))
		if err != nil {
			p, responded := errors.AsType[*Problem](err)
			if total.ID == 0 || retries == mergeRetries || responded && !p.Retryable() {
				return total, err
			}
			if conc.Sleep(ctx, conc.Backoff(time.Second, 8*time.Second, retries)) != nil {
				return total, err
			}
			retries++
			continue
		}
		step.Rows += total.Rows
		step.PastRetention += total.PastRetention
		total = step
		if total.Next == "" {
			return total, nil
		}
		if progress != nil {
			progress(total)
		}
		options = MergeOptions{ID: step.ID, After: step.Next}
		retries = 0
	}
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
