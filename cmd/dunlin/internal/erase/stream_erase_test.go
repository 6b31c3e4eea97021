package erase

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

func TestInterruptedErasureIsNotConfirmed(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	err := new(eraser).await(ctx, func() ([]client.Waiting, error) {
		interrupt()
		return nil, ctx.Err()
	})
	if err == nil || !strings.Contains(err.Error(), "the erasure is not confirmed") {
		t.Errorf("the error is %v", err)
	}
}

func TestErasureRepeatsItsReasonsRarely(t *testing.T) {
	report := waitReport{seen: map[string]bool{}}
	now := time.Date(2026, 3, 14, 6, 0, 0, 0, time.UTC)
	for i, step := range []struct {
		after         time.Duration
		reasons, want string
	}{
		{0, "a", "a"},
		{eraseEvery, "a b", "ab"}, // a new reason
		{eraseEvery, "a", ""},
		{eraseEvery, "b", ""},
		{eraseReportEvery, "b", "b"}, // the reason that remains
		{eraseReportEvery, "b", ""},
	} {
		now = now.Add(step.after)
		if got := report.update(strings.Fields(step.reasons), now); got != step.want {
			t.Errorf("step %d prints %q, want %q", i, got, step.want)
		}
	}
}
