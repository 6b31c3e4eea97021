package timeparse

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestFind(t *testing.T) {
	const ten, none = "2026-03-01T10:00:00Z", "has no time"
	const seconds = "%Y-%m-%d %H:%M:%S"
	for _, c := range []struct{ format, zone, line, want string }{
		{"%d/%b/%Y:%H:%M:%S %z", "", `192.0.2.7 - - [01/Mar/2026:11:00:00 +0100] "GET /02/Mar/2026:11:00:00 +0100"`, ten},
		{"auto", "Asia/Tokyo", `192.0.2.7 - - [01/Mar/2026:11:00:00 +0100] "GET / HTTP/1.1" 200 612`, ten},
		{"auto", "Europe/Berlin", "2026-03-01 11:00:00,250 INFO started", "2026-03-01T10:00:00.25Z"},
		{"auto", "", "2026/03/01 10:00:00 [error] 7#7: *1 open() failed", ten},
		{"auto", "", "[Sun Mar 01 10:00:00.000000 2026] [core:notice] [pid 1]", ten},
		{"auto", "", "Mon Mar  1 10:00:00 UTC 2021 done", "2021-03-01T10:00:00Z"},
		{"auto", "", "Mar  1 10:00:00 2021 bytes sent", "is ambiguous"},
		{"%b %d %H:%M:%S", "", "Mar  1 10:00:00 2021 bytes sent", ten},
		{"auto", "", "Mar  1 10:00:00 4096 bytes sent", ten},
		{"auto", "", "<34>1 2026-03-01T05:00:00-05:00 web-1 su", ten},
		{"auto", "", "1:M 01 Mar 2026 10:00:00.000 * Ready", ten},
		{"auto", "", "2026-03-01 11:00:00.000 CET [77] LOG:  checkpoint", ten},
		{"auto", "", "2026-03-01 13:00:00.000 +03 [77] LOG:  checkpoint", ten},
		{"auto", "", "2026-03-01 20:00:00.000 +10 [77] LOG:  checkpoint", ten},
		{"auto", "", "2026-03-01 13:00:00.000 MSK [77] LOG:  checkpoint", ten},
		{"auto", "", "2026-03-01 11:00:00 Europe/Berlin started", ten},
		{"auto", "", "2026-03-01 10:00:00 GET/index started", ten},
		{"auto", "", "2026-03-01 01:00:00 pm started", "2026-03-01T13:00:00Z"},
		{"auto", "", "2026-03-01 12:30:00 a.m. started", "2026-03-01T00:30:00Z"},
		{"auto", "", "2026-03-01 10:00:00 pm: suspend", `is ambiguous: "2026-03-01 10:00:00" is ` + ten + `, but "2026-03-01 10:00:00 pm" is 2026-03-01T22:00:00Z`},
		{seconds, "", "2026-03-01 10:00:00 pm: suspend", ten},
		{seconds + " %p", "", "2026-03-01 10:00:00 pm: started", "2026-03-01T22:00:00Z"},
		{"auto", "", "2026-03-01 10:00:00 am: started", ten},
		{"auto", "", "2026-03-01 22:00:00 PM +1200 started", ten},
		{"auto", "", "Sun Mar 1 19:00:00 2026 +0900 merged", ten},
		{"auto", "", "2026-03-01T05:00:00\u221205:00 started", ten},
		{"auto", "", "2026-03-01 15:30:00 +5:30 started", ten},
		{"auto", "", "2026-03-01T11:00:00.000+0100: 1.234: [GC pause", ten},
		{"auto", "", "2026-03-01T11:00:00+01:00: started", ten},
		{"auto", "", "2026-03-01T11:00:00[Europe/Berlin] started", ten},
		{"auto", "", "2026-03-01T10:00:00Z -12 dBm", ten},
		{"auto", "", "2026-03-01 10:00:00 UTC -12 dBm", "is ambiguous"},
		{"auto", "", "2026-03-01 10:00:00 Z started", ten},
		{"auto", "Europe/Berlin", "2026-03-01 10:00:00 Z started", "is ambiguous"},
		{"auto", "", "2026-03-01 10:00:00 CAT scan", "is ambiguous"},
		{"auto", "", "2026-03-01 12:00:00.000 CAT [77] LOG:  checkpoint", ten},
		{"auto", "", `192.0.2.7 - - [01/Mar/2026:00:00:00 -1000] "GET / HTTP/1.1"`, ten},
		{"auto", "", "2026-03-01 10:00:00\t-1200\trent", ten},
		{"auto", "", "2026-03-01 10:00:00,250,nuts", "is ambiguous"},
		{"auto", "", "2026-03-01 10:00:00,2026-03-02 10:00:00", "is ambiguous"},
		{seconds, "", "2026-03-01 10:00:00,250,nuts", ten},
		{seconds + ",%f", "", "2026-03-01 10:00:00,250,INFO", "2026-03-01T10:00:00.25Z"},
		{"2006-01-02 15:04:05,000", "", "2026-03-01 10:00:00,250,INFO", "2026-03-01T10:00:00.25Z"},
		{"%m/%d/%y %H:%M:%S", "", "[3/1/26 5:00:00:362 EST] started", "2026-03-01T10:00:00.362Z"},
		{"%Y-%m-%d %H:%M", "", "2026-03-01 10:00:30 started", `goes on after "2026-03-01 10:00"`},
		{"%Y-%m-%d", "", "2026-03-01 10:00:30 started", `goes on after "2026-03-01"`},
		{"digits", "", "20260301 100000 started", ten},
		{"digits", "", "20260301110000 +0100 started", ten},
		{"digits", "", "20260301 started", "2026-03-01T00:00:00Z"},
		{"digits", "", "20260301 1234 requests", `goes on after "20260301"`},
		{"%Y%m%d ", "", "20260301 1234 requests", "2026-03-01T00:00:00Z"},
		{"auto", "", "E0301 10:00:00.000000    7 main.go:1] expires 2026-01-01T00:00:00Z", ten},
		{"auto", "Asia/Novosibirsk", "Mon Mar  1 10:00:00 XYZT 2021 done", "is ambiguous"},
		{"auto", "Asia/Novosibirsk", "Mon Mar  1 17:00:00 NOVT 2021 done", "2021-03-01T10:00:00Z"},
		{"auto", "", "2026-03-01 17:00:00 NOVT [12] LOG: started", "is ambiguous"},
		{"auto", "", "2026-03-01 17:00:00 ICT [12] LOG: started", ten},
		{"auto", "", "2026-03-01 13:00:00 IDT started", ten},
		{"auto", "", "2026-03-01 18:00:00 WITA started", ten},
		{"auto", "", "2026-03-01 06:30:00 NST started", ten},
		{"auto", "", "2026-03-01 18:00:00 MYT started", ten},
		{"auto", "", "2026-03-01 14:00:00 GST started", "is ambiguous"},
		{"auto", "Asia/Dubai", "2026-03-01 14:00:00 GST started", ten},
		{"auto", "", "2026-03-01 07:00:00 ART [12] LOG: started", ten},
		{"auto", "", "2026-03-01 10:00:00 BOT detected", "is ambiguous"},
		{"auto", "", "Mar  1 10:00:00 bot sshd[7]: a", ten},
		{"auto", "", "2026-03-01 10:00:00 -12 dBm", "is ambiguous"},
		{seconds, "", "2026-03-01 10:00:00 -12 dBm", ten},
		{"auto", "", "2026-03-01 10:00:00 - ERROR - Z", ten},
		{"auto", "", "Mar 01, 2026 10:00:00 PM org.apache.catalina.Server start", "2026-03-01T22:00:00Z"},
		{"auto", "", `level=info ts=2026-03-01T10:00:00Z msg="a"`, ten},
		{"rfc3339", "", "2048 2026-03-01T10:00:00Z stdout F a", ten},
		{"dmy", "", "01/03/2026 10:00:00 a", ten},
		{"MMM d HH:mm:ss", "", "Mar  1 10:00:00 web-1 sshd[7]: a", ten},
		{"yyyy-MM-dd'T'HH:mm:ss", "", "2026-03-01T11:00:00.000+01:00 the layout lacks the offset", ten},
		{"%m%d %H:%M:%S", "", "I0301 10:00:00.000000    7 main.go:1] a", ten},
		{"%y%m%d %H%M%S", "", "260301 100000 148 INFO dfs.DataNode", ten},
		{"s", "", "type=SYSCALL pid=7 msg=audit(1772359200.000:24287): a", ten},
		{"ms", "", "7 1772359200000 a", ten},

		{"auto", "", "\tat org.example.Main.main(Main.java:14)", none},
		{"auto", "", "on 2026-03-01 1234 requests from 10.1.2.3:8080", none},
		{"auto", "", "", none},
		{"%Y-%m-%d %H:%M", "", "12026-03-01 10:00 or 2026-03-01 10:001", none},
		{"s", "", "pid 7 has 4096 bytes", none},
		{"auto", "", "01/03/2026 10:00:00 a", `is ambiguous: "01/03/2026 10:00:00"`},
		{"auto", "", "2026-03-01 10:00:00 CST a", "is ambiguous"},
		{"auto", "", "2026-02-30 10:00:00 a", "is no time"},
	} {
		p, err := New(c.format, c.zone)
		if err != nil {
			t.Fatal(err)
		}
		p.Now = func() time.Time { return time.Date(2026, 3, 14, 0, 0, 0, 0, time.UTC) }
		at, err := firstTime(&p, c.line)
		got := at.Format(time.RFC3339Nano)
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s in %q: %s, want %s", c.format, c.line, got, c.want)
		}
	}
}

// TestNoZoneOfTheDatabaseIsTakenForAWord: a line gets its true time, or is refused.
func TestNoZoneOfTheDatabaseIsTakenForAWord(t *testing.T) {
	table, err := os.ReadFile("/usr/share/zoneinfo/zone1970.tab")
	if err != nil {
		t.Skip(err)
	}
	for _, name := range regexp.MustCompile(`(?m)^\w\S*\t\S+\t(\S+)`).FindAllStringSubmatch(string(table), -1) {
		zone, ok := loadLocation(name[1])
		if !ok {
			t.Fatal(name[1])
		}
		for _, month := range []time.Month{time.January, time.July} {
			want := time.Date(2025, month, 15, 10, 0, 0, 0, zone)
			line := want.Format("2006-01-02 15:04:05 MST [12] LOG: started")
			if at, err := firstTime(parser(t, "auto", ""), line); err == nil && !at.Equal(want) {
				t.Errorf("%s in %s: %s", line, name[1], at)
			}
		}
	}
}

func TestFindTakesNoMessageForAZone(t *testing.T) {
	for _, format := range []string{"auto", "%Y-%m-%d %H:%M:%S"} {
		p, err := New(format, "")
		if err != nil {
			t.Fatal(err)
		}
		for _, message := range []string{"started", "-1200 balance", "CAT scan", "CST is no zone here", "-12 dBm", "+1000 points", "pm: suspend"} {
			at, err := firstTime(&p, "2026-03-01 10:00:00 "+message)
			if err != nil || at.UTC().Hour() != 10 {
				t.Errorf("%s before %q: %s, %v", format, message, at, err)
			}
		}
	}
}

func TestTheFirstTimeOfEachSpellingShowsItsParts(t *testing.T) {
	p := parser(t, "auto", "")
	for _, c := range [][2]string{
		{"2026/03/01 10:00:00 [notice] started", "10:00:00"},
		{"[01/Mar/2026:11:00:00 +0100] GET", "10:00:00"},
		{"2026/03/01 11:00:00 +0100 started", "is ambiguous"},
		{"2026/03/01 10:00:00 PM started", "is ambiguous"},
		{"2026-03-01 10:00:00,250 INFO started", "10:00:00.25"},
		{"2026-03-01 10:00:00,500", "10:00:00.5"},
	} {
		at, err := firstTime(p, c[0])
		if got := at.Format("15:04:05.999"); (err == nil && got != c[1]) || (err != nil && !strings.HasPrefix(err.Error(), c[1])) {
			t.Errorf("%q: %s, %v", c, got, err)
		}
	}
}

// TestATimeBeforeAnyMessageIsReadWholeOrRefused, as a log's first time or a later one. Its layout always decides.
func TestATimeBeforeAnyMessageIsReadWholeOrRefused(t *testing.T) {
	layouts := []string{
		time.RFC3339, time.RFC3339Nano, time.RFC1123Z, time.RubyDate, time.ANSIC, time.UnixDate, time.DateTime, "Mon Jan 2 15:04:05 2006 -0700",
		"2006-01-02 15:04:05,000", "2006/01/02 15:04:05.000000", "2006-01-02 15:04:05 Z07:00", "2006-01-02T15:04:05.000-0700", "2006-01-02 15:04:05 MST",
		"02/Jan/2006:15:04:05 -0700", "20060102T150405Z0700", "Jan 2, 2006 3:04:05 PM", "2006-01-02 3:04:05 pm", "2006-01-02 3:04 PM -07:00",
	}
	zones := []string{"UTC", "Europe/Berlin", "Europe/Lisbon", "America/St_Johns", "Asia/Kathmandu", "Australia/Sydney", "Pacific/Honolulu"}
	separators := rapid.SampledFrom([]string{" ", "  ", "\t", ": ", ", ", " - ", "] ", ";", "|", "\" "})
	words := rapid.SampledFrom(strings.Split("started|INFO|[main]|-12 dBm|+5 points|-1200|-1.5 V|7|250|2021 bytes|pm: suspend|pm2|pm-web|am Ende|CAT scan|cat|west|"+
		"Z axis|GET/index|(null)|10:30|2026-03-14|Größe", "|"))
	cells := rapid.SampledFrom([]string{",7,bolts", ",250,nuts", ",31", ",2.5", ",-1200", ",12 Main Street", ",2026-03-15 10:00:00"})
	rapid.Check(t, func(t *rapid.T) {
		layout := rapid.SampledFrom(layouts).Draw(t, "layout")
		name := rapid.SampledFrom(zones).Draw(t, "zone")
		zone, _ := loadLocation(name)
		hint := name
		if strings.Contains(layout, "07") {
			hint = rapid.SampledFrom(zones).Draw(t, "--tz")
		}
		detecting, told := parser(t, "", hint), parser(t, layout, hint)
		for range 3 {
			written := time.Unix(rapid.Int64Range(1e9, 2e9).Draw(t, "seconds"), 1e6*rapid.Int64Range(0, 999).Draw(t, "ms")).In(zone).Format(layout)
			message := separators.Draw(t, "separator") + strings.Join(rapid.SliceOf(words).Draw(t, "words"), " ")
			line := written + rapid.OneOf(rapid.Just(message), rapid.Just(""), cells).Draw(t, "end")
			if at, err := firstTime(told, line); err != nil || at.In(zone).Format(layout) != written {
				t.Fatalf("%q by its layout: %v, %v", line, at, err)
			}
			at, err := firstTime(detecting, line)
			if (err == nil && at.In(zone).Format(layout) != written) || (err != nil && !strings.HasPrefix(err.Error(), "is ambiguous")) {
				t.Fatalf("%q: %v, %v", line, at, err)
			}
		}
	})
}

func TestMistakesOfCaseInALayoutAreRefused(t *testing.T) {
	for _, format := range []string{"yyyy-mm-dd HH:MM:SS", "YYYY-MM-DD HH:MM:SS", "yyyy-MM-dd HH:mm:SS", "%Y-%M-%d %H:%m:%S"} {
		if _, err := New(format, ""); err == nil || !strings.Contains(err.Error(), ": write ") {
			t.Errorf("%s: %v", format, err)
		}
	}
}

// firstTime accepts the first time in a line.
func firstTime(p *Parser, line string) (time.Time, error) {
	for stamp := range p.Stamps(line) {
		p.Accept(stamp)
		return stamp.Time, stamp.Err
	}
	return time.Time{}, errors.New("has no time")
}
