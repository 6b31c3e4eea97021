package query

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/quorum"
)

func (c *cluster) instant(text string, o Options) ([]logql.Series, error) {
	now := time.Now().UnixNano()
	return c.Metric(c.t.Context(), must(logql.Parse(text)), logql.Grid{Start: now, End: now}, o)
}

// Each replica lacks another write: a device's latest reading, its correction, or the deletion of a later one.
func TestLatestReadingsWhileReplicasDiffer(t *testing.T) {
	inCluster(t, 4, 300, func(t *testing.T, c *cluster) {
		const devices, readings = 12, 40
		for d := range devices {
			stream := fmt.Sprint("dev/", d)
			for i := range readings - 1 {
				c.put(stream, idAt(i), 1, fmt.Sprintf(`{"temp":%d}`, 100+(i+d)%7))
			}
			c.put(stream, idAt(readings-1), 1, `{"temp":999}`, d%3)
			c.put(stream, idAt(readings-1), 2, fmt.Sprintf(`{"temp":%d}`, d), (d+1)%3)
			c.put(stream, idAt(readings), 1, `{"temp":998}`)
			deleted := record.Row{Deletion: record.Deletion{Timestamp: 2}}
			c.write(c.rowKey(stream, idAt(readings)), deleted.Append(nil), (d+2)%3)
		}
		c.flush()
		for _, sealed := range []bool{false, true} {
			if sealed {
				c.seal()
			}
			o := c.options()
			for _, o.Level = range []quorum.Level{quorum.Quorum, quorum.All} {
				for text, want := range map[string]func(device int) int{
					`last_over_time(%s | unwrap temp [1y]) by (stream)`:  func(d int) int { return d },
					`first_over_time(%s | unwrap temp [1y]) by (stream)`: func(d int) int { return 100 + d%7 },
					`approx_count_distinct(temp, %s [1y]) by (stream)`:   func(int) int { return 8 },
				} {
					series, err := c.instant(fmt.Sprintf(text, everything+" | json"), o)
					if len(series) != devices || err != nil {
						t.Fatalf("%s has %d series: %v", text, len(series), err)
					}
					for _, s := range series {
						var d int
						must(fmt.Sscanf(s.Labels.Get("stream"), "dev/%d", &d))
						if got := s.Points[0].Value; got != float64(want(d)) {
							t.Errorf("%s at %s, sealed %v: device %d has %v, want %d", text, o.Level, sealed, d, got, want(d))
						}
					}
				}
			}
		}
	})
}

func TestLimitOnSeriesNamesItsSetting(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		c.fill(2, DefaultMaxSeries+1)
		const byEvent = `sum by (event) (count_over_time(` + everything + ` | json%s [1y]))`
		if series, err := c.instant(fmt.Sprintf(byEvent, ` | event!="number-0"`), c.options()); len(series) != 10_000 || err != nil {
			t.Errorf("got %d series: %v", len(series), err)
		}
		_, err := c.instant(fmt.Sprintf(byEvent, ""), c.options())
		if !errors.As(err, new(*logql.LimitError)) || !strings.Contains(err.Error(), "10001 series, and the setting query.max_series allows 10000") {
			t.Errorf("got %v", err)
		}
		c.MaxSeries = DefaultMaxSeries + 1
		if _, err := c.instant(fmt.Sprintf(byEvent, ""), c.options()); err != nil {
			t.Error(err)
		}
	})
}
