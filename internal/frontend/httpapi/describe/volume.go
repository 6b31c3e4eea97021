package describe

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/namefilter"
	"github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/loki"
)

// This file has the routes that Loki answers from the sizes in its index. Dunlin's index has no
// sizes, so they are metric queries.

// rangeOf returns the argument of a range function, in parentheses: the request's query, for the
// events that have some labels.
func (c *Call) rangeOf(window time.Duration, required ...string) string {
	text := c.Texts[0] + "\n" // the query may end with a comment
	for _, label := range required {
		text += "| " + label + `!="" `
	}
	return fmt.Sprintf("(%s[%dms])", text, max((window+time.Millisecond-1).Milliseconds(), 1))
}

// lastInstant is the grid whose point covers a range that excludes the request's end.
func (c *Call) lastInstant() logql.Grid { return logql.Grid{Start: c.Page.To - 1, End: c.Page.To - 1} }

func (c *Call) metric(ctx context.Context, text string, grid logql.Grid, o query.Options) ([]logql.Series, error) {
	q, err := c.parse(ctx, text)
	if err != nil {
		return nil, err
	}
	if c.Route != loki.VolumeRange {
		o.NotBefore = c.Page.From // rangeOf rounds up to milliseconds
	}
	return c.Engine.Metric(ctx, q, grid, o)
}

func (c *Call) volume(ctx context.Context) (any, error) {
	grid, window := c.lastInstant(), time.Duration(c.Page.To-c.Page.From)
	if c.Route == loki.VolumeRange {
		grid, window = c.Grid, time.Duration(c.Grid.Step)
	}
	volumes := c.volumesOfValues
	if c.Volume.ByLabel {
		volumes = c.volumesOfLabels
	}
	series, err := volumes(ctx, grid, window)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(series, func(a, b logql.Series) int { return cmp.Compare(total(b), total(a)) })
	series = series[:min(len(series), c.Items)]
	if c.Route == loki.Volume {
		for _, s := range series {
			s.Points[0].Time = c.Page.To
		}
	}
	var body bytes.Buffer
	w := bufio.NewWriter(&body)
	loki.WriteVolumes(w, c.Route, series)
	err = w.Flush()
	return json.RawMessage(body.Bytes()), err
}

func (c *Call) volumesOfValues(ctx context.Context, grid logql.Grid, window time.Duration) ([]logql.Series, error) {
	sum := fmt.Sprintf("sum by (%s) (bytes_over_time%s)", strings.Join(c.Volume.Labels, ","), c.rangeOf(window, c.Volume.Required()...))
	if c.Route == loki.VolumeRange {
		// topk would leave gaps in a series that is among the largest at only some points.
		series, err := c.metric(ctx, sum, grid, c.Options)
		if !errors.As(err, new(*logql.LimitError)) {
			return series, err
		}
		c.warn("there are too many series to add up, so each point has only its %d largest", c.Items)
	}
	return c.metric(ctx, fmt.Sprintf("topk(%d, %s)", c.Items, sum), grid, c.Options)
}

// volumesOfLabels scans once for each label, which needs no memory for the label's values.
func (c *Call) volumesOfLabels(ctx context.Context, grid logql.Grid, window time.Duration) (all []logql.Series, err error) {
	for _, label := range c.Volume.Labels {
		series, err := c.metric(ctx, "sum(bytes_over_time"+c.rangeOf(window, label)+")", grid, c.Options)
		if err != nil {
			return nil, err
		}
		for _, s := range series {
			all = append(all, logql.Series{Labels: logql.Labels{{Name: label}}, Points: s.Points})
		}
	}
	return all, nil
}

func total(s logql.Series) (sum float64) {
	for _, p := range s.Points {
		sum += p.Value
	}
	return sum
}

// An editor asks for statistics as its user types, so their work is limited.
const (
	statsStreams  = 5_000
	statsEvents   = 100_000 // of one scan
	statsScans    = 4
	statsShrinkBy = 16
)

type statistics struct {
	Streams int64 `json:"streams"`
	Chunks  int64 `json:"chunks"` // Dunlin has none
	Entries int64 `json:"entries"`
	Bytes   int64 `json:"bytes"`
}

func (c *Call) stats(ctx context.Context) (any, error) {
	var s statistics
	all := listing{Filter: namefilter.Filter{Program: c.Programs[0]}, inTimes: true}
	err := c.list(ctx, all, func(name []byte) (bool, error) {
		if selected, err := c.isSelected(ctx, all.Filter, name); !selected || err != nil {
			return true, err
		}
		s.Streams++
		return s.Streams < statsStreams, nil
	})
	if err != nil || s.Streams == 0 {
		return s, err
	}
	if s.Streams == statsStreams {
		c.warn("only %d streams were counted", statsStreams)
	}
	s.Entries, s.Bytes, err = c.estimate(ctx)
	return s, err
}

func (c *Call) sum(ctx context.Context, aggregation string, o query.Options) (int64, error) {
	series, err := c.metric(ctx, "sum("+aggregation+")", c.lastInstant(), o)
	if len(series) == 0 {
		return 0, err
	}
	return int64(total(series[0])), err
}

// estimate counts the request's events and their bytes. If they are too many, it counts those of
// the newest sixteenth of the range, and so on, and assumes that the rest of the range is alike.
func (c *Call) estimate(ctx context.Context) (entries, size int64, err error) {
	whole := time.Duration(c.Page.To - c.Page.From)
	for scan, factor := 0, int64(1); scan < statsScans; scan, factor = scan+1, factor*statsShrinkBy {
		window, before := whole/time.Duration(factor), c.Options.Progress.Examined()
		limited := c.Options
		limited.MaxExamined = before + statsEvents
		entries, err = c.sum(ctx, "count_over_time"+c.rangeOf(window), limited)
		if errors.Is(err, query.ErrTooMany) {
			continue
		}
		if err != nil {
			return 0, 0, err
		}
		if examined := c.Options.Progress.Examined() - before; factor > 1 && examined*statsShrinkBy < statsEvents {
			break // the previous scan has shown that the older events are denser
		}
		if factor > 1 {
			c.warn("the entries and bytes are estimated from the newest 1/%d of the time range", factor)
		}
		size, err = c.sum(ctx, "bytes_over_time"+c.rangeOf(window), c.Options)
		return entries * factor, size * factor, err
	}
	return 0, 0, &loki.ParameterError{Name: "query", Reason: "selects too many events to count, and they are spread too unevenly to estimate: use bytes_over_time"}
}
