package client

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// OfflineTables lists what can be undropped, and the tables that restores fill.
func (a *Admin) OfflineTables(ctx context.Context) (OfflineTables, error) {
	return decoded[OfflineTables](a.call(ctx, http.MethodGet, "/v1/offline-tables", nil))
}

// Undrop undoes the DROP TABLE or TRUNCATE of "keyspace.table", or the DROP KEYSPACE of "keyspace".
func (a *Admin) Undrop(ctx context.Context, name string, options UndropOptions) (Undropped, error) {
	return decoded[Undropped](a.send(ctx, tablePath(name)+"/undrop", options))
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

// Forget drops the offline tables of "keyspace.table" or "keyspace" for good, and lists them.
func (a *Admin) Forget(ctx context.Context, name string, options ForgetOptions) (OfflineTables, error) {
	return decoded[OfflineTables](a.send(ctx, tablePath(name)+"/forget", options))
}
