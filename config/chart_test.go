package config

import (
	"os"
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
	for _, s := range acceptedSettings() {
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
	text, err := os.ReadFile("../deploy/helm/dunlin/files/forms.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(text, &forms); err != nil {
		t.Fatal(err)
	}
	values := []string{
		"", "0", "1", "+10", "-1", "Yes", "off", "maybe", "25%", "12.5 %", "Auto", "1,5G", "1.5 GiB", "4Gi", "500MB", "1_000 bytes", "1.073741824e+09",
		"2 gigs", "64MiB/s", "5MBps", "1G/h", "10m", "1h30m", "1.5 hours", "1d 12h", "5µs", "2 weeks", "1 month", "debug", "WARN", "warning", "json", "JSON", "periodic",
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
