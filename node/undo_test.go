package node

import (
	"slices"
	"testing"
	"time"
)

func TestToFree(t *testing.T) {
	oldestFirst := []uint32{1, 2, 3, 4}
	bytes := map[uint32]uint64{1: 1, 2: 0, 3: 100, 4: 100}
	for enough, want := range map[uint64][]uint32{1: {1}, 50: {3}, 101: {3, 1}, 150: {4, 3}, 1000: {4, 3, 1}} {
		if got := toFree(oldestFirst, bytes, enough); !slices.Equal(got, want) {
			t.Errorf("for %d bytes: %v, want %v", enough, got, want)
		}
	}
}

func TestMedianTime(t *testing.T) {
	now := time.Unix(1e9, 0)
	for _, tc := range []struct {
		peers []time.Duration
		want  time.Duration
	}{
		{nil, 0},
		{[]time.Duration{time.Hour}, time.Hour},
		{[]time.Duration{-time.Hour}, 0},
		{[]time.Duration{time.Hour, 0}, 0},
		{[]time.Duration{time.Hour, time.Hour}, time.Hour},
		{[]time.Duration{-time.Hour, -time.Hour}, -time.Hour},
	} {
		if got := medianTime(now, tc.peers).Sub(now); got != tc.want {
			t.Errorf("with peers at %v: %v, want %v", tc.peers, got, tc.want)
		}
	}
}
