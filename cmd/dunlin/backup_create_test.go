package main

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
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

func TestBackupCreateUsage(t *testing.T) {
	for flags, want := range map[string]string{
		"--rate 100":   "with a unit",
		"--every 0":    "at least 1s",
		"--level any":  "give each_quorum",
		"--level most": "give each_quorum",
		"--table=":     "--table is empty",
	} {
		var out strings.Builder
		args := append([]string{"backup", "create", t.TempDir()}, strings.Fields(flags)...)
		if code := run(t.Context(), args, &out, &out); code != 2 || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit code %d: %s", flags, code, &out)
		}
	}
}

// systemd repeats a backup after exit code 1, and not after 2.
func TestAWrongPasswordIsNotRetried(t *testing.T) {
	t.Setenv("DUNLIN_USER", "backup")
	t.Setenv("DUNLIN_PASSWORD", "wrong")
	for status, want := range map[int]int{http.StatusUnauthorized: 2, http.StatusForbidden: 2, http.StatusServiceUnavailable: 1} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		var out strings.Builder
		code := run(t.Context(), []string{"backup", "create", t.TempDir(), "--admin", node.URL}, &out, &out)
		node.Close()
		if code != want || !strings.Contains(out.String(), strconv.Itoa(status)) {
			t.Errorf("%d: exit code %d: %s", status, code, &out)
		}
	}
}
