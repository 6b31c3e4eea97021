package undo

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

func TestOneClockEndsNoWindow(t *testing.T) {
	since := time.Unix(1e9, 0)
	until := since.Add(time.Hour)
	early := until.Add(-time.Second)
	for _, tc := range []struct {
		name        string
		now, passed time.Time
		watched     time.Duration
		want        bool
	}{
		{"the wall clock alone", until.Add(time.Hour), time.Time{}, time.Hour - time.Second, false},
		{"the monotonic clock alone", early, time.Time{}, 2 * time.Hour, false},
		{"the wall clock against a peer", until, early, 0, false},
		{"both clocks of this node", until, time.Time{}, time.Hour, true},
		{"this node and a peer", until, until, 0, true},
	} {
		if got := hasEnded(&schema.Offline{Since: since, Until: until}, tc.now, tc.passed, tc.watched); got != tc.want {
			t.Errorf("%s: %v", tc.name, got)
		}
	}
}
