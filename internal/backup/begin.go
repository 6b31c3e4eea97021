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
	const attempts = 5
	for range attempts {
		header := newHeader(all, o)
		started := header.ID + "/" + startedFile
		if err := r.putSealed(ctx, started, header); err != nil {
			return nil, err
		}
		// Prune spares only what the started files that it has seen build on, and the newest
		// backups. So look again: if the base is still the newest, no prune can have chosen it.
		base := baseOf(all, o)
		if all, err = r.List(ctx); err != nil {
			return nil, err
		}
		err = r.checkCluster(all, o.Cluster)
		if err == nil && baseOf(all, o) == base {
			return r.newWriter(ctx, header, all)
		}
		if err := errors.Join(err, r.store.Delete(ctx, started)); err != nil {
			return nil, err
		}
		all = slices.DeleteFunc(all, func(s Summary) bool { return s.ID == header.ID })
	}
	return nil, fmt.Errorf("other backups keep finishing in %s: run one at a time", r)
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
	h.ID = h.Started.Format(idTimeLayout) + "-" + uuid.NewString()[:8]
	for _, b := range all {
		h.Sequence = max(h.Sequence, b.Sequence+1)
	}
	// Resume what was interrupted since the last finished backup of these tables.
	for _, b := range slices.Backward(all) {
		if !slices.Equal(b.Only, o.Only) {
			continue
		}
		if b.State == Finished || len(h.BuildsOn) == resumedMax {
			break
		}
		if b.State == Unfinished && (b.Full || !o.Full) && h.Started.Sub(b.Started) < runLimit {
			h.BuildsOn = append(h.BuildsOn, b.ID)
		}
	}
	if base := baseOf(all, o); base != "" {
		h.BuildsOn = append(h.BuildsOn, base)
	}
	return h
}
