package query

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/pprof/profile"
	"golang.org/x/sync/errgroup"
)

// profile repeats a question, and saves the CPU profiles of all nodes as one.
func (b *bench) profile(ctx context.Context, prefix string, d dunlin, q question) error {
	return b.profileTurn(ctx, prefix+"-"+q.name, d, questionTurn(d, q))
}

func (b *bench) profileTurn(ctx context.Context, name string, d dunlin, repeat turn) error {
	if b.profiles == "" {
		return nil
	}
	group, ctx := errgroup.WithContext(ctx)
	parts := make([]*profile.Profile, len(d.Hosts))
	for node := range parts {
		group.Go(func() error {
			body, err := d.Admin(ctx, node, fmt.Sprintf("/debug/pprof/profile?seconds=%.0f", b.profileFor.Seconds()))
			if err == nil {
				parts[node], err = profile.ParseData(body)
			}
			return err
		})
	}
	group.Go(func() error {
		_, err := repeat(ctx, b.profileFor)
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
