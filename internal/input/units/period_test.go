package units

import (
	"strings"
	"testing"
	"time"
)

func TestPeriodsThatMayMeanMonths(t *testing.T) {
	for text, spellings := range map[string][2]string{
		"6m": {"6min", "180d"}, " +6 m ": {"6min", "180d"}, "1.5m": {"1.5min", "45d"}, "90m": {"90min", "2700d"},
		"1y6m": {"1y6min", "545d"}, "1 Year 6m": {"1Year6min", "545d"}, "6m2w": {"6min2w", "194d"}, "1d30m": {"1d30min", "901d"},
		"2y5m7d3h": {"2y5min7d3h", "887d3h"}, "6M": {"6min", "180d"}, "6 months": {"6min", "180d"},
		"6m12h": {"6min12h", "180d12h"},
	} {
		err := CheckPeriod(text, 0)
		if err == nil || !strings.Contains(err.Error(), "write "+spellings[0]+" for minutes, or "+spellings[1]+" for months") {
			t.Errorf("%s: %v", text, err)
		}
		for _, advised := range spellings {
			if _, err := ParseDuration(advised); err != nil || CheckPeriod(advised, 0) != nil {
				t.Errorf("%s: the advice %s is refused too", text, advised)
			}
		}
	}
	for _, text := range []string{"1h30m", "6min", "6 minutes", "1d2h30m", "6m30s", "6m0s", "500ms", "0m", "0", "30d", "unlimited", ""} {
		if err := CheckPeriod(text, 0); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestShortWindowsMeanMinutes(t *testing.T) {
	for _, c := range []struct {
		text     string
		window   time.Duration
		accepted bool
	}{
		{"90m", time.Hour, true}, {"90m", 90 * time.Minute, true}, {"90m", 2 * time.Hour, false},
		{"6m", day, false}, {"1y6m", time.Minute, false}, {"90M", time.Minute, false},
	} {
		if err := CheckPeriod(c.text, c.window); (err == nil) != c.accepted {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
