package diskwatch

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/panics"
)

func TestFigure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New()
		f := NewFigure[int32](w, nil)
		var calls atomic.Int32
		expect := func(name string, work func(), want int32, wantCurrent bool, wait time.Duration) {
			t.Helper()
			began := time.Now()
			got, current, err := f.Get(func() (int32, error) {
				number := calls.Add(1)
				work()
				return number, nil
			})
			if took := time.Since(began); got != want || current != wantCurrent || err != nil || took != wait {
				t.Errorf("%s: %d, %v, %v after %s; want %d, %v after %s", name, got, current, err, took, want, wantCurrent, wait)
			}
		}
		hang := func() { takes(w, "sync", time.Minute) }

		expect("a long measurement on a healthy disk", func() { time.Sleep(2 * time.Second) }, 1, true, 2*time.Second)
		expect("the first caller in a hang", hang, 1, false, patience)
		expect("a later caller", hang, 1, false, 0)
		time.Sleep(time.Minute)
		expect("after the hang", func() {}, 3, true, 0)
		expect("a hang that the watch does not see", func() { time.Sleep(time.Minute) }, 3, false, patienceMax)
		time.Sleep(time.Minute)
	})
}

func TestScrapeGetsTheLastSamplesOfAStuckCollector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, registry := New(), prometheus.NewRegistry()
		var scrape, delay atomic.Int64
		gauge := func(name string, work func()) prometheus.Collector {
			return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name}, func() float64 {
				work()
				return float64(scrape.Load())
			})
		}
		w.Registerer(registry, panics.New(slog.New(slog.DiscardHandler))).MustRegister(
			gauge("stuck", func() { takes(w, "sync", time.Duration(delay.Load())) }),
			gauge("free", func() {}),
			gauge("panics", func() { panic("a bug") }))
		expect := func(stuck, free float64) {
			t.Helper()
			scrape.Add(1)
			families, err := registry.Gather()
			got := map[string]float64{}
			for _, f := range families {
				got[f.GetName()] = f.Metric[0].Gauge.GetValue()
			}
			if err != nil || len(got) != 2 || got["stuck"] != stuck || got["free"] != free {
				t.Errorf("got %v, %v; want %v and %v", got, err, stuck, free)
			}
		}
		expect(1, 1)
		delay.Store(int64(time.Minute))
		expect(1, 2)
		expect(1, 3)
		delay.Store(0)
		time.Sleep(time.Minute)
		expect(4, 4)
	})
}
