package httpapi

import (
	"fmt"
	"strings"
	"testing"
)

func TestABodyIsReadAsAWhole(t *testing.T) {
	const ndjson = "Content-Type: application/x-ndjson"
	records := func(times ...string) (body string) {
		for _, at := range times {
			body += fmt.Sprintf(`{"stream":"app","time":"%s 10:00:00","data":1}`+"\n", at)
		}
		return body
	}
	for _, route := range []string{"/v1/ingest?stream=app&time=time", "/v1/events?tz=UTC", "/v1/streams/app/events?tz=UTC"} {
		for _, c := range []struct{ query, body, days, warning string }{
			{"&year=2019", records("Dec 30", "Jan 2"), "2019-12-30 2020-01-02", ""},
			{"", records("30/11/2025", "01/12/2025"), "2025-11-30 2025-12-01", ""},
			{"", strings.Repeat("\x00", 3<<20) + records("2025-11-30") + "\x00\x00" + records("2025-12-01"), "2025-11-30 2025-12-01", "skipped: 3145730"},
		} {
			f := start(t, newFakeStore(t), nil)
			summary := f.want(f.do("POST "+route+c.query, c.body, ndjson), 200)
			var days []string
			for _, ev := range f.read("streams/app/events") {
				days = append(days, ev[:len("2006-01-02")])
			}
			if strings.Join(days, " ") != c.days || !strings.Contains(fmt.Sprint(summary["warnings"]), c.warning) {
				t.Errorf("%s%s: %v, %v", route, c.query, days, summary)
			}
		}
		f := start(t, newFakeStore(t), nil)
		summary := f.want(f.do("POST "+route, records("Mar 1", "Jul 1", "Nov 1", "Mar 2", "Jul 2"), ndjson), 200)
		if !strings.Contains(fmt.Sprint(summary["warnings"]), "year=YEAR") {
			t.Errorf("%s: %v", route, summary)
		}
		f.want(f.do("POST "+route+"&year=26", records("Mar 1"), ndjson), map[bool]int{true: 503, false: 400}[strings.Contains(route, "ingest")])
		if refusal := f.want(f.do("POST "+route, "__CURSOR=s=ab\nMESSAGE=a\n\n", ndjson), 400); !strings.Contains(fmt.Sprint(refusal), "journalctl") {
			t.Errorf("%s: %v", route, refusal)
		}
	}
}
