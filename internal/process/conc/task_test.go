package conc

import (
	"context"
	"testing"
	"time"
)

func TestTaskLeavesAContextLazy(t *testing.T) {
	for want, parent := range map[string]context.Context{"": t.Context(), "job": WithTask(t.Context(), "job")} {
		ctx := WithLazyDeadline(parent, time.Now().Add(time.Hour))
		if got := Task(ctx); got != want || ctx.made != nil {
			t.Errorf("the task is %q, want %q; the real context is %v", got, want, ctx.made)
		}
		ctx.Cancel()
	}
}
