package config

import (
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const chartSettingsPath = "../deploy/helm/dunlin/files/settings.txt"

// chartForms name the entries of the chart's forms.yaml.
var chartForms = map[kind]string{
	kindText: "text", kindBool: "bool", kindInt: "int", kindPercent: "percent", kindBytes: "size",
	kindRate: "rate", kindMemory: "memory", kindDisk: "share", kindDuration: "duration", kindList: "list",
}

// TestChartSettings checks the list by which the Helm chart refuses a misspelt setting.
func TestChartSettings(t *testing.T) {
	var want strings.Builder
	want.WriteString("# Generated from config/settings.go: go test ./config -run TestChartSettings -update\n")
	for _, s := range settings() {
		want.WriteString(s.key + ": " + chartForms[s.kind] + "\n")
	}
	if *update {
		if err := os.WriteFile(chartSettingsPath, []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(chartSettingsPath); string(got) != want.String() {
		t.Errorf("%s differs from the code (%v); run: go test ./config -run TestChartSettings -update", chartSettingsPath, err)
	}
}

// TestChartForms checks that the chart and the node agree on which values are well formed.
func TestChartForms(t *testing.T) {
	var forms map[string]struct{ Pattern string }
	readChartFile(t, "forms.yaml", &forms)
	values := []string{
		"", "0", "1", "+10", "-1", "Yes", "off", "maybe", "25%", "12.5 %", "Auto", "1,5G", "1.5 GiB", "4Gi", "500MB", "1_000 bytes", "1.073741824e+09",
		"2 gigs", "64MiB/s", "5MBps", "1G/h", "10m", "1h30m", "1.5 hours", "1d 12h", "5µs", "2 weeks", "1 month", "debug", "WARN", "warning", "json", "JSON", "periodic",
		"5M", "100Mb", "100mb/s", "100Mbps",
	}
	for _, s := range settings() {
		form, isOwn := forms[s.key]
		if !isOwn {
			form = forms[chartForms[s.kind]]
		}
		pattern := regexp.MustCompile("(?i)^(" + form.Pattern + ")$")
		for _, value := range append(values, s.unset) {
			c := Default()
			err := s.assign(&c, value)
			if isOwn {
				err = c.Validate()
			}
			if matches := pattern.MatchString(strings.ReplaceAll(value, " ", "")); matches != (err == nil) {
				t.Errorf("%s is %q: the chart accepts it: %v; the node says: %v", s.key, value, matches, err)
			}
		}
	}
}

// TestChartRanges checks that a node accepts each of the chart's bounds, and nothing beyond it.
func TestChartRanges(t *testing.T) {
	var ranges map[string]struct {
		Least, Most, Step, Default string
		Zero                       bool
	}
	readChartFile(t, "ranges.yaml", &ranges)
	for _, s := range settings() {
		c := Default()
		c.Node.Clock.MaxSkew, c.Node.Timeouts.Write, c.Node.Timeouts.CQL = 1, 1, 1 // they limit antientropy.purge_lag
		field := reflect.ValueOf(s.field(&c)).Elem()
		if !field.CanInt() || strings.HasPrefix(s.key, "listen.") { // the chart manages those
			continue
		}
		number := func(text string) int64 {
			if err := s.assign(&c, text); err != nil {
				t.Fatalf("ranges.yaml has %q for %s: %v", text, s.key, err)
			}
			return field.Int()
		}
		r := ranges[s.key]
		least := number(r.Least)
		accepted := map[int64]bool{least: true, least - 1: false, 0: r.Zero || least == 0, 1 << 60: r.Most == ""}
		if r.Most != "" {
			step := int64(1)
			if r.Step != "" {
				step = number(r.Step)
			}
			most := number(r.Most)
			accepted[most], accepted[most-1], accepted[most+step] = true, step == 1, false
		}
		for n, want := range accepted {
			field.SetInt(n)
			err := c.Validate()
			if refused := err != nil && strings.Contains(err.Error(), s.key+": "); refused == want {
				t.Errorf("%s is %d: the chart accepts it: %v; the node says: %v", s.key, n, want, err)
			}
		}
		if r.Default != "" && r.Default != s.unset {
			t.Errorf("the default of %s is %s, and not %s", s.key, s.unset, r.Default)
		}
	}
}

func readChartFile(t *testing.T, name string, into any) {
	t.Helper()
	text, err := os.ReadFile("../deploy/helm/dunlin/files/" + name)
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(text, into); err != nil {
		t.Fatal(err)
	}
}
