package ingest

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/usage"
	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// One endless request must not be a way around the limit.
func TestWhenPacingBegins(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		form          Form
		contentLength int64
		unpacedMiB    int
		took          time.Duration
	}{
		"a stream with progress":       {Errors, -1, 2, 98 * time.Second}, // the burst, and one batch of debt
		"a huge file":                  {Summary, 1 << 30, 2, 98 * time.Second},
		"a stream with a summary":      {Summary, -1, 65, 35 * 1250 * time.Millisecond}, // the rest at 80 % of the limit
		"a body that decompresses far": {Lines, mib, 100, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			meter, _ := usage.NewMeter(nil, func(string) (int64, bool) { return mib, true })
			used := meter.Account("tugs").NewWrite()
			request := Request{Form: c.form, Usage: &used, Holder: bounds.NewLease("tugs")}
			b := &bulk{report: new(report), g: &Ingester{cfg: DefaultConfig()}, request: request, reading: context.Background(), pacing: pacingOf(&request, c.contentLength)}
			began, unpaced := time.Now(), 0
			for range 100 {
				if err := b.pace(mib); err != nil {
					t.Fatal(err)
				}
				used.Charge(1, mib)
				if time.Since(began) == 0 {
					unpaced++
				}
			}
			if unpaced != c.unpacedMiB || time.Since(began).Round(time.Millisecond) != c.took {
				t.Errorf("%s: %d MiB ran at full speed, and 100 MiB took %s", name, unpaced, time.Since(began))
			}
		})
	}
}
