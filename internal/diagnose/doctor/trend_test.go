package doctor

import (
	"math"
	"testing"
	"time"
)

func TestDiskTrend(t *testing.T) {
	const gib = 1 << 30
	for _, c := range []struct {
		name     string
		observed time.Duration
		used     func(hours float64) float64 // GiB
		room     uint64
		want     time.Duration
	}{
		{"idle", 8 * time.Hour, func(float64) float64 { return 0 }, gib, 0},
		{"space is freed", 8 * time.Hour, func(h float64) float64 { return -h }, gib, 0},
		{"steady growth", 8 * time.Hour, func(h float64) float64 { return h }, 20 * gib, 20 * time.Hour},
		{"steady growth, and room for more than a day", 8 * time.Hour, func(h float64) float64 { return h }, 25 * gib, 0},
		{"too short a history", 40 * time.Second, func(h float64) float64 { return 600 * h }, gib, 0},
		{"the start of a load says little about the day", 2 * time.Minute, func(h float64) float64 { return 60 * h }, 60 * gib, 0},
		{"but enough about the next minutes", 2 * time.Minute, func(h float64) float64 { return 60 * h }, 30 * gib, 30 * time.Minute},
		{"a flood after a calm", 8 * time.Hour, func(h float64) float64 { return 100 * max(0, h-7.7) }, 200 * gib, 2 * time.Hour},
		{"one large file", 8 * time.Hour, func(h float64) float64 { return 100 * float64(int(h/7.9)) }, 10 * gib, 0},
		{"growth that has ended", 8 * time.Hour, func(h float64) float64 { return 10 * min(h, 4) }, 10 * gib, 0},
		{"two large files that are deleted again", time.Hour, func(h float64) float64 {
			if part := math.Mod(h, 0.5); part > 0.35 && part < 0.45 {
				return 900
			}
			return 0
		}, 1000 * gib, 0},
	} {
		var trend DiskTrend
		for at := time.Duration(0); at <= c.observed; at += 20 * time.Second {
			trend = trend.Add(at, uint64((1000-c.used(at.Hours()))*gib))
		}
		if got := trend.FullIn(c.room); got.Round(time.Minute) != c.want {
			t.Errorf("%s: full in %s, want %s", c.name, got, c.want)
		}
		if limit := int(trendLong/(20*time.Second)) + 1; len(trend.samples) > limit {
			t.Errorf("%s: %d samples are kept, want at most %d", c.name, len(trend.samples), limit)
		}
	}
}
