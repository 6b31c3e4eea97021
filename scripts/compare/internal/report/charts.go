package report

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/go-analyze/charts"
)

const (
	panelWidth  = 480
	panelHeight = 280
)

var (
	ours    = charts.ColorRGB(0x1f, 0x6f, 0xb4)
	others  = charts.ColorRGB(0x9a, 0x9f, 0xa6)
	font    = charts.FontStyle{FontSize: 10}
	padding = charts.NewBoxEqual(14)
)

// panel draws one chart of a figure. Each has its own scale.
type panel func(*charts.Painter) error

// draw writes panels into an SVG file, in rows of so many.
func draw(file string, across int, panels []panel) error {
	if len(panels) == 0 {
		return nil
	}
	across = min(across, len(panels))
	width, height := across*panelWidth, (len(panels)+across-1)/across*panelHeight
	p := charts.NewPainter(charts.PainterOptions{OutputFormat: charts.ChartOutputSVG, Width: width, Height: height})
	p.FilledRect(0, 0, width, height, charts.ColorWhite, charts.ColorWhite, 0)
	for i, draw := range panels {
		x, y := i%across*panelWidth, i/across*panelHeight
		if err := draw(p.Child(charts.PainterBoxOption(charts.NewBox(x, y, x+panelWidth, y+panelHeight)))); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	svg, err := p.Bytes()
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return os.WriteFile(file, svg, 0o644)
}

func title(text string) charts.TitleOption {
	return charts.TitleOption{Text: text, FontStyle: charts.FontStyle{FontSize: 11}}
}

// Render writes the table and the charts into a directory.
func (c *Compared) Render(dir string) error {
	err := os.WriteFile(filepath.Join(dir, "results.md"), []byte(c.Table()), 0o644)
	panels := map[string][]panel{} // by file
	for _, load := range c.loads() {
		for _, col := range columns {
			file := col.file
			if file == "" {
				continue
			}
			if strings.HasPrefix(load, CQLPrefix) {
				file = "cql-" + file
			}
			panels[file] = append(panels[file], c.bars(load, col))
		}
	}
	for file := range panels {
		err = errors.Join(err, draw(filepath.Join(dir, file), 2, panels[file]))
	}
	return err
}

// bars draws the median of each system under one load.
func (c *Compared) bars(load string, col column) panel {
	systems := c.systems(load)
	slices.Reverse(systems) // the axis goes upwards
	var most float64
	series := make([][]float64, 2) // Dunlin's bars and the others', for two colors
	for _, system := range systems {
		value := median(c.values(system, load, col))
		most = max(most, value)
		pair := []float64{charts.GetNullValue(), value}
		if strings.HasPrefix(system, "Dunlin") {
			slices.Reverse(pair)
		}
		series[0], series[1] = append(series[0], pair[0]), append(series[1], pair[1])
	}
	opt := charts.NewBarChartOptionWithData(series)
	opt.Theme = charts.GetDefaultTheme().WithSeriesColors([]charts.Color{ours, others})
	opt.Title, opt.Padding = title(load+": "+col.unit), padding
	opt.Horizontal, opt.StackSeries = true, charts.Ptr(true)
	opt.CategoryAxis = charts.CategoryAxisOption{Labels: systems, LabelCount: len(systems), LabelFontStyle: font}
	opt.ValueAxis = []charts.ValueAxisOption{{Show: charts.Ptr(false), Min: charts.Ptr(0.0), Max: charts.Ptr(most*1.2 + 1e-9)}}
	for i := range opt.SeriesList {
		opt.SeriesList[i].Label = charts.SeriesLabel{Show: charts.Ptr(true), ValueFormatter: short, FontStyle: font}
	}
	return func(p *charts.Painter) error { return p.BarChart(opt) }
}

// Render writes the table and the chart into a directory.
func (s *Sustained) Render(dir string) error {
	var panels []panel
	for i := range s.Loads {
		if l := &s.Loads[i]; len(l.Sides[Candidate].Turns) > 1 {
			panels = append(panels,
				s.lines(l, "CPU of all nodes for an event, µs", Turn.CPUEach),
				s.lines(l, "bytes written for an event on a replica", Turn.writtenEach))
		}
	}
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "sustained.md"), []byte(s.Table()), 0o644),
		draw(filepath.Join(dir, "sustained.svg"), 2, panels),
	)
}

// lines draws a cost against the stored size. Each point stands for the turns since the one before.
func (s *Sustained) lines(l *Load, unit string, of func(Turn) float64) panel {
	turns := len(l.Sides[Candidate].Turns)
	points := min(turns, 10)
	series, labels := make([][]float64, 2), []string(nil)
	for point := range points {
		from, to := point*turns/points, (point+1)*turns/points
		for i := range series {
			series[i] = append(series[i], of(sum(l.Sides[i].Turns[from:to]...)))
		}
		labels = append(labels, fmt.Sprintf("%.2g", l.gigabytes(l.Sides[Candidate].Turns[:to])))
	}
	opt := charts.NewLineChartOptionWithData(series)
	opt.Theme = charts.GetDefaultTheme().WithSeriesColors([]charts.Color{others, ours})
	opt.Title, opt.Padding = title(l.Name+": "+unit), padding
	opt.Legend = charts.LegendOption{
		SeriesNames: []string{s.Versions[Baseline], "this version"},
		FontStyle:   font, Offset: charts.OffsetStr{Top: "24"}, Padding: charts.Box{Bottom: 8, IsSet: true},
	}
	opt.XAxis = charts.XAxisOption{Labels: labels, Title: "GB of JSON stored", TitleFontStyle: font, LabelFontStyle: font}
	opt.YAxis = []charts.YAxisOption{{Min: charts.Ptr(0.0), LabelFontStyle: font, PreferNiceIntervals: charts.Ptr(true)}}
	return func(p *charts.Painter) error { return p.LineChart(opt) }
}
