package traffic

import (
	"maps"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestLatenciesFallIntoTheirBuckets(t *testing.T) {
	// The step is the distance between the buckets of Latencies that a resolution can tell apart.
	for factor, step := range map[float64]float64{1.05: 1, 1.1: 1, 1.2: 2, 1.5: 4} {
		main := prometheus.NewRegistry()
		meter := NewMeter(main)
		durations := prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "dunlin_coordinator_request_duration_seconds", NativeHistogramBucketFactor: factor,
		}, []string{"op", "level"})
		if err := meter.Register(durations); err != nil {
			t.Fatal(err)
		}
		want := Latencies{}
		random := rand.New(rand.NewPCG(1, 2))
		for i := range 60 {
			seconds := math.Exp2(random.Float64()*18 - 15)
			durations.WithLabelValues("write", []string{"one", "all"}[i%2]).Observe(seconds)
			want[int(math.Ceil(math.Log2(seconds)*8/step)*step)]++
		}
		durations.WithLabelValues("scan", "one").Observe(1)

		got, err := meter.Read(time.Second)
		if err != nil || !maps.Equal(got.Writes, want) || len(got.Reads) != 0 {
			t.Errorf("factor %v: got %v, %v; want the writes %v", factor, got, err, want)
		}
		if families, _ := main.Gather(); len(families) != 1 {
			t.Errorf("the node's registry has %d families", len(families))
		}
	}
}

func TestReadingsAreKeptForTenMinutes(t *testing.T) {
	meter := NewMeter(prometheus.NewRegistry())
	for minute := range 61 {
		if err := meter.Keep(time.Duration(minute) * time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	kept := meter.Earlier()
	if len(kept) != 11 || kept[0].UptimeSeconds != 50*60 || kept[10].UptimeSeconds != 60*60 {
		t.Errorf("%d readings, from %+v", len(kept), kept[0])
	}
}
