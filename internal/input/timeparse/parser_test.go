package timeparse

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"pgregory.net/rapid"
)

func parser(t rapid.TB, format, zone string) *Parser {
	t.Helper()
	p, err := New(format, zone)
	if err != nil {
		t.Fatal(err)
	}
	p.Now = func() time.Time { return time.Date(2026, 12, 31, 12, 0, 0, 0, time.UTC) }
	return &p
}

func TestSpellingsOfOneInstant(t *testing.T) {
	want := time.Date(2026, 3, 14, 6, 30, 0, 0, time.UTC)
	for _, s := range []string{
		"2026-03-14T06:30:00Z", "2026-03-14t06:30:00z", "2026-03-14T07:30:00.000+0100", "2026-03-14 06:30:00+00:00",
		"2026-03-14T06:30:00,000Z", "2026-03-14 06:30:00,000", "2026-03-14T06:30:00.000000", "2026-03-14T06:30", "2026-03-14T6:30:00Z",
		"2026-03-14 07:30:00+01", "2026-03-14 12:00:00.000+05:30", "2026-03-14 06:30:00.000 UTC", "2026-03-14 07:30:00 CET",
		"2026-03-14 06:30:00 +0000 UTC", "2026-03-14 14:30:00 +0800 CST m=+0.000012", "2026-03-14 03:30:00 -0300 -03",
		"2026-03-14 07:30:00.000 +01:00", "2026-03-14 06:30:00Z", "2026-03-14 06:30:00:000", "2026-03-14 07:30:00 UTC+1",
		"2026-03-14T07:30+01:00[Europe/Berlin]", "2026-03-14T06:30Z[UTC]", "2026-03-14T07:30:00[Europe/Berlin]",
		"2026-03-14 01:30:00 America/Lima", "2026/03/14 06:30:00", "2026/03/14 - 06:30:00", "2026.03.14 06:30:00", "2026-Mar-14 06:30:00",
		"20260314T063000Z", "20260314T073000.000+0100", "20260314T0630", "20260314063000Z", "20260314-06:30:00.000", "20260314_063000",
		"14/Mar/2026:06:30:00 +0000", "[13/Mar/2026:23:30:00 -0700]", "14-Mar-2026 06:30:00.000", "14 Mar 2026 06:30:00.000",
		"Sat, 14 Mar 2026 06:30:00 GMT", "Sat, 14 Mar 2026 07:30:00 +0100 (CET)", "Sat, 14 Mar 2026 02:30:00 EDT",
		"Saturday, 14-Mar-26 06:30:00 GMT", "14 Mar 26 06:30 UTC", "Sat 2026-03-14 06:30:00 UTC",
		"Sat Mar 14 06:30:00 2026", "Sat Mar 14 06:30:00.000000 2026", "Sat Mar 14 06:30:00 UTC 2026", "Sat Mar 14 07:30:00 +0100 2026",
		"Sat Mar 14 07:30:00 2026 +0100", "Sat Mar 14 06:30:00 AM UTC 2026", "Mar 14 06:30:00", "14 Mar 06:30:00.000",
		"Sat Mar 14 2026 07:30:00 GMT+0100 (Central European Standard Time)", "Mar 14, 2026 6:30:00\u202fAM", "March 14th 2026, 6:30 am",
		"Mar 14, 2026 @ 06:30:00.000", "14.03.2026 06:30:00", "3/14/2026 6:30:00 AM", "3/13/2026 11:30:00 PM -07:00",
		"1773469800", " 1773469800 ", "1.7734698E9", "1.7734698e+18", "17734698000e-1", "/Date(1773469800000+0100)/",
	} {
		if got, err := parser(t, "", "").Parse(s); err != nil || !got.Equal(want) {
			t.Errorf("%s: %v, %v", s, got, err)
		}
	}
}

func TestRulesAndOptions(t *testing.T) {
	for _, c := range []struct{ format, zone, in, want string }{
		{"", "", "2026-03-14", "2026-03-14T00:00:00Z"},
		{"", "", "2026-03-14T24:00:00Z", "2026-03-15T00:00:00Z"},
		{"", "", "2026-03-14 12:05 AM", "2026-03-14T00:05:00Z"},
		{"", "", "2016-12-31T23:59:60Z", "2016-12-31T23:59:59.9999999Z"},
		{"", "", "2016-12-31T15:59:60.5-08:00", "2016-12-31T23:59:59.9999999Z"},
		{"", "", "Jan  1 00:00:01", "2027-01-01T00:00:01Z"},
		{"", "", "Jan  3 00:00:01", "2026-01-03T00:00:01Z"},
		{"", "", "Feb 29 00:00:01", "2024-02-29T00:00:01Z"},
		{"", "", "0", "1970-01-01T00:00:00Z"},
		{"", "", "86400", "1970-01-02T00:00:00Z"},
		{"", "", "43200", "1970-01-01T12:00:00Z"},
		{"", "", "45000.0", "1970-01-01T12:30:00Z"},
		{"", "", "46800", "1970-01-01T13:00:00Z"},
		{"", "", "2460000", "1970-01-29T11:20:00Z"},
		{"", "", "60000", "1970-01-01T16:40:00Z"},
		{"", "", "20261399", "1970-08-23T12:09:59Z"},
		{"", "", "1000000000", "2001-09-09T01:46:40Z"},
		{"", "", "2026031406", "2034-03-15T10:30:06Z"},
		{"", "", "500000000000000000", "1985-11-05T00:53:20Z"},
		{"", "Europe/Berlin", "2026-03-14", "2026-03-13T23:00:00Z"},
		{"", "Europe/Berlin", "2026-03-14 06:30:00Z", "2026-03-14T06:30:00Z"},
		{"", "Europe/Berlin", "2026-10-25 02:30:00", "2026-10-25T00:30:00Z"},
		{"", "Europe/Berlin", "2026-10-25 02:30:00 CET", "2026-10-25T01:30:00Z"},
		{"", "Europe/Berlin", "2026-03-29 02:30:00", "2026-03-29T01:30:00Z"},
		{"", "America/Chicago", "2026-11-01 01:30:00 CST", "2026-11-01T07:30:00Z"},
		{"", "Asia/Shanghai", "2026-03-14 14:30:00 CST", "2026-03-14T06:30:00Z"},
		{"", "Europe/Moscow", "2026-03-14 09:30:00 MSK", "2026-03-14T06:30:00Z"},
		{"", "+05:30", "2026-03-14 12:00:00 IST", "2026-03-14T06:30:00Z"},
		{"", " 01:00", "2026-03-14 07:30:00", "2026-03-14T06:30:00Z"},
		{"unix", "", "20260314", "1970-08-23T11:51:54Z"},
		{"ms", "", "1500", "1970-01-01T00:00:01.5Z"},
		{"ms", "", "2026-03-14", "2026-03-14T00:00:00Z"},
		{"us", "", "1500", "1970-01-01T00:00:00.0015Z"},
		{"ns", "", "639090666000000000", "1990-04-02T21:11:06Z"},
		{"ticks", "", "639090666000000001", "2026-03-14T06:30:00.0000001Z"},
		{"filetime", "-05:00", "134179434000000000", "2026-03-14T06:30:00Z"},
		{"spreadsheet", "+01:00", "46095.2708333333", "2026-03-14T05:30:00Z"},
		{"julian", "", "2461113.75", "2026-03-14T06:00:00Z"},
		{"digits", "", "20260314063000123", "2026-03-14T06:30:00.123Z"},
		{"digits", "", "2026", "2026-01-01T00:00:00Z"},
		{"digits", "+01:00", "202603", "2026-02-28T23:00:00Z"},
		{"unix", "", "2026", "1970-01-01T00:33:46Z"},
		{"", "", "2000", "1970-01-01T00:33:20Z"},
		{"", "", "3600", "1970-01-01T01:00:00Z"},
		{"", "", "202613", "1970-01-03T08:16:53Z"},
		{"dmy", "", "01/02/26 03:04", "2026-02-01T03:04:00Z"},
		{"mdy", "", "01/02/2026", "2026-01-02T00:00:00Z"},
		{"%Y%m%d", "", "20260314", "2026-03-14T00:00:00Z"},
		{"%d/%m/%Y %I:%M:%S.%L %p %z", "", "01/02/2026 03:04:05.678 PM +0100", "2026-02-01T14:04:05.678Z"},
		{"%Y-%j", "", "2026-073", "2026-03-14T00:00:00Z"},
		{"%FT%TZ", "+01:00", "2026-03-14T06:30:00Z", "2026-03-14T06:30:00Z"},
		{"0102 15:04:05.000000", "", "0314 06:30:00.000001", "2026-03-14T06:30:00.000001Z"},
		{"02.01.2006", "", "2026-03-14T06:30:00Z", "2026-03-14T06:30:00Z"},
		{"yy/MM/dd HH:mm:ss,SSS", "", "26/03/14 06:30:00,250", "2026-03-14T06:30:00.25Z"},
	} {
		got, err := parser(t, c.format, c.zone).Parse(c.in)
		if err != nil || got.Format(time.RFC3339Nano) != c.want {
			t.Errorf("%+v: %v, %v", c, got, err)
		}
	}
}

func TestRefusalsShowTheValueAndTheFix(t *testing.T) {
	for _, c := range []struct{ format, zone, in, want string }{
		{"", "", "noon", "time_format="},
		{"", "", "", "is no time"},
		{"", "", "06:30:00", "is no time"},
		{"", "", "Mar 14", "is no time"},
		{"", "", "2026-03-14-05:00", "is no time"},
		{"", "", "14-03-26", "is no time"},
		{"", "", "3/14/26", "time_format=mdy"},
		{"", "", "2026-03-14 06:30:00 01:00", "is no time"},
		{"", "", "2026-03-14 06:30:00 +0100 +0200", "is no time"},
		{"", "", "2026-02-30", "calendar"},
		{"", "", "2026-03-14 13:00 PM", "clock"},
		{"", "", "2026-03-14T06:30:60Z", "leap second"},
		{"", "", "1969-12-31", "1970 to 2200"},
		{"", "", "1e30", "1970 to 2200"},
		{"", "", "01/02/2026", "time_format=dmy or time_format=mdy"},
		{"", "", "2026-03-14 06:30:00 CST", "tz="},
		{"", "UTC", "2026-03-14 06:30:00 IST", "tz="},
		{"", "", "2026-03-14 06:30:00 Mars/Olympus", "tz="},
		{"", "", "639090666000000000", "1990-04-02T21:11:06Z as Unix time, but 2026-03-14T06:30:00Z as .NET ticks; give time_format=ticks"},
		{"", "", "6.39090666E17", "time_format=ticks"},
		{"", "", "134179434000000000", "2026-03-14T06:30:00Z as a Windows FILETIME"},
		{"", "", "20260314", "1970-08-23T11:51:54Z as Unix time, but 2026-03-14T00:00:00Z"},
		{"", "", "2026", "1970-01-01T00:33:46Z as Unix time, but 2026-01-01T00:00:00Z as a date in digits; give time_format=digits"},
		{"", "", "2026.0", "2026-01-01T00:00:00Z as a date in digits"},
		{"", "", "1999", "1999-01-01T00:00:00Z as a date in digits"},
		{"", "", "2100", "2100-01-01T00:00:00Z as a date in digits"},
		{"", "", "202603", "2026-03-01T00:00:00Z as a date in digits"},
		{"", "", "2026.03", "2026-03-01T00:00:00Z as a date in digits"},
		{"", "", "19991231", "1999-12-31T00:00:00Z as a date in digits"},
		{"", "", "99991231", "9999-12-31T00:00:00Z as a date in digits"},
		{"", "", "1h", "is no time"},
		{"", "", "202603140630", "2026-03-14T06:30:00Z as a date in digits"},
		{"", "", "20260314063000", "2026-03-14T06:30:00Z as a date in digits"},
		{"", "", "20260314063000123456", "2026-03-14T06:30:00Z as a date in digits"},
		{"", "", "20260314.063", "2026-03-14T06:30:00Z as a date in digits"},
		{"", "", "46095.27", "2026-03-14T06:28:48Z as a spreadsheet's days"},
		{"", "", "46095", "2026-03-14T00:00:00Z as a spreadsheet's days"},
		{"", "", "43200.25", "2018-04-10T06:00:00Z as a spreadsheet's days"},
		{"s", "", "1773469800000", "1970 to 2200"},
		{"digits", "", "1773469800", "does not fit"},
		{"dmy", "", "03/14/2026", "calendar"},
		{"%Y-%d-%m", "", "2026-03-14", "calendar"},
		{"%d.%m.%Y", "", "14.03.2026 06:30", "does not fit"},
		{time.RFC1123, "", "Sat, 14 Mar 2026 06:30:00 CST", "tz="},
	} {
		got, err := parser(t, c.format, c.zone).Parse(c.in)
		if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), strconv.Quote(c.in)) {
			t.Errorf("%+v: %v, %v", c, got, err)
		}
	}
}

func TestBadOptions(t *testing.T) {
	for _, c := range [][3]string{
		{"minutes", "", "time_format"}, {"%Y-%m-%Q", "", "time_format"}, {"%H:%M", "", "time_format"}, {"%m%d%", "", "time_format"},
		{"yyyy-mm-dd", "", "time_format"}, {"", "Berlin", "tz"}, {"", "Local", "tz"}, {"", "CST", "tz"}, {"", "+25:00", "tz"},
	} {
		_, err := New(c[0], c[1])
		if bad, ok := errors.AsType[*OptionError](err); !ok || bad.Option != c[2] {
			t.Errorf("%q: %v", c, err)
		}
	}
}

func TestParameterWithUnescapedPlus(t *testing.T) {
	for _, s := range []string{"2026-03-14T07:30:00 01:00", "2026-03-14 07:30:00  0100 CET", "2026-03-14 06:30", "1.7734698e 9"} {
		if got, err := new(Parser).ParseParameter(s); err != nil || got.Unix() != 1773469800 {
			t.Errorf("%s: %v, %v", s, got, err)
		}
	}
}

// TestNumbersThatAreAmbiguousOnlyAsBounds: people type bounds, while programs count in records.
func TestNumbersThatAreAmbiguousOnlyAsBounds(t *testing.T) {
	var p Parser
	for _, s := range []string{"2000", "032026", "12.2026", "3.2026", "14032026", "260314"} {
		if _, err := p.Parse(s); err != nil {
			t.Errorf("%s in a record: %v", s, err)
		}
		if got, err := p.ParseParameter(s); err == nil {
			t.Errorf("%s as a parameter: %v", s, got)
		}
		if got, err := p.ParseArgument(s, time.ParseDuration); err == nil {
			t.Errorf("%s as an argument: %v", s, got)
		}
	}
	for _, s := range []string{"0", "1000", "86400", "100000", "250000", "300000", "123456"} {
		if _, err := p.ParseParameter(s); err != nil {
			t.Errorf("the Unix time %s: %v", s, err)
		}
	}
}

func TestRelativeArguments(t *testing.T) {
	p := parser(t, "", "Asia/Tokyo")
	for s, want := range map[string]time.Duration{
		"now": 0, " NOW ": 0, "1h": -time.Hour, "-1h": -time.Hour, "now-1h": -time.Hour, "now - 1h30m": -90 * time.Minute,
		"15m ago": -15 * time.Minute, "now+1.5h": 90 * time.Minute, "+1s": time.Second, "2026-12-31T11:00:00Z": -time.Hour,
	} {
		if got, err := p.ParseArgument(s, time.ParseDuration); err != nil || got.Sub(p.Now()) != want {
			t.Errorf("%s: %v, %v", s, got, err)
		}
	}
	for _, s := range []string{"now-", "now-1", "now1h", "now--1h", "-1h ago", "1x", "-5", "nowhere", "now-600000h", "2026-13-01"} {
		if got, err := p.ParseArgument(s, time.ParseDuration); err == nil || !strings.Contains(err.Error(), strconv.Quote(s)) {
			t.Errorf("%s: %v, %v", s, got, err)
		}
	}
	if _, err := p.ParseArgument("yesterday", time.ParseDuration); err == nil || !strings.Contains(err.Error(), "24h") {
		t.Errorf("a word does not lead to durations: %v", err)
	}
}

// TestWhatGoWritesIsReadBack, detected and with the layout named, in any zone.
func TestWhatGoWritesIsReadBack(t *testing.T) {
	layouts := []string{
		time.RFC3339Nano, time.RFC1123Z, time.RubyDate, time.ANSIC, time.DateTime, "2006/01/02 15:04:05.000000",
		"2006-01-02 15:04:05.999999999 -0700 MST", "02/Jan/2006:15:04:05 -0700", "20060102T150405Z0700", "January 2, 2006 3:04:05 PM",
	}
	zones := []string{"UTC", "Europe/Berlin", "America/St_Johns", "Asia/Kathmandu", "Australia/Lord_Howe", "America/Sao_Paulo"}
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom(zones).Draw(t, "zone")
		zone, _ := loadLocation(name)
		at := time.Unix(rapid.Int64Range(daySeconds, endUnix-1).Draw(t, "seconds"), 100*rapid.Int64Range(0, 1e7-1).Draw(t, "ticks"))
		for _, layout := range layouts {
			text := at.In(zone).Format(layout)
			for _, format := range []string{"", layout} {
				got, err := parser(t, format, name).Parse(text)
				// Without an offset, an hour that repeats is read as its first pass.
				if err != nil || got.In(zone).Format(layout) != text || got.After(at) {
					t.Fatalf("%q by %q: %v, %v", text, format, got, err)
				}
			}
		}
	})
}

// TestNumbersAreNeverMisread: a recent time in any form is right when the form is
// named, and right or refused when it is not.
func TestNumbersAreNeverMisread(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		seconds := rapid.Int64Range(recentFromUnix, 1_900_000_000).Draw(t, "seconds")
		at := time.Unix(seconds, 0).UTC()
		for format, text := range map[string]string{
			"s":           strconv.FormatFloat(float64(seconds), 'E', -1, 64),
			"ms":          fmt.Sprint(at.UnixMilli()),
			"us":          fmt.Sprint(at.UnixMicro()),
			"ns":          fmt.Sprint(at.UnixNano()),
			"ticks":       fmt.Sprint(seconds*1e7 + 621355968000000000),
			"filetime":    fmt.Sprint(seconds*1e7 + 116444736000000000),
			"spreadsheet": fmt.Sprint(float64(seconds)/86400 + 25569),
			"digits":      at.Format("20060102150405"),
		} {
			if got, err := parser(t, format, "").Parse(text); err != nil || !got.Equal(at) {
				t.Fatalf("%s as %s: %v, %v, want %v", text, format, got, err, at)
			}
			if format == "spreadsheet" && seconds%daySeconds == 0 {
				continue // whole days of years ago are Unix times
			}
			got, err := parser(t, "", "").Parse(text)
			if isUnix := len(format) <= 2; isUnix != (err == nil) || isUnix && !got.Equal(at) {
				t.Fatalf("%s, which is %s: %v, %v", text, format, got, err)
			}
		}
	})
}

func TestAnyTextGivesATimeInRangeOrAShortError(t *testing.T) {
	pieces := rapid.SampledFrom(strings.Split("2026|03|14|6|60|20260314|-|/|:|.|,| |T|Z|+|e|Mar|Sat|PM|CST|[|]|(|%|%d|%m|%j|\xff|/Date(|)/", "|"))
	rapid.Check(t, func(t *rapid.T) {
		p, _ := New(strings.Join(rapid.SliceOf(pieces).Draw(t, "format"), ""), "")
		got, err := p.ParseParameter(strings.Join(rapid.SliceOf(pieces).Draw(t, "text"), ""))
		if err == nil && !inRange(got) || err != nil && len(err.Error()) > 512 {
			t.Fatal(got, err)
		}
	})
}

var common = []string{"2026-03-14T06:30:00.123456Z", "2026-03-14T07:30:00+01:00", "1773469800123", "1773469800.5", "2026-03-14 06:30:00,123"}

func TestCommonSpellingsAllocateNothing(t *testing.T) {
	var p Parser
	for _, s := range common {
		text := []byte(s)
		if n := testing.AllocsPerRun(10, func() { _, _ = p.Parse(string(text)) }); n != 0 {
			t.Errorf("%s: %v allocations", s, n)
		}
	}
}

func BenchmarkParse(b *testing.B) {
	var p Parser
	for _, s := range common {
		b.Run(s, func(b *testing.B) {
			for b.Loop() {
				_, _ = p.Parse(s)
			}
		})
	}
}
