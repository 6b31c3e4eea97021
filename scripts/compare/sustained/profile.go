package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"sync/atomic"

	"github.com/google/pprof/profile"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// profiler takes CPU profiles of a cluster's first node, one after the other: a node cannot
// be told to end a long one early.
type profiler struct {
	stopped atomic.Bool
	done    chan struct{}

	// The goroutine owns these until done is closed.
	parts []*profile.Profile
	err   error
}

func startProfiler(ctx context.Context, cluster *servers.Dunlin) *profiler {
	p := &profiler{done: make(chan struct{})}
	go func() {
		defer close(p.done)
		for p.err = p.take(ctx, cluster); p.err == nil && !p.stopped.Load(); {
			p.err = p.take(ctx, cluster)
		}
	}()
	return p
}

func (p *profiler) take(ctx context.Context, cluster *servers.Dunlin) error {
	body, err := cluster.Admin(ctx, 0, "/debug/pprof/profile?seconds=4")
	if err != nil {
		return err
	}
	part, err := profile.ParseData(body)
	if err == nil {
		p.parts = append(p.parts, part)
	}
	return err
}

// stop makes the current profile the last.
func (p *profiler) stop() { p.stopped.Store(true) }

// result waits for the last profile, and returns the store's share of all. It saves them as
// one, unless file is empty.
func (p *profiler) result(file string) (share float64, err error) {
	<-p.done
	if p.err != nil {
		return 0, fmt.Errorf("profile: %w", p.err)
	}
	all, err := profile.Merge(p.parts)
	if err != nil || file == "" {
		return storeShare(all), err
	}
	var b bytes.Buffer
	if err := all.Write(&b); err != nil {
		return 0, err
	}
	return storeShare(all), os.WriteFile(file, b.Bytes(), 0o644)
}

var storePackages = []string{
	"github.com/cockroachdb/pebble",
	"github.com/dunlindb/dunlin/storage",
	"github.com/dunlindb/dunlin/internal/runs", // in release 0.3
}

// storeShare returns the part of the samples that have the store anywhere in their stack. That
// includes its compression and system calls, and leaves out the garbage collector's workers.
func storeShare(p *profile.Profile) float64 {
	if p == nil {
		return 0
	}
	var store, all int64
	for _, sample := range p.Sample {
		all += sample.Value[0]
		if inStore(sample) {
			store += sample.Value[0]
		}
	}
	return float64(store) / float64(max(all, 1))
}

func inStore(sample *profile.Sample) bool {
	for _, location := range sample.Location {
		for _, line := range location.Line {
			for _, prefix := range storePackages {
				if strings.HasPrefix(line.Function.Name, prefix) {
					return true
				}
			}
		}
	}
	return false
}
