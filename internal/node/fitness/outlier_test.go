package fitness

import (
	"testing"
	"time"
)

func TestIsOutlier(t *testing.T) {
	const fast, slow, hung = time.Millisecond, 3 * time.Second, time.Minute
	for _, c := range []struct {
		name   string
		own    time.Duration
		others []time.Duration
		want   bool
	}{
		{"a single node", hung, nil, false},
		{"one of two", slow, []time.Duration{fast}, true},
		{"one of three", slow, []time.Duration{fast, fast}, true},
		{"two of three", slow, []time.Duration{slow, fast}, false},
		{"two of four", slow, []time.Duration{slow, fast, fast}, true},
		{"all are slow", slow, []time.Duration{slow, slow}, false},
		{"the first to stall when all slow down", stalledAfter, []time.Duration{450 * time.Millisecond, 450 * time.Millisecond}, false},
		{"a hang among slow disks", hung, []time.Duration{slow, slow}, true},
	} {
		if got := isOutlier(c.own, c.others); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
