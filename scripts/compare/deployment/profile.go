package deployment

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/google/pprof/profile"
	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// profileDuring returns the CPU profile of all nodes, for as long as work takes and a few seconds more.
func profileDuring(ctx context.Context, nodes *servers.Dunlin, work func() error) (*profile.Profile, error) {
	var over atomic.Bool
	var profiling errgroup.Group
	parts := make([][]*profile.Profile, len(nodes.Hosts))
	for node := range parts {
		profiling.Go(func() error {
			for len(parts[node]) == 0 || !over.Load() {
				body, err := nodes.Admin(ctx, node, "/debug/pprof/profile?seconds=10")
				if err != nil {
					return err
				}
				part, err := profile.ParseData(body)
				if err != nil {
					return err
				}
				parts[node] = append(parts[node], part)
			}
			return nil
		})
	}
	err := work()
	over.Store(true)
	if err := errors.Join(err, profiling.Wait()); err != nil {
		return nil, err
	}
	return profile.Merge(slices.Concat(parts...))
}

// profileRepeated saves a profile of a cluster under requests of one kind, if the options ask for that.
func (o *options) profileRepeated(ctx context.Context, c *cluster, kind string, callers int, request func(context.Context, int64) error) error {
	if o.profiles == "" {
		return nil
	}
	p, err := profileDuring(ctx, c.Dunlin, func() error {
		schedule := loop.Schedule{Callers: callers, Length: 9 * time.Second}
		_, err := schedule.Run(ctx, func(ctx context.Context, r loop.Request) error { return request(ctx, r.Number) })
		return err
	})
	if err != nil {
		return err
	}
	return o.keepProfile(p, c.title+" "+kind)
}

// maybeProfile runs work, and saves its profile if the options ask for that.
func (o *options) maybeProfile(ctx context.Context, nodes *servers.Dunlin, title string, work func() error) error {
	if o.profiles == "" {
		return work()
	}
	p, err := profileDuring(ctx, nodes, work)
	if err != nil {
		return err
	}
	return o.keepProfile(p, title)
}

func (o *options) keepProfile(p *profile.Profile, title string) error {
	var encoded bytes.Buffer
	if err := errors.Join(p.Write(&encoded), os.MkdirAll(o.profiles, 0o755)); err != nil {
		return err
	}
	name := strings.NewReplacer(" ", "-", ",", "", "/", "-").Replace(title)
	return os.WriteFile(filepath.Join(o.profiles, name+".prof"), encoded.Bytes(), 0o644)
}
