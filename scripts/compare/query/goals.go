package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/google/pprof/profile"
	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/scripts/compare/internal/chdb"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// unthrottled shortens the goals that measure CPU time.
const unthrottled = "--query-cpu-percent=100"

// shortTurn is the least duration of the turns that do not count.
const shortTurn = time.Second

// bench is one run.
type bench struct {
	*options
	stored, scratch string // directories

	cluster    *servers.Dunlin // with all events
	clickHouse *chdb.DB
	answers    map[question]counts // of ClickHouse

	results []comparison
	notes   []string
}

// turn measures one side of a goal once, for at least a time.
type turn func(ctx context.Context, least time.Duration) (time.Duration, error)

func (b *bench) measure(ctx context.Context) (err error) {
	b.answers = map[question]counts{}
	b.clickHouse, err = b.openClickHouse(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.clickHouse.Close()) }()
	b.cluster, err = b.startCopy(ctx, b.large(), unthrottled)
	if err != nil {
		return err
	}
	defer b.cluster.Kill()
	for _, name := range goalNames {
		if !slices.Contains(b.goals, name) {
			continue
		}
		if failure := b.measureGoal(ctx, name); failure != nil {
			log.Printf("%s FAILED: %v", name, failure)
			err = errors.Join(err, fmt.Errorf("%s: %w", name, failure))
		}
		if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(err, ctx.Err())
}

func (b *bench) measureGoal(ctx context.Context, name string) error {
	compareCPU := func(title string, limit float64, q question, level string, reference turn) error {
		measured := b.queryTurn(b.cluster, q, level)
		if err := b.compare(ctx, title, limit, measured, reference); err != nil {
			return err
		}
		return b.profile(ctx, name, measured)
	}
	switch name {
	case "disk":
		return b.measureDisk()
	case "id":
		q := findID(b.traceID())
		return compareCPU("find an id ÷ ClickHouse", 2.5, q, "one", b.clickHouseTurn(q))
	case "field":
		return compareCPU("count by a JSON field ÷ ClickHouse", 5, byField, "one", b.clickHouseTurn(byField))
	case "types":
		released, err := b.startCopy(ctx, b.released(), "--timeouts-cql-statement=10m")
		if err != nil {
			return err
		}
		defer released.Kill()
		count := func(ctx context.Context) error { return b.countErrors(ctx, released) }
		return compareCPU("count by all types ÷ 0.3's CQL count of one", 1.3, byType, "one", cpuTurn(released, count))
	case "recent":
		small, err := b.startCopy(ctx, b.small(), unthrottled)
		if err != nil {
			return err
		}
		defer small.Kill()
		return compareCPU("last five minutes, 10× ÷ 1× older events", 1.5, recent, "one", b.queryTurn(small, recent, "one"))
	case "quorum":
		return compareCPU("count by type, quorum ÷ one", 3, byType, "quorum", b.queryTurn(b.cluster, byType, "one"))
	case "busy":
		return b.queriesBesideAppends(ctx)
	}
	return b.appendsBesideQueries(ctx)
}

// compare runs two sides in turns. Round 0 warms the caches, and does not count.
func (b *bench) compare(ctx context.Context, title string, limit float64, measured, reference turn) error {
	c := comparison{title: title, limit: limit}
	for round := range b.rounds + 1 {
		least := b.each
		if round == 0 {
			least = shortTurn
		}
		m, err := measured(ctx, least)
		if err != nil {
			return err
		}
		r, err := reference(ctx, least)
		if err != nil {
			return err
		}
		log.Printf("%s, round %d: %s ÷ %s", title, round, m.Round(time.Microsecond), r.Round(time.Microsecond))
		if round > 0 {
			c.measured = append(c.measured, m.Seconds()*1000)
			c.reference = append(c.reference, r.Seconds()*1000)
		}
	}
	b.results = append(b.results, c)
	return nil
}

// cpuTurn measures the CPU time of all nodes for one request. It repeats a short request.
func cpuTurn(cluster *servers.Dunlin, request func(context.Context) error) turn {
	return func(ctx context.Context, least time.Duration) (time.Duration, error) {
		if err := cluster.AwaitQuiet(ctx, 30*time.Second); err != nil {
			return 0, err
		}
		before := cluster.Usage()
		requests, err := servers.Repeat(least, func() error { return request(ctx) })
		if err != nil {
			return 0, err
		}
		return cluster.Usage().Since(before).CPU / time.Duration(requests), cluster.Check()
	}
}

func (b *bench) queryTurn(cluster *servers.Dunlin, q question, level string) turn {
	return cpuTurn(cluster, func(ctx context.Context) error {
		got, err := q.askDunlin(ctx, cluster.URLs()[0], level)
		if err != nil {
			return err
		}
		return b.check(q, got)
	})
}

func (b *bench) clickHouseTurn(q question) turn {
	return func(_ context.Context, least time.Duration) (time.Duration, error) {
		var sum time.Duration
		requests, err := servers.Repeat(least, func() error {
			_, cpu, err := q.askClickHouse(b.clickHouse)
			sum += cpu
			return err
		})
		return sum / time.Duration(requests), err
	}
}

// profile repeats a turn, and saves the CPU profiles of all nodes as one.
func (b *bench) profile(ctx context.Context, name string, t turn) error {
	const seconds = 5
	if b.profiles == "" {
		return nil
	}
	group, ctx := errgroup.WithContext(ctx)
	parts := make([]*profile.Profile, len(b.cluster.Hosts))
	for node := range parts {
		group.Go(func() error {
			body, err := b.cluster.Admin(ctx, node, fmt.Sprint("/debug/pprof/profile?seconds=", seconds))
			if err == nil {
				parts[node], err = profile.ParseData(body)
			}
			return err
		})
	}
	group.Go(func() (err error) {
		for began := time.Now(); err == nil && time.Since(began) < seconds*time.Second; {
			_, err = t(ctx, shortTurn)
		}
		return err
	})
	if err := group.Wait(); err != nil {
		return err
	}
	merged, err := profile.Merge(parts)
	if err != nil {
		return err
	}
	var encoded bytes.Buffer
	if err := errors.Join(merged.Write(&encoded), os.MkdirAll(b.profiles, 0o755)); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(b.profiles, name+".prof"), encoded.Bytes(), 0o644)
}
