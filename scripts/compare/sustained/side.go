package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/parallel"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

const (
	batchSize = 100
	writers   = 32
	readers   = 16
)

// feed writes one load to one cluster, and reads it back. Events are numbered from 0.
type feed interface {
	// write stores batchSize events, from first on. Each writer makes one call at a time.
	write(ctx context.Context, writer int, first int64) error
	// readOne reads and checks a random one of the stored events.
	readOne(ctx context.Context, stored int64) error
	// readPage reads the newest 100 events of the partition of a random stored event.
	readPage(ctx context.Context, stored int64) error
	// verify compares a sample of whole partitions with what was written, and returns how
	// many events they have.
	verify(ctx context.Context, stored int64) (int64, error)
	close()
}

// side is a cluster of one binary, with a load.
type side struct {
	*servers.Dunlin
	dir    string
	feed   feed
	stored int64         // events acknowledged
	mark   servers.Usage // what has been accounted for
}

// newSide starts a cluster. open may be nil, for a load that another program writes.
func (s *session) newSide(ctx context.Context, which int, open func(context.Context, *servers.Dunlin) (feed, error)) (*side, error) {
	dir, err := os.MkdirTemp(s.dataDir, "")
	if err != nil {
		return nil, err
	}
	s.clusters++
	cluster, err := servers.StartDunlin(ctx, s.binaries[which], dir, 100+s.clusters, fmt.Sprintf("--memory-budget=%dKiB", s.budget>>10))
	if err != nil {
		return nil, err
	}
	d := &side{Dunlin: cluster, dir: dir}
	if open != nil {
		if d.feed, err = open(ctx, cluster); err != nil {
			d.discard()
			return nil, err
		}
	}
	d.used()
	return d, nil
}

// discard ends the cluster and deletes its data. d may be nil.
func (d *side) discard() {
	if d == nil {
		return
	}
	if d.feed != nil {
		d.feed.close()
	}
	d.Kill()
	_ = os.RemoveAll(d.dir) // the run removes the parent too
}

// used returns what the nodes have used since the last call.
func (d *side) used() servers.Usage {
	before := d.mark
	d.mark = d.Usage()
	return d.mark.Since(before)
}

// charge adds to a turn what the nodes have used since the last call of used.
func (d *side) charge(t *report.Turn) {
	used := d.used()
	t.CPU += used.CPU.Seconds()
	t.Written += used.Written
}

// writeBatch stores one batch.
func (d *side) writeBatch(ctx context.Context) error {
	if err := d.feed.write(ctx, 0, d.stored); err != nil {
		return fmt.Errorf("write: %w", errors.Join(d.Check(), err))
	}
	d.stored += batchSize
	return nil
}

// write stores so many batches as fast as the cluster takes them. The turn lacks the nodes' usage.
func (d *side) write(ctx context.Context, batches int64) (report.Turn, error) {
	latencies := make([]time.Duration, batches)
	began, ownCPU := time.Now(), servers.ProcessCPU(os.Getpid())
	err := parallel.Do(ctx, writers, batches, func(ctx context.Context, writer int, i int64) error {
		sent := time.Now()
		err := d.feed.write(ctx, writer, d.stored+i*batchSize)
		latencies[i] = time.Since(sent)
		return err
	})
	if err != nil {
		return report.Turn{}, fmt.Errorf("write: %w", errors.Join(d.Check(), err))
	}
	d.stored += batches * batchSize
	slices.Sort(latencies)
	return report.Turn{
		Events:    batches * batchSize,
		Seconds:   time.Since(began).Seconds(),
		ClientCPU: (servers.ProcessCPU(os.Getpid()) - ownCPU).Seconds(),
		P99:       latencies[batches*99/100].Seconds() * 1000,
	}, nil
}

// read makes so many reads, and returns the nodes' CPU for one, in microseconds.
// It discards what the nodes have used before: charge that first.
func (d *side) read(ctx context.Context, count int64, read func(context.Context, int64) error) (float64, error) {
	d.used()
	err := parallel.Do(ctx, readers, count, func(ctx context.Context, _ int, _ int64) error { return read(ctx, d.stored) })
	if err != nil {
		return 0, fmt.Errorf("read: %w", errors.Join(d.Check(), err))
	}
	return d.used().CPU.Seconds() * 1e6 / float64(count), nil
}

// readBoth measures point reads and pages, and adds the results to into.
func (d *side) readBoth(ctx context.Context, pages int64, into *report.Reads) error {
	one, err := d.read(ctx, 4*pages, d.feed.readOne)
	if err != nil {
		return err
	}
	page, err := d.read(ctx, pages, d.feed.readPage)
	if err != nil {
		return err
	}
	into.One, into.Page = append(into.One, one), append(into.Page, page)
	return nil
}
