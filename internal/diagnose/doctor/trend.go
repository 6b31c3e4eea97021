package doctor

import (
	"slices"
	"time"
)

const (
	// A trend is fitted twice: the long window finds steady growth, and the short one a sudden flood
	// that hours of calm would hide.
	trendLong  = 6 * time.Hour
	trendShort = 15 * time.Minute
	// trendMin is the shortest history that says anything.
	trendMin = time.Minute
	// A prediction reaches at most trendHorizon, and at most trendReach times as far as was observed,
	// so that the first minutes of a bulk load are not taken for the next day.
	trendHorizon = 24 * time.Hour
	trendReach   = 24
)

// DiskTrend is the recent history of a volume's free space. It is immutable, and the zero value is
// empty.
type DiskTrend struct{ samples []diskSample }

type diskSample struct {
	at   time.Duration // on a monotonic clock
	free uint64
}

// Add returns the trend with another sample, and without those that are too old.
func (t DiskTrend) Add(at time.Duration, free uint64) DiskTrend {
	return DiskTrend{append(slices.Clip(t.since(at-trendLong)), diskSample{at, free})}
}

func (t DiskTrend) since(at time.Duration) []diskSample {
	first := slices.IndexFunc(t.samples, func(s diskSample) bool { return s.at >= at })
	if first < 0 {
		return nil
	}
	return t.samples[first:]
}

// FullIn predicts when some remaining room is used up. It is 0 if that is not within the horizon.
func (t DiskTrend) FullIn(room uint64) time.Duration {
	if len(t.samples) == 0 {
		return 0
	}
	last := t.samples[len(t.samples)-1].at
	var soonest time.Duration
	for _, window := range []time.Duration{trendLong, trendShort} {
		samples := t.since(last - window)
		observed := last - samples[0].at
		if observed < trendMin {
			continue
		}
		// The space must be going in both halves: one large file is a step, not a trend.
		middle := len(samples) / 2
		rate := min(consumption(samples), 2*consumption(samples[:middle+1]), 2*consumption(samples[middle:]))
		// The space must also stay used: files that came and went tilt a fitted line too.
		rate = min(rate, 2*consumption([]diskSample{samples[0], samples[len(samples)-1]}))
		reach := min(trendHorizon, trendReach*observed)
		if rate <= 0 || float64(room) > rate*reach.Seconds() {
			continue
		}
		left := max(time.Second, time.Duration(float64(room)/rate*float64(time.Second)))
		if soonest == 0 || left < soonest {
			soonest = left
		}
	}
	return soonest
}

// consumption is how many bytes of free space go each second, by least squares.
func consumption(samples []diskSample) float64 {
	var sumX, sumY, sumXX, sumXY float64
	for _, s := range samples {
		x := (s.at - samples[0].at).Seconds()
		y := float64(samples[0].free) - float64(s.free)
		sumX += x
		sumY += y
		sumXX += x * x
		sumXY += x * y
	}
	n := float64(len(samples))
	spread := n*sumXX - sumX*sumX
	if spread == 0 {
		return 0
	}
	return (n*sumXY - sumX*sumY) / spread
}
