package queryprint

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
)

const (
	secondLayout      = "2006-01-02 15:04:05Z"
	millisecondLayout = "2006-01-02 15:04:05.000Z"
)

// Widths of charts, in columns.
const (
	narrowestChart = 10
	widestBar      = 40
	widestPoint    = 4
)

// PointLines writes each point as a line of JSON. JSON has no NaN and no infinity, so those are strings.
func PointLines(out io.Writer, all []client.Series) error {
	for _, s := range all {
		line := event.EscapeSeparators(appendLabels([]byte(`{"labels":`), s.Labels), 0)
		shared := len(line) // by the lines of the series
		for _, p := range s.Points {
			line = p.Time.AppendFormat(append(line[:shared], `,"time":"`...), time.RFC3339Nano)
			line = appendValue(append(line, `","value":`...), p.Value)
			line = append(line, "}\n"...)
			if _, err := out.Write(line); err != nil {
				return err
			}
		}
	}
	return nil
}

func appendLabels(dst []byte, labels map[string]string) []byte {
	dst = append(dst, '{')
	for i, name := range slices.Sorted(maps.Keys(labels)) {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(event.AppendString(dst, []byte(name)), ':')
		dst = event.AppendString(dst, []byte(labels[name]))
	}
	return append(dst, '}')
}

func appendValue(dst []byte, v float64) []byte {
	if !finite(v) {
		return strconv.AppendQuote(dst, number(v))
	}
	text, _ := json.Marshal(v) // a finite number cannot fail
	return append(dst, text...)
}

// Bars prints series of one point each, the largest first.
func Bars(out io.Writer, all []client.Series, width int) error {
	all = slices.DeleteFunc(slices.Clone(all), func(s client.Series) bool { return len(s.Points) == 0 })
	slices.SortStableFunc(all, func(a, b client.Series) int { return cmp.Compare(b.Points[0].Value, a.Points[0].Value) })
	labels := labelColumnsOf(all)
	t := table{right: len(labels.headings())}
	t.add(append(labels.headings(), "VALUE")...)
	var scale scale
	for _, s := range all {
		t.add(append(labels.cells(s), number(s.Points[0].Value))...)
		scale.include(s.Points[0].Value)
	}
	room := min(max(width-t.width()-1, narrowestChart), widestBar)
	return t.flush(out, func(row int) string {
		if row == 0 || len(all) == 1 { // a single bar compares nothing
			return ""
		}
		return bar(scale.fraction(all[row-1].Points[0].Value), room)
	})
}

// Axis is the times of the points of all series.
type Axis struct {
	First, Last time.Time
	Step        time.Duration
}

func (a Axis) points() int { return a.index(a.Last) + 1 }

// index rounds, because a response may give times less exactly than the request.
func (a Axis) index(t time.Time) int { return int((t.Sub(a.First) + a.Step/2) / a.Step) }

func (a Axis) format(t time.Time) string {
	if a.Step%time.Second != 0 {
		return t.UTC().Format(millisecondLayout)
	}
	return t.UTC().Format(secondLayout)
}

// TimeSeries prints a table with a column for each series, if that fits, and then a chart of each.
func TimeSeries(out io.Writer, all []client.Series, axis Axis, width int) error {
	footer := fmt.Sprintf("Charts: %s to %s, each scaled to its maximum.\n", axis.format(axis.First), axis.format(axis.Last))
	var values *table
	if len(all)*gap < width { // else its columns cannot fit, and it could take hundreds of MB
		values = valueTable(all, axis)
	}
	if values == nil || values.ragged || values.width()-gap > width {
		footer += "The values of so many series do not fit a table: -o ndjson prints them.\n"
	} else {
		values.add(make([]string, len(all)+1)...) // an empty line
		if err := values.flush(out, nil); err != nil {
			return err
		}
	}
	if err := charts(out, all, axis, width); err != nil {
		return err
	}
	_, err := io.WriteString(out, footer)
	return err
}

// valueTable has a row for each time at which some series has a point.
func valueTable(all []client.Series, axis Axis) *table {
	labels := labelColumnsOf(all)
	header := []string{"TIME"}
	rows := map[int][]string{}
	for i, s := range all {
		header = append(header, labels.seriesName(s))
		for _, p := range s.Points {
			at := axis.index(p.Time)
			if rows[at] == nil {
				rows[at] = append([]string{axis.format(p.Time)}, slices.Repeat([]string{"-"}, len(all))...)
			}
			rows[at][1+i] = number(p.Value)
		}
	}
	t := &table{right: 1}
	t.add(header...)
	for _, at := range slices.Sorted(maps.Keys(rows)) {
		t.add(rows[at]...)
	}
	return t
}

func charts(out io.Writer, all []client.Series, axis Axis, width int) error {
	labels := labelColumnsOf(all)
	t := table{right: len(labels.headings())}
	t.add(append(labels.headings(), "MAX")...)
	for _, s := range all {
		highest := math.NaN()
		for _, p := range s.Points {
			if cmp.Less(highest, p.Value) { // which puts NaN below all numbers
				highest = p.Value
			}
		}
		t.add(append(labels.cells(s), number(highest))...)
	}
	room := min(max(width-t.width()-3, narrowestChart), widestPoint*axis.points())
	return t.flush(out, func(row int) string {
		if row == 0 {
			return ""
		}
		return "│" + sparkline(all[row-1].Points, axis, room) + "│"
	})
}

// number keeps every digit before the point, so that counts are exact. Fractions are rounded.
func number(v float64) string {
	const digits = 6
	if size := math.Abs(v); size >= 1e5 && size < 1e18 {
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return strconv.FormatFloat(v, 'g', digits, 64)
}

func finite(v float64) bool { return !math.IsNaN(v) && !math.IsInf(v, 0) }
