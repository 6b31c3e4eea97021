package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/internal/test/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/chdb"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// The stored events are spread evenly over 31 periods of five minutes, in one time window. The
// small cluster has the last four, and so a tenth of the events before the last period.
const (
	period       = 5 * time.Minute
	periods      = 31
	smallPeriods = 4

	memoryBudget = 1 << 30
)

var (
	logs  = eventgen.Grouped(1)
	start = time.Date(2026, 3, 14, 6, 0, 0, 0, time.UTC)
	end   = start.Add(periods * period)
)

func (b *bench) timeOf(n int64) time.Time {
	return start.Add(time.Duration(n*end.Sub(start).Milliseconds()/b.events) * time.Millisecond)
}

// traceID returns an id from the middle of the events.
func (b *bench) traceID() string {
	pattern := regexp.MustCompile(`"trace":"(\w+)"`)
	for n := b.events / 2; ; n++ {
		data, _ := logs.AppendData(nil, n)
		if found := pattern.FindSubmatch(data); found != nil {
			return string(found[1])
		}
	}
}

// store describes a cluster and its events.
type store struct {
	name, binary string
	network      int
	first        int64 // event
}

func (b *bench) large() store { return store{"large", b.dunlin, b.network, 0} }

func (b *bench) small() store {
	return store{"small", b.dunlin, b.network + 1, b.events * (periods - smallPeriods) / periods}
}

func (b *bench) released() store { return store{"released", b.baseline, b.network + 2, 0} }

func (s store) start(ctx context.Context, parent string, flags ...string) (*servers.Dunlin, error) {
	dir := filepath.Join(parent, s.name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	flags = append(flags, fmt.Sprintf("--memory-budget=%dMiB", memoryBudget>>20))
	return servers.StartDunlin(ctx, s.binary, dir, s.network, flags...)
}

// startCopy starts a copy of a stored cluster, so that appends do not change the next run's events.
func (b *bench) startCopy(ctx context.Context, s store, flags ...string) (*servers.Dunlin, error) {
	if err := os.RemoveAll(filepath.Join(b.scratch, s.name)); err != nil {
		return nil, err
	}
	if out, err := exec.CommandContext(ctx, "cp", "-a", filepath.Join(b.stored, s.name), b.scratch).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("copy a cluster: %w: %s", err, out)
	}
	return s.start(ctx, b.scratch, flags...)
}

// stores lists the clusters that the chosen goals need.
func (b *bench) stores() []store {
	stores := []store{b.large()}
	if slices.Contains(b.goals, "recent") {
		stores = append(stores, b.small())
	}
	if slices.Contains(b.goals, "types") {
		stores = append(stores, b.released())
	}
	return stores
}

// kept reports whether an earlier run has loaded all that this run needs.
func (b *bench) kept() bool {
	missing := func(name string) bool {
		_, err := os.Stat(filepath.Join(b.stored, name))
		return err != nil
	}
	return !missing(completeFile) && !slices.ContainsFunc(b.stores(), func(s store) bool { return missing(s.name) })
}

// completeFile marks stores that are loaded and merged.
const completeFile = "merged"

// prepare loads the stores, unless an earlier run has.
func (b *bench) prepare(ctx context.Context) error {
	if b.kept() {
		log.Printf("using the events in %s", b.stored)
		return nil
	}
	if err := os.RemoveAll(b.stored); err != nil {
		return err
	}
	var clusters []*servers.Dunlin
	for _, s := range b.stores() {
		log.Printf("loading the %s cluster", s.name)
		cluster, err := s.start(ctx, b.stored)
		if err != nil {
			return err
		}
		defer cluster.Kill()
		if err := b.load(ctx, cluster, s.first); err != nil {
			return err
		}
		clusters = append(clusters, cluster)
	}
	lastWrite := time.Now()
	log.Print("loading ClickHouse")
	if err := b.loadClickHouse(ctx); err != nil {
		return err
	}
	log.Print("waiting for seals and merges")
	for _, cluster := range clusters {
		if err := cluster.AwaitSettled(ctx, lastWrite); err != nil {
			return err
		}
		if err := cluster.AwaitSealed(ctx); err != nil {
			return err
		}
		cluster.Stop()
	}
	return os.WriteFile(filepath.Join(b.stored, completeFile), nil, 0o600)
}

func (b *bench) load(ctx context.Context, cluster *servers.Dunlin, first int64) error {
	const batch = 2000
	group, loading := errgroup.WithContext(ctx)
	group.SetLimit(4)
	for from := first; from < b.events && loading.Err() == nil; from += batch {
		group.Go(func() error {
			var body []byte
			for n := from; n < min(from+batch, b.events); n++ {
				body = logs.AppendLine(body, n, b.timeOf(n))
			}
			return post(loading, cluster.URLs()[0]+"/v1/events?w=all&timeout=2m", body)
		})
	}
	return errors.Join(group.Wait(), ctx.Err())
}

func (b *bench) openClickHouse(ctx context.Context) (*chdb.DB, error) {
	return chdb.Open(ctx, ".", filepath.Join(b.stored, "clickhouse"))
}

func (b *bench) loadClickHouse(ctx context.Context) error {
	db, err := b.openClickHouse(ctx)
	if err != nil {
		return err
	}
	err = db.Load(func(yield func(chdb.Event) bool) {
		for n := range b.events {
			data, kind := logs.AppendData(nil, n)
			stream := eventgen.AppendStreamName(nil, logs.Stream(n))
			if !yield(chdb.Event{Stream: string(stream), Time: b.timeOf(n), Type: kind, Data: string(data)}) {
				return
			}
		}
	})
	return errors.Join(err, db.Close())
}
