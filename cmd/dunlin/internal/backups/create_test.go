package backups

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
)

func TestRepeatBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Hour)
		defer cancel()
		failure := errors.New("the bucket is full")
		var log strings.Builder
		if err := repeatBackups(ctx, 24*time.Hour, &log, func() error { return failure }); err != failure {
			t.Errorf("the first backup has failed: %v", err)
		}

		began := time.Now()
		var starts []time.Duration
		err := repeatBackups(ctx, 24*time.Hour, &log, func() error {
			starts = append(starts, time.Since(began))
			if len(starts) == 2 {
				return failure
			}
			time.Sleep(time.Hour)
			return nil
		})
		want := []time.Duration{0, 24 * time.Hour, 24*time.Hour + retryInterval, 48*time.Hour + retryInterval}
		if err != nil || !slices.Equal(starts, want) || !strings.Contains(log.String(), failure.Error()) {
			t.Errorf("backups began at %v: %v\n%s", starts, err, &log)
		}
	})
}

func TestDamageEndsNoSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Hour)
		defer cancel()
		var log strings.Builder
		err := repeatBackups(ctx, 24*time.Hour, &log, func() error {
			return reportRepairs(&log, "backups", backup.Scrubbed{Unrepaired: []string{"a pack is damaged"}})
		})
		if err != nil || strings.Count(log.String(), "a pack is damaged") != 3 {
			t.Errorf("%v\n%s", err, &log)
		}
	})
}
