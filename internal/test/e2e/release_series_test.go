//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// This file has the metric queries of TestUpgradeFromRelease.

// checkSeries asks each of some nodes about 101 readings from 1010 to 1015. Their streams differ, so that each node leads a round.
func (r *releaseCluster) checkSeries(where string, through ...*node) {
	r.t.Helper()
	const readings = `{stream=~"pressure/.+"} | json | unwrap hpa [1h]) by ()`
	writer := connect(r.t, 31, through[0])
	var events []client.Event
	for i := range 101 {
		data := json.RawMessage(fmt.Sprintf(`{"hpa":%.2f}`, 1010+float64(i)/20))
		events = append(events, client.Event{Stream: fmt.Sprint("pressure/", i), ID: writer.NewID(time.Now()).String(), Data: data})
	}
	_, err := writer.AppendBatch(r.t.Context(), events, "all")
	r.must(err)
	for _, n := range through {
		ask := func(query string) (float64, error) {
			series, err := connect(r.t, 32, n).QueryMetric(r.t.Context(), query, client.QueryOptions{})
			if len(series) != 1 {
				return 0, err
			}
			return series[0].Points[0].Value, err
		}
		median, err := ask("quantile_over_time(0.5, " + readings)
		if err != nil || median != 1012.5 {
			r.t.Errorf("%s: the median through %s is %v: %v", where, n.host, median, err)
		}
		last, err := ask("last_over_time(" + readings)
		if err != nil || last != 1015 {
			r.t.Errorf("%s: the last reading through %s is %v: %v", where, n.host, last, err)
		}
	}
}
