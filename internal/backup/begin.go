package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
)

const (
	// runLimit is how long a backup may take. Prune keeps unfinished backups for longer.
	runLimit = 6 * 24 * time.Hour
	// resumedMax is how many interrupted backups the next one builds on.
	resumedMax = 8
	// withdrawTimeout limits the cleanup after a failure, which may be the store's.
	withdrawTimeout = 5 * time.Second
)

// Options say what is to be backed up.
type Options struct {
	Cluster uuid.UUID
	// Started is a time before the first read. It should come from the cluster's clock, so
	// that Prune has two witnesses of a backup's age.
	Started time.Time
	Only    []string // full names of tables; empty: the whole cluster
	Full    bool     // build on no finished backup
}

// Begin starts a backup.
func (r *Repository) Begin(ctx context.Context, o Options) (*Writer, error) {
	o.Only = slices.Compact(slices.Sorted(slices.Values(o.Only)))
	all, err := r.List(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.checkCluster(all, o.Cluster); err != nil {
		return nil, err
	}
	if err := checkSequence(all); err != nil {
		return nil, err
	}
	const attempts = 5
	for range attempts {
		header := newHeader(all, o)
		w, err := r.start(ctx, header, baseOf(all, o), o)
		if err == nil {
			return w, nil
		}
		r.withdraw(ctx, header.ID)
		if !errors.Is(err, errBaseReplaced) {
			return nil, err
		}
		if all, err = r.List(ctx); err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("other backups keep finishing in %s: run one at a time", r)
}

var errBaseReplaced = errors.New("another backup has finished meanwhile")

// start stores the started file of a backup, and returns its writer.
func (r *Repository) start(ctx context.Context, header Header, base string, o Options) (*Writer, error) {
	if err := r.putSealed(ctx, header.ID+"/"+startedFile, header); err != nil {
		return nil, err
	}
	// Prune spares only what the started files that it has seen build on, and the newest
	// backups. So look again: if the base is still the newest, no prune can have chosen it.
	all, err := r.List(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.checkCluster(all, o.Cluster); err != nil {
		return nil, err
	}
	if baseOf(all, o) != base {
		return nil, errBaseReplaced
	}
	return r.newWriter(ctx, header, all)
}

// withdraw deletes the started file of a backup that has stored nothing else, also after ctx has
// ended. Otherwise it would be listed for a week, and keep its base from being pruned.
func (r *Repository) withdraw(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), withdrawTimeout)
	defer cancel()
	_ = r.store.Delete(ctx, id+"/"+startedFile) // if it stays, Prune deletes it later
}

// checkCluster keeps clusters apart, since a restore takes the newest backup of a location.
func (r *Repository) checkCluster(all []Summary, cluster uuid.UUID) error {
	for _, b := range all {
		if b.Cluster != cluster && b.Cluster != uuid.Nil {
			return fmt.Errorf("%s has backups of another cluster (%s, and this one is %s): give each cluster a location of its own", r, b.Cluster, cluster)
		}
	}
	return nil
}

// checkSequence refuses a location whose newest backup may be cold. The new backup could get a lower sequence
// number, and would be taken for the older one once that is restored.
func checkSequence(all []Summary) error {
	var newest time.Time
	for _, b := range all {
		if b.Sequence > 0 && b.Started.After(newest) {
			newest = b.Started
		}
	}
	for _, b := range all {
		if b.cold && !b.Started.Before(newest.Truncate(time.Second)) {
			return &ColdError{Files: []string{b.ID + "/" + startedFile}}
		}
	}
	return nil
}

// baseOf returns the id of the finished backup to build on, if any.
func baseOf(all []Summary, o Options) string {
	base := newestCovering(all, o.Only)
	if base == nil || o.Full {
		return ""
	}
	return base.ID
}

func newHeader(all []Summary, o Options) Header {
	h := Header{Format: Format, Sequence: 1, Cluster: o.Cluster, Started: o.Started.UTC(), Only: o.Only, Full: o.Full}
	h.ID = newID(h.Started)
	for _, b := range all {
		h.Sequence = max(h.Sequence, b.Sequence+1)
	}
	// Resume what was interrupted since the last finished backup that has these tables. What came
	// before may name the damaged or erased rows that a full backup has left behind.
	last := newestCovering(all, o.Only)
	for _, b := range slices.Backward(all) {
		if last != nil && b.ID == last.ID || len(h.BuildsOn) == resumedMax {
			break
		}
		resumable := b.State == Unfinished && b.Extract == nil && b.Replacement == nil && slices.Equal(b.Only, o.Only) && (b.Full || !o.Full)
		if resumable && h.Started.Sub(b.Started) < runLimit {
			h.BuildsOn = append(h.BuildsOn, b.ID)
		}
	}
	if base := baseOf(all, o); base != "" {
		h.BuildsOn = append(h.BuildsOn, base)
	}
	return h
}
