package scrub

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// fill writes partitions, and the number of their bytes.
func fill(t *testing.T, e *storage.Engine, partitions int) (bytes int) {
	t.Helper()
	text := strings.Repeat("v", 500)
	err := e.Rewrite(t.Context(), 0, func(b *storage.Batch) error {
		for i := range partitions {
			key, value := kit.Rows.Key(fmt.Sprint("p", i), 1), kit.Fragment(1, text)
			b.Set(key, value)
			bytes += len(key) + len(value)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return bytes
}

// TestScrubReadsEverythingOnce in a pass, at its pace, goes on after a restart where
// it was, and begins the next pass no earlier than it should.
func TestScrubReadsEverythingOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := kit.Engine(t)
		total := fill(t, e, 500)
		cfg := Config{Pass: time.Hour, LeastRate: 1, Piece: 4 << 10, Persist: time.Second}
		make := func() *Scrub {
			return New(cfg, Env{
				Engine: e, Report: func(id token.RangeID, err error) { t.Errorf("range %d: %v", id, err) },
				Bytes: func() uint64 { return uint64(total) }, Registerer: prometheus.NewRegistry(),
			})
		}
		run := func(s *Scrub, d time.Duration) float64 {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(max(time.Second, s.Pause())) {
				if _, err := s.Step(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			return testutil.ToFloat64(s.metrics.read)
		}
		first := run(make(), 30*time.Minute)
		if first < 0.4*float64(total) || first > 0.6*float64(total) {
			t.Errorf("%v of %d bytes were read in half the time", first, total)
		}
		s := make()
		rest := run(s, 29*time.Minute)
		if testutil.ToFloat64(s.metrics.passes) > 0 && s.Status().Passed.IsZero() {
			t.Error("a pass has no time")
		}
		again := run(s, 90*time.Minute)
		if first+rest > 1.1*float64(total) || first+again < float64(total) || first+again > 2.1*float64(total) {
			t.Errorf("%v, %v and %v bytes were read of %d", first, rest, again, total)
		}
	})
}
