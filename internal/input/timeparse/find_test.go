package timeparse

import (
	"strings"
	"testing"
	"time"
)

func TestFind(t *testing.T) {
	const ten, none = "2026-03-01T10:00:00Z", "has no time"
	for _, c := range []struct{ format, zone, line, want string }{
		{"%d/%b/%Y:%H:%M:%S %z", "", `192.0.2.7 - - [01/Mar/2026:11:00:00 +0100] "GET /02/Mar/2026:11:00:00 +0100"`, ten},
		{"auto", "Asia/Tokyo", `192.0.2.7 - - [01/Mar/2026:11:00:00 +0100] "GET / HTTP/1.1" 200 612`, ten},
		{"auto", "Europe/Berlin", "2026-03-01 11:00:00,250 INFO started", "2026-03-01T10:00:00.25Z"},
		{"auto", "", "2026/03/01 10:00:00 [error] 7#7: *1 open() failed", ten},
		{"auto", "", "[Sun Mar 01 10:00:00.000000 2026] [core:notice] [pid 1]", ten},
		{"auto", "", "Mon Mar  1 10:00:00 UTC 2021 done", "2021-03-01T10:00:00Z"},
		{"auto", "", "Mar  1 10:00:00 2021 bytes sent", ten},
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
		{"auto", "", "2026-03-01 10:00:00 pm: suspend", ten},
		{"auto", "", "E0301 10:00:00.000000    7 main.go:1] expires 2026-01-01T00:00:00Z", ten},
		{"auto", "Asia/Novosibirsk", "Mon Mar  1 10:00:00 NOVT 2021 done", "is ambiguous"},
		{"auto", "", "2026-03-01 10:00:00 -12 dBm", ten},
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

func TestFindTakesNoMessageForAZone(t *testing.T) {
	for _, format := range []string{"auto", "%Y-%m-%d %H:%M:%S"} {
		p, err := New(format, "")
		if err != nil {
			t.Fatal(err)
		}
		for _, message := range []string{"started", "-1200 balance", "CAT scan", "CST is no zone here"} {
			at, err := firstTime(&p, "2026-03-01 10:00:00 "+message)
			if err != nil || at.UTC().Hour() != 10 {
				t.Errorf("%s before %q: %s, %v", format, message, at, err)
			}
		}
	}
}

func TestFindFollowsALogThroughTheRepeatedHour(t *testing.T) {
	p, err := New("auto", "Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, clock := range []string{"01:59:00", "02:30:00", "02:29:59", "02:59:00", "02:01:00", "02:59:30", "03:00:00"} {
		at, err := firstTime(&p, "2026-10-25 "+clock+" a")
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, at.UTC().Format(time.TimeOnly))
	}
	if want := "23:59:00 00:30:00 00:29:59 00:59:00 01:01:00 01:59:30 02:00:00"; strings.Join(got, " ") != want {
		t.Errorf("%s, want %s", got, want)
	}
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
	return time.Time{}, errNotFound
}
