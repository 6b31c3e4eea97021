package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/dunlindb/dunlin/event"
)

// loaded is what a command has sent to a node, and said to its user.
type loaded struct {
	events []event.Event
	code   int
	loud   string
}

// loadFile runs "event ARGS… FILE" for a file with a name and a content.
func loadFile(t *testing.T, name, content string, args ...string) (got loaded) {
	t.Helper()
	var mu sync.Mutex
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		for line := range bytes.Lines(body) {
			var ev event.Event
			if err := event.Scan(line, &ev); err != nil {
				t.Errorf("%s %s: %v", r.URL, line, err)
			}
			got.events = append(got.events, ev)
		}
		fmt.Fprintf(w, `{"through":%d}`, bytes.Count(body, []byte("\n")))
	}))
	defer node.Close()
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	var loud bytes.Buffer
	got.code = run(t.Context(), slices.Concat([]string{"event"}, args, []string{file, "--http", node.URL}), io.Discard, &loud)
	got.loud = loud.String()
	return got
}

// clocks returns the events' times of day in UTC.
func (l loaded) clocks() string {
	var clocks []string
	for _, ev := range l.events {
		if ev.HasID {
			ev.Time = ev.ID.Time()
		}
		clocks = append(clocks, ev.Time.Format("15:04:05.999"))
	}
	return strings.Join(clocks, " ")
}

func TestLinesGetTheirWholeTimesOrAreRefused(t *testing.T) {
	const seconds = "--time-format=%Y-%m-%d %H:%M:%S"
	for _, c := range []struct{ log, flag, clocks, says string }{
		{"SUCCESS DAY 10:00:00 a\nSUCCESS DAY 11:00:00 b\nERROR DAY 12:00:00 c", "", "10:00:00 11:00:00 12:00:00", ""},
		{"SUCCESS DAY 12:00:00 a\nSUCCESS DAY 11:00:00 b\nERROR DAY 10:00:00 c", "", "12:00:00 11:00:00 10:00:00", ""},
		{"Example,DAY 10:00:00,in\nExample Tool and Die Works,DAY 11:00:00,in\nExample,DAY 12:00:00,out", "", "10:00:00 11:00:00 12:00:00", ""},
		{"     9\tDAY 10:00:00 a\n100000\tDAY 11:00:00 b", "", "10:00:00 11:00:00", ""},
		{"ERROR DAY 10:00:00 a\nValueError: DAY 10:30:00\nINFO DAY 11:00:00 b", "", "10:00:00 10:00:00 11:00:00", "with a date is line 2"},

		{"Sat Mar 14 10:15:30 2026 +0900 merged", "", "01:15:30", `"Sat Mar 14 10:15:30 2026 +0900", was read as 2026-03-14T01:15:30Z`},
		{"DAY 10:15:30 +5:30 started", "", "04:45:30", ""},
		{"DAY 10:15:30 ICT started", "", "03:15:30", `"2026-03-14 10:15:30 ICT", was read as`},
		{"DAY 10:15:30 API started", "", "10:15:30", `"2026-03-14 10:15:30", was read as`},
		{"20260314 231530 started", "--time-format=digits", "23:15:30", ""},
		{"[3/14/26 23:50:04:362 EDT] started", "--time-format=%m/%d/%y %H:%M:%S", "03:50:04.362", ""},
		{"DAY 10:15:30 Z started", "--tz=Europe/Berlin", "", `is 2026-03-14T09:15:30Z, but "2026-03-14 10:15:30 Z" is 2026-03-14T10:15:30Z`},
		{"DAY 3:15:30 pm: started", "", "", "--time-format"},
		{"DAY 3:15:30 pm: started", seconds + " %p", "15:15:30", ""},

		{"DAY 10:00:00,7,bolts\nDAY 10:00:00,250,nuts", "", "", "is 2026-03-14T10:00:00.7Z"},
		{"DAY 10:00:00,7,bolts\nDAY 10:00:00,250,nuts", seconds, "10:00:00 10:00:00", ""},
		{"DAY 10:00:00\t-1200\trent\nDAY 10:01:00\t-45\tpower", "", "10:00:00 10:01:00", ""},
		{"DAY 10:00:00,250 INFO started, port 80", "", "10:00:00.25", ""},
	} {
		args := strings.Fields("append s --format lines --key line")
		if c.flag != "" {
			args = append(args, c.flag)
		}
		got := loadFile(t, "log", strings.ReplaceAll(c.log, "DAY", "2026-03-14")+"\n", args...)
		if got.clocks() != c.clocks || (got.code == 0) != (c.clocks != "") || !strings.Contains(got.loud, c.says) {
			t.Errorf("%q %s: %s, exit code %d\n%s", c.log, c.flag, got.clocks(), got.code, got.loud)
		}
	}
}

func TestUTF16AfterUTF8IsRefusedByName(t *testing.T) {
	got := loadFile(t, "log", "Backup log of host web-1\r\nc\x00o\x00p\x00y\x00\r\x00\n\x00", "append", "s", "--format", "lines", "--final")
	isGarbled := func(ev event.Event) bool {
		return !slices.Contains([]string{`"Backup log of host web-1"`, `""`}, string(ev.Data))
	}
	if got.code != 1 || !strings.Contains(got.loud, "--encoding utf-16le") || slices.ContainsFunc(got.events, isGarbled) {
		t.Errorf("%+v", got)
	}
}

func TestTheRepeatedHourIsReportedAndReplacesNothing(t *testing.T) {
	warning := regexp.MustCompile(`line 2 is in the hour that the clocks repeat.*3 such times`)
	var log, events string
	for i, clock := range []string{"01:59", "02:15", "02:12", "02:20", "03:00"} {
		log += fmt.Sprintf("2026-10-25 %s:00 served\n", clock)
		events += fmt.Sprintf(`{"time":"2026-10-25 %s","data":{"meter":"a","n":%d}}`+"\n", clock, i)
	}
	for format, content := range map[string]string{"lines": log, "ndjson": events} {
		got := loadFile(t, "input", content, "append", "s", "--format", format, "--key", "line", "--tz", "Europe/Berlin")
		if got.code != 0 || got.clocks() != "23:59:00 00:15:00 00:12:00 00:20:00 02:00:00" || !warning.MatchString(got.loud) {
			t.Errorf("%s: %s, exit code %d\n%s", format, got.clocks(), got.code, got.loud)
		}
	}
	got := loadFile(t, "input", events, "append", "s", "--key", "meter", "--tz", "Europe/Berlin")
	if got.code != 1 || got.clocks() != "23:59:00 02:00:00" || !strings.Contains(got.loud, "line 2: its time is ambiguous: the clocks repeat") {
		t.Errorf("with a key: %s, exit code %d\n%s", got.clocks(), got.code, got.loud)
	}
}

func TestAnArrayThatIsCutOffFails(t *testing.T) {
	for content, events := range map[string]int{"[": 0, "[\n": 0, `[{"data":1}`: 1, `[{"data":1},`: 1, "[\n{\"data\":1},\n": 1, "[{\"data\":1}]\n[": 1} {
		if got := loadFile(t, "input", content, "append", "s"); got.code != 1 || len(got.events) != events || !strings.Contains(got.loud, "is cut off") {
			t.Errorf("%q: %+v", content, got)
		}
		if got := loadFile(t, "input", content, "append", "s", "--growing"); got.code != 0 || len(got.events) != events {
			t.Errorf("%q with --growing: %+v", content, got)
		}
		if got := loadFile(t, "input", strings.TrimRight(content, ",\n")+"]", "append", "s"); got.code != 0 {
			t.Errorf("%q with its bracket: %+v", content, got)
		}
	}
}
