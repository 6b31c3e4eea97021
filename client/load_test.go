package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// downUntil returns a client whose nodes refuse connections for a time.
func downUntil(t *testing.T, outage time.Duration) *Client {
	end := time.Now().Add(outage)
	return virtual(t, func(r *http.Request) (*http.Response, error) {
		if time.Now().Before(end) {
			return nil, errors.Join(errors.New("connection refused"), r.Body.Close())
		}
		return stream(r, func(n int, _ string) string { return through(n) }), nil
	})
}

// pausingSource gives some lines, and ends after a pause.
func pausingSource(t *testing.T, lines int, pause time.Duration) func() ([]byte, error) {
	next := source(lines)
	return func() ([]byte, error) {
		text, err := next()
		if errors.Is(err, io.EOF) {
			select {
			case <-time.After(pause):
			case <-t.Context().Done():
			}
		}
		return text, err
	}
}

func TestLoadWaitsOutAnOutage(t *testing.T) {
	for name, c := range map[string]struct {
		lines, stored int
		pause         time.Duration
		repeatable    bool
	}{
		"a source that goes on":            {lines: 500, stored: 500, pause: 2 * time.Hour},
		"a source that ends in the outage": {lines: 500, stored: 500, pause: time.Minute},
		"a source that fills the buffer":   {lines: 2 * windowLines, stored: 2 * windowLines},
		"a source that has ended at once":  {lines: 500},
		"a file":                           {lines: 5000, repeatable: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			outages := 0
			o := LoadOptions{Repeatable: c.repeatable, OnOutage: func(error) { outages++ }}
			result, err := downUntil(t, time.Hour).Load(t.Context(), pausingSource(t, c.lines, c.pause), o)
			if result.Accepted != c.stored || (err == nil) != (c.stored > 0) || outages != min(c.stored, 1) {
				t.Errorf("%s: %+v and %v, after %d outages", name, result, err, outages)
			}
		})
	}
}

func TestCanceledLoadSendsWhatItHasTaken(t *testing.T) {
	for outage, stored := range map[time.Duration]int{0: 500, 2 * time.Second: 500, time.Hour: 0} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			time.AfterFunc(time.Second, cancel)
			result, err := downUntil(t, outage).Load(ctx, pausingSource(t, 500, time.Hour), LoadOptions{})
			if result.Accepted != stored || !errors.Is(err, context.Canceled) {
				t.Fatalf("an outage of %s: %+v, %v", outage, result, err)
			}
			if tellsOfLoss := strings.Contains(err.Error(), "not acknowledged: 500"); tellsOfLoss != (stored == 0) {
				t.Errorf("an outage of %s: %v", outage, err)
			}
			if took := time.Since(began); took > time.Second+loadStopTimeout || (outage == 0 && took > time.Second) {
				t.Errorf("an outage of %s: the load has ended after %s", outage, took)
			}
		})
	}
}
