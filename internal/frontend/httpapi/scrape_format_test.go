package httpapi

import (
	"bufio"
	"bytes"
	"math"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/logql"
)

func TestPrometheusReadsEveryLabel(t *testing.T) {
	texts := rapid.Custom(func(t *rapid.T) string {
		piece := rapid.SampledFrom([]string{"", "a", `"`, `\`, "\n", "\r", "\xff", "\xfe", "é", "} 1\nforged{"}).Draw(t, "piece")
		return strings.Repeat(piece, rapid.SampledFrom([]int{1, 600, 1100, 1101}).Draw(t, "times"))
	})
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom([]string{"app", "__name__", "k8s.pod", "a:b", "1st", "größe"}).Draw(t, "label")
		values := rapid.SliceOfNDistinct(texts, 1, 5, rapid.ID).Draw(t, "values")
		var series []logql.Series
		for i, value := range values {
			point := logql.Point{Value: []float64{0, 1e21, math.Inf(1), math.NaN(), -0.5}[i]}
			series = append(series, logql.Series{Labels: logql.Labels{{Name: name, Value: value}}, Points: []logql.Point{point}})
		}
		var text bytes.Buffer
		out := bufio.NewWriter(&text)
		writeGauge(out, "errors", texts.Draw(t, "query"), series, []string{texts.Draw(t, "warning")})
		out.Flush()
		parser := expfmt.NewTextParser(model.LegacyValidation)
		families, err := parser.TextToMetricFamilies(bytes.NewReader(text.Bytes()))
		if err != nil || len(families) != 2 || families[warningsGauge].GetMetric()[0].GetGauge().GetValue() != 1 {
			t.Fatalf("%v: %d metrics in %.500s", err, len(families), &text)
		}
		distinct := map[string]bool{}
		for i, sample := range families["errors"].GetMetric() {
			got := ""
			for _, label := range sample.GetLabel() {
				got = label.GetValue()
			}
			if len(values[i]) <= labelValueBytesMax && strings.ToValidUTF8(values[i], "") == values[i] && got != values[i] {
				t.Fatalf("got %q, want %q", got, values[i])
			}
			distinct[got] = true
		}
		if len(distinct) != len(values) {
			t.Fatalf("%d series have become %d", len(values), len(distinct))
		}
	})
}

// The language gives labels only letters, digits and underscores, and no digit first.
func TestDifferentLabelNamesStayDifferent(t *testing.T) {
	seen := map[string]string{}
	var extend func(name string, more int)
	extend = func(name string, more int) {
		written := gaugeLabelName(name)
		if other, taken := seen[written]; taken && other != name {
			t.Fatalf("%s and %s both become %s", other, name, written)
		}
		seen[written] = name
		for _, part := range []string{"_", "x", "78_", "5f5f_", "name"} {
			if more > 0 {
				extend(name+part, more-1)
			}
		}
	}
	extend("_", 5)
	extend("x", 5)
	if seen["x5f5f_name"] != "__name" || seen["x78_name"] != "x78_name" {
		t.Error("names change otherwise than documented")
	}
}

func TestTimeoutEndsBeforeTheScrapes(t *testing.T) {
	for _, c := range []struct {
		header, parameter string
		parsed, want      time.Duration // want 0: refused
	}{
		{"", "", 30 * time.Second, 30 * time.Second},
		{"10", "", 30 * time.Second, 9500 * time.Millisecond},
		{"0.5", "", 30 * time.Second, 450 * time.Millisecond},
		{"60.000000", "", 30 * time.Second, 59500 * time.Millisecond},
		{"60", "5s", 5 * time.Second, 5 * time.Second},
		{"1e300", "", 30 * time.Second, time.Hour - scrapeTimeoutMargin},
		{"0", "", time.Second, 0}, {"NaN", "", time.Second, 0}, {"10s", "", time.Second, 0},
	} {
		got, err := scrapeTimeout(c.header, url.Values{"timeout": {c.parameter}}, c.parsed)
		if got != c.want || (err == nil) != (c.want != 0) {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
	}
}
